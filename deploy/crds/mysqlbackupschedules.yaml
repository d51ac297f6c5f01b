# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: mysqlbackupschedules.mysql.oracle.com
spec:
  group: mysql.oracle.com
  scope: Namespaced
  names:
    kind: BackupSchedule
    listKind: BackupScheduleList
    plural: mysqlbackupschedules
    singular: mysqlbackupschedule
    shortNames:
      - mybs
    categories:
      - mysql
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Schedule
          type: string
          jsonPath: .spec.schedule
          description: When backups are due.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Healthy")].reason
          description: Reason of the condition Healthy.
        - name: Last good
          type: date
          jsonPath: .status.lastComplete
          description: Age of the newest backup.
        - name: Verified
          type: date
          jsonPath: .status.lastVerified
          description: Time since the last successful restore test.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      schema:
        openAPIV3Schema:
          type: object
          description: Periodic Backups of a Cluster, with restore tests and retention.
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
              description: What to back up, when, and how long to keep it.
              x-kubernetes-validations:
                - rule: "!has(self.drill) || self.drill == 'never' || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.mysqldump)"
                  message: a restore test (drill) needs a physical backup; remove drill or backupTemplate.executor.mysqldump
                - rule: "!has(self.fullEvery) || self.fullEvery == 'never' || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.mysqldump)"
                  message: a differential backup (fullEvery) needs a physical backup; remove fullEvery or backupTemplate.executor.mysqldump
                - rule: "!has(self.fullEvery) || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.physical) || !has(self.backupTemplate.executor.physical.volumeSnapshotClassName)"
                  message: a volume snapshot cannot be a differential backup (fullEvery); remove fullEvery or backupTemplate.executor.physical.volumeSnapshotClassName
              required:
                - schedule
                - backupTemplate
              properties:
                schedule:
                  type: string
                  description: A five-field cron expression, a macro such as @daily, or an interval such as @every 6h. The first backup starts immediately.
                  minLength: 1
                  maxLength: 256
                timeZone:
                  type: string
                  description: 'IANA time zone for the fields "schedule" and "drill". Default: UTC.'
                  default: UTC
                  maxLength: 64
                  pattern: ^[A-Za-z0-9_+/-]+$
                suspend:
                  type: boolean
                  description: "Stops new backups and restore tests from starting. Default: false."
                  default: false
                startingDeadlineSeconds:
                  type: integer
                  description: "A backup that cannot start within this many seconds is skipped. Default: no deadline; after several missed backups, only one is taken."
                  format: int64
                  minimum: 10
                  maximum: 9007199254740991
                backupTemplate:
                  type: object
                  description: The spec of each scheduled Backup.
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
                fullEvery:
                  type: string
                  description: "Time between full backups, such as 7d or 12h. The others store only the pages that differ from the last full one. Default: every backup is full."
                  maxLength: 5
                  pattern: ^[1-9]\d{0,3}[mhd]$
                retention:
                  type: object
                  description: "Which Backups to keep; the others are deleted with their data. Those of an earlier transaction history stay for 30 days. Default: keep all."
                  properties:
                    keepLast:
                      type: integer
                      description: "Complete backups to keep regardless of age, not counting the archive's extra backups. Default: 1."
                      default: 1
                      format: int64
                      minimum: 1
                      maximum: 10000
                    keepDays:
                      type: integer
                      description: "Also keep all backups younger than this many days. Default: none."
                      format: int64
                      minimum: 1
                      maximum: 36500
                  nullable: true
                drill:
                  type: string
                  description: 'When to run restore tests, in the same syntax as "schedule", or "never". Default: weekly, for physical backups.'
                  minLength: 1
                  maxLength: 256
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
                        description: One of Healthy, Verified, Pruned, MatchesArchive, Warning, Stalled.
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
                lastBackup:
                  type: string
                  description: Scheduled time of the last Backup.
                  format: date-time
                nextBackup:
                  type: string
                  description: When the next Backup is due; absent while suspended.
                  format: date-time
                lastComplete:
                  type: string
                  description: When the newest complete Backup finished.
                  format: date-time
                lastDrill:
                  type: string
                  description: Scheduled time of the last restore test.
                  format: date-time
                nextDrill:
                  type: string
                  description: When the weekly restore test is due; absent with spec.drill.
                  format: date-time
                lastVerified:
                  type: string
                  description: When a restore test last passed.
                  format: date-time
                lastVerifiedBackup:
                  type: string
                  description: The Backup that this test restored.
                lastVerifiedFrom:
                  type: string
                  description: The backup that the last successful restore test used.
                  enum:
                    - Newest
                    - Oldest
                nextBaseCheck:
                  type: string
                  description: When a Job next looks for the differentials' bases.
                  format: date-time
                lostBases:
                  type: object
                  description: The bases that such a Job last found missing.
                  required:
                    - at
                    - locations
                  properties:
                    at:
                      type: string
                      description: When the Job finished.
                      format: date-time
                    locations:
                      type: array
                      description: The bases' paths in the storage.
                      items:
                        type: string
                outOfTurnFor:
                  type: string
                  description: The transaction history for which the archive got an extra Backup. No other is taken until the history changes or Archiving is True.
              default:
                observedGeneration: -1
