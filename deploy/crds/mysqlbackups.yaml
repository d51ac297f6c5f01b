# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: mysqlbackups.mysql.oracle.com
  labels:
    app.kubernetes.io/part-of: mysql-cluster-operator
spec:
  group: mysql.oracle.com
  scope: Namespaced
  names:
    kind: Backup
    listKind: BackupList
    plural: mysqlbackups
    singular: mysqlbackup
    shortNames:
      - myb
    categories:
      - mysql
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.cluster.name
          description: The Cluster that is backed up.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Complete")].reason
          description: Reason of the condition Complete.
        - name: Size
          type: string
          jsonPath: .status.size
          description: Size of the backed-up data.
        - name: Completed
          type: date
          jsonPath: .status.timeCompleted
          description: Time since completion.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
        - name: Location
          type: string
          jsonPath: .status.outcome.location
          description: Path of the backup in its storage.
          priority: 1
        - name: Distrust
          type: string
          jsonPath: .status.distrust.level
          description: Set if it is rejected or doubtful.
          priority: 1
        - name: Stored
          type: string
          jsonPath: .status.storedSize
          description: Size in the storage.
          priority: 1
        - name: Base
          type: string
          jsonPath: .status.base
          description: Location of a differential's base.
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: A physical backup or a logical dump of a Cluster.
          required:
            - spec
          x-kubernetes-validations: []
          properties:
            apiVersion:
              type: string
              description: Version of the API that the object is written in.
            kind:
              type: string
              description: Kind of the object.
            metadata:
              type: object
            spec:
              type: object
              description: What to back up, how, and where to store it.
              x-kubernetes-validations:
                - rule: "(has(self.cluster) ? has(oldSelf.cluster) && self.cluster == oldSelf.cluster : !has(oldSelf.cluster)) && (has(self.executor) ? has(oldSelf.executor) && self.executor == oldSelf.executor : !has(oldSelf.executor)) && (has(self.storageProvider) ? has(oldSelf.storageProvider) && (has(self.storageProvider.s3) ? has(oldSelf.storageProvider.s3) && (has(self.storageProvider.s3.bucket) ? has(oldSelf.storageProvider.s3.bucket) && self.storageProvider.s3.bucket == oldSelf.storageProvider.s3.bucket : !has(oldSelf.storageProvider.s3.bucket)) && (has(self.storageProvider.s3.region) ? has(oldSelf.storageProvider.s3.region) && self.storageProvider.s3.region == oldSelf.storageProvider.s3.region : !has(oldSelf.storageProvider.s3.region)) && (has(self.storageProvider.s3.endpoint) ? has(oldSelf.storageProvider.s3.endpoint) && self.storageProvider.s3.endpoint == oldSelf.storageProvider.s3.endpoint : !has(oldSelf.storageProvider.s3.endpoint)) && (has(self.storageProvider.s3.forcePathStyle) ? has(oldSelf.storageProvider.s3.forcePathStyle) && self.storageProvider.s3.forcePathStyle == oldSelf.storageProvider.s3.forcePathStyle : !has(oldSelf.storageProvider.s3.forcePathStyle)) && has(self.storageProvider.s3.credentialsSecret) == has(oldSelf.storageProvider.s3.credentialsSecret) && (has(self.storageProvider.s3.serviceAccountName) ? has(oldSelf.storageProvider.s3.serviceAccountName) && self.storageProvider.s3.serviceAccountName == oldSelf.storageProvider.s3.serviceAccountName : !has(oldSelf.storageProvider.s3.serviceAccountName)) && (has(self.storageProvider.s3.prefix) ? has(oldSelf.storageProvider.s3.prefix) && self.storageProvider.s3.prefix == oldSelf.storageProvider.s3.prefix : !has(oldSelf.storageProvider.s3.prefix)) && (has(self.storageProvider.s3.caBundle) ? has(oldSelf.storageProvider.s3.caBundle) && self.storageProvider.s3.caBundle == oldSelf.storageProvider.s3.caBundle : !has(oldSelf.storageProvider.s3.caBundle)) && (has(self.storageProvider.s3.proxy) ? has(oldSelf.storageProvider.s3.proxy) && self.storageProvider.s3.proxy == oldSelf.storageProvider.s3.proxy : !has(oldSelf.storageProvider.s3.proxy)) && (has(self.storageProvider.s3.identity) ? has(oldSelf.storageProvider.s3.identity) && self.storageProvider.s3.identity == oldSelf.storageProvider.s3.identity : !has(oldSelf.storageProvider.s3.identity)) && (has(self.storageProvider.s3.serverSideEncryption) ? has(oldSelf.storageProvider.s3.serverSideEncryption) && self.storageProvider.s3.serverSideEncryption == oldSelf.storageProvider.s3.serverSideEncryption : !has(oldSelf.storageProvider.s3.serverSideEncryption)) : !has(oldSelf.storageProvider.s3)) && (has(self.storageProvider.azure) ? has(oldSelf.storageProvider.azure) && (has(self.storageProvider.azure.account) ? has(oldSelf.storageProvider.azure.account) && self.storageProvider.azure.account == oldSelf.storageProvider.azure.account : !has(oldSelf.storageProvider.azure.account)) && (has(self.storageProvider.azure.container) ? has(oldSelf.storageProvider.azure.container) && self.storageProvider.azure.container == oldSelf.storageProvider.azure.container : !has(oldSelf.storageProvider.azure.container)) && (has(self.storageProvider.azure.endpoint) ? has(oldSelf.storageProvider.azure.endpoint) && self.storageProvider.azure.endpoint == oldSelf.storageProvider.azure.endpoint : !has(oldSelf.storageProvider.azure.endpoint)) && has(self.storageProvider.azure.credentialsSecret) == has(oldSelf.storageProvider.azure.credentialsSecret) && (has(self.storageProvider.azure.serviceAccountName) ? has(oldSelf.storageProvider.azure.serviceAccountName) && self.storageProvider.azure.serviceAccountName == oldSelf.storageProvider.azure.serviceAccountName : !has(oldSelf.storageProvider.azure.serviceAccountName)) && (has(self.storageProvider.azure.prefix) ? has(oldSelf.storageProvider.azure.prefix) && self.storageProvider.azure.prefix == oldSelf.storageProvider.azure.prefix : !has(oldSelf.storageProvider.azure.prefix)) && (has(self.storageProvider.azure.caBundle) ? has(oldSelf.storageProvider.azure.caBundle) && self.storageProvider.azure.caBundle == oldSelf.storageProvider.azure.caBundle : !has(oldSelf.storageProvider.azure.caBundle)) && (has(self.storageProvider.azure.proxy) ? has(oldSelf.storageProvider.azure.proxy) && self.storageProvider.azure.proxy == oldSelf.storageProvider.azure.proxy : !has(oldSelf.storageProvider.azure.proxy)) : !has(oldSelf.storageProvider.azure)) && (has(self.storageProvider.persistentVolumeClaim) ? has(oldSelf.storageProvider.persistentVolumeClaim) && self.storageProvider.persistentVolumeClaim == oldSelf.storageProvider.persistentVolumeClaim : !has(oldSelf.storageProvider.persistentVolumeClaim)) : !has(oldSelf.storageProvider)) && (has(self.encryptionKeySecret) || !has(oldSelf.encryptionKeySecret)) && (has(self.scheduledMember) ? has(oldSelf.scheduledMember) && self.scheduledMember == oldSelf.scheduledMember : !has(oldSelf.scheduledMember))"
                  message: a Backup's spec is immutable, except the names of its Secrets; revert the change, or create another Backup
              required:
                - cluster
                - storageProvider
              properties:
                cluster:
                  type: object
                  description: The Cluster to back up.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                executor:
                  type: object
                  description: "The backup method. Default: physical."
                  x-kubernetes-validations:
                    - rule: has(self.physical) != has(self.mysqldump)
                      message: exactly one backup method is required; set either physical or mysqldump
                  properties:
                    physical:
                      type: object
                      description: "A physical backup: a copy of all data files of one member."
                      properties:
                        verify:
                          type: string
                          description: '"Start" starts a server on the copy, and checks each page of an upload. "Check" checks each page and runs CHECK TABLE. Default: Check.'
                          default: Check
                          enum:
                            - Start
                            - Check
                        volumeSnapshotClassName:
                          type: string
                          description: "Takes a VolumeSnapshot of this class, and stores only a manifest. Default: an upload."
                          minLength: 1
                          maxLength: 253
                      nullable: true
                    mysqldump:
                      type: object
                      description: A logical dump, which a Restore loads into a running Cluster. Slow for large databases.
                      required:
                        - databases
                      properties:
                        databases:
                          type: array
                          description: The databases to dump.
                          minItems: 1
                          maxItems: 256
                          items:
                            type: object
                            description: One database.
                            required:
                              - name
                            properties:
                              name:
                                type: string
                                description: Name of the database.
                                x-kubernetes-validations:
                                  - rule: "!(self in ['mysql', 'sys', 'information_schema', 'performance_schema'])"
                                    message: system databases cannot be dumped; remove the database from the list, or take a physical backup, which includes accounts
                                minLength: 1
                                maxLength: 64
                  nullable: true
                storageProvider:
                  type: object
                  description: Where backups are stored.
                  x-kubernetes-validations:
                    - rule: "[has(self.s3), has(self.azure), has(self.persistentVolumeClaim)].filter(x, x).size() == 1"
                      message: exactly one backup storage is required; set one of s3, azure and persistentVolumeClaim
                  properties:
                    s3:
                      type: object
                      description: An S3 or S3-compatible bucket.
                      x-kubernetes-validations:
                        - rule: "!has(self.serverSideEncryption) || !has(self.serverSideEncryption.keyId) || self.serverSideEncryption.type == 'aws:kms'"
                          message: keyId applies only to aws:kms; set the encryption type to aws:kms, or remove keyId
                          fieldPath: .serverSideEncryption
                      required:
                        - bucket
                      properties:
                        bucket:
                          type: string
                          description: Name of the bucket, which must exist.
                          maxLength: 255
                          pattern: ^[A-Za-z0-9][A-Za-z0-9._-]*$
                        region:
                          type: string
                          description: "Region of the bucket. Default: us-east-1."
                          default: us-east-1
                          maxLength: 64
                          pattern: ^[a-z0-9-]+$
                        endpoint:
                          type: string
                          description: "Address of the S3 service; HTTPS unless it starts with http://. Default: AWS."
                          maxLength: 1024
                          pattern: ^(https?:\/\/)?[A-Za-z0-9.:[\]-]+(\/[\w./-]*)?$
                        forcePathStyle:
                          type: boolean
                          description: "Use path-style URLs, which most S3-compatible services need. Default: false."
                          default: false
                        credentialsSecret:
                          type: object
                          description: "Secret with the keys \"accessKey\", \"secretKey\" and optionally \"sessionToken\". Default: the ServiceAccount's cloud IAM role."
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the Cluster's namespace.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        serviceAccountName:
                          type: string
                          description: "ServiceAccount whose cloud IAM role accesses the bucket. Default: the agents' ServiceAccount."
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        prefix:
                          type: string
                          description: "Prefix of all object keys. Default: none."
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                        caBundle:
                          type: string
                          description: "CA certificates for the endpoint, as PEM or base64-encoded PEM. Default: the public CAs."
                          maxLength: 65536
                        proxy:
                          type: string
                          description: "URL of an HTTP proxy, without a login. Default: none."
                          maxLength: 256
                          pattern: ^https?:\/\/[A-Za-z0-9.:[\]-]+\/?$
                        identity:
                          type: string
                          description: "Without credentialsSecret: whose workload identity to use. Default: AWS."
                          enum:
                            - AWS
                            - Google
                        serverSideEncryption:
                          type: object
                          description: "Server-side encryption of each object. Default: the bucket's setting."
                          required:
                            - type
                          properties:
                            type:
                              type: string
                              description: The encryption method.
                              enum:
                                - AES256
                                - aws:kms
                            keyId:
                              type: string
                              description: "KMS key for aws:kms. Default: the account's default key."
                              maxLength: 2048
                              pattern: ^[\w:/+=,.@-]+$
                    azure:
                      type: object
                      description: A container of Azure Blob Storage.
                      required:
                        - account
                        - container
                      properties:
                        account:
                          type: string
                          description: Name of the storage account.
                          maxLength: 24
                          pattern: ^[a-z0-9]+$
                        container:
                          type: string
                          description: Name of the container, which must exist.
                          maxLength: 63
                          pattern: ^[a-z0-9-]+$
                        endpoint:
                          type: string
                          description: "Default: https://ACCOUNT.blob.core.windows.net."
                          maxLength: 1024
                          pattern: ^(https?:\/\/)?[A-Za-z0-9.:[\]-]+(\/[\w./-]*)?$
                        credentialsSecret:
                          type: object
                          description: 'Secret with the key "accountKey". Default: workload identity.'
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the Cluster's namespace.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        serviceAccountName:
                          type: string
                          description: "ServiceAccount whose cloud IAM role accesses the bucket. Default: the agents' ServiceAccount."
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        prefix:
                          type: string
                          description: "Prefix of all object keys. Default: none."
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                        caBundle:
                          type: string
                          description: "CA certificates for the endpoint, as PEM or base64-encoded PEM. Default: the public CAs."
                          maxLength: 65536
                        proxy:
                          type: string
                          description: "URL of an HTTP proxy, without a login. Default: none."
                          maxLength: 256
                          pattern: ^https?:\/\/[A-Za-z0-9.:[\]-]+\/?$
                    persistentVolumeClaim:
                      type: object
                      description: A dedicated backup volume.
                      required:
                        - claimName
                      properties:
                        claimName:
                          type: string
                          description: PersistentVolumeClaim in the same namespace, which must exist.
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        path:
                          type: string
                          description: "Directory on the volume. Default: its root."
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                encryptionKeySecret:
                  type: object
                  description: "Secret whose entry \"key\" (at least 32 characters) encrypts the backup before upload. The backup cannot be restored without this key. Default: the key of the Cluster's archive if that is in the same storage, and otherwise none."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                scheduledMember:
                  type: string
                  description: Legacy field, which is ignored.
                  maxLength: 253
            status:
              type: object
              description: Observed state. Read-only.
              properties:
                observedGeneration:
                  type: integer
                  description: The last reconciled metadata.generation; -1 before the first reconcile.
                  format: int64
                conditions:
                  type: array
                  description: Status conditions; see deploy/docs/reference/status.md.
                  maxItems: 16
                  items:
                    type: object
                    description: One status condition.
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                    properties:
                      type:
                        type: string
                        description: One of Running, Complete, Warning, Failed, Reconciling, Stalled.
                        maxLength: 64
                      status:
                        type: string
                        description: Whether the condition holds.
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      reason:
                        type: string
                        description: Machine-readable cause of the status.
                        maxLength: 64
                      message:
                        type: string
                        description: Human-readable details, with any remedy.
                        maxLength: 32768
                      lastTransitionTime:
                        type: string
                        description: When the status last changed.
                        format: date-time
                      observedGeneration:
                        type: integer
                        description: The metadata.generation that the condition refers to.
                        format: int64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                outcome:
                  type: object
                  description: The result of the backup; absent until it is complete.
                  required:
                    - location
                  properties:
                    location:
                      type: string
                      description: Path of the finished backup in its storage. Use it as a new Cluster's spec.initFrom.location.path.
                path:
                  type: string
                  description: The storage path that the backup Job writes to. For a physical backup, each upload attempt adds a suffix; outcome.location is the one that succeeded.
                progress:
                  type: string
                  description: The running Job's phase, with an estimate for that phase.
                timeStarted:
                  type: string
                  description: When the backup's first Job was created.
                  format: date-time
                timeCompleted:
                  type: string
                  description: When the backup completed.
                  format: date-time
                instance:
                  type: string
                  description: The Pod that was backed up.
                version:
                  type: string
                  description: MySQL version of the backed-up server. A restore needs this version or a newer one.
                gtidExecuted:
                  type: string
                  description: The backup's GTID set; absent if too long.
                distrust:
                  type: object
                  description: Set if the backup's data is wrong, or may be.
                  required:
                    - level
                    - cause
                    - location
                  properties:
                    level:
                      type: string
                      description: A rejected backup is never restored. A doubtful one is restored with a warning.
                      enum:
                        - rejected
                        - doubtful
                    cause:
                      type: string
                      description: Why the data is wrong, or may be.
                    location:
                      type: string
                      description: Path of the backup in its storage.
                    marked:
                      type: boolean
                      description: True once the storage has this verdict too.
                mayLackTables:
                  type: boolean
                  description: Taken during SchemasDiffer, so retention does not count it.
                base:
                  type: string
                  description: For a differential, the location of the full backup that it needs.
                full:
                  type: object
                  description: Why a schedule with fullEvery has taken a full backup.
                  required:
                    - because
                  properties:
                    because:
                      type: string
                      description: Why no differential was stored.
                    isBaseDamaged:
                      type: boolean
                      description: True if the previous full backup has lost objects.
                volumeSnapshot:
                  type: object
                  description: For a backup that is a volume snapshot.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: The VolumeSnapshot, in the Backup's namespace.
                    takenAt:
                      type: string
                      description: The snapshot has no write made after this time.
                      format: date-time
                    size:
                      type: string
                      description: The smallest volume that can be created from it.
                    storageClassName:
                      type: string
                      description: The StorageClass of the member's volume.
                size:
                  type: string
                  description: Size of the data, such as 12.3 GiB.
                storedSize:
                  type: string
                  description: Size of the backup as stored.
                sha256:
                  type: string
                  description: SHA-256 checksum of a stored dump. A Restore verifies it.
              default:
                observedGeneration: -1
