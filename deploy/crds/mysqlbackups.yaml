# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: mysqlbackups.mysql.oracle.com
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
          description: The Cluster whose data it is.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Complete")].reason
          description: Reason of the condition Complete.
        - name: Size
          type: string
          jsonPath: .status.size
          description: Of the data.
        - name: Completed
          type: date
          jsonPath: .status.timeCompleted
          description: Time since it was stored.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
        - name: Location
          type: string
          jsonPath: .status.outcome.location
          description: Its path in the storage.
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: A copy of the data of a Cluster, from which another Cluster can start.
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
              description: What is copied, how and where to.
              x-kubernetes-validations:
                - rule: "!has(self.encryptionKeySecret) || !has(self.executor) || !has(self.executor.mysqldump)"
                  message: a dump is not encrypted; leave out encryptionKeySecret, or make a physical backup
                - rule: self == oldSelf
                  message: a backup is made only once; put the old value back, or make another Backup
              required:
                - cluster
                - storageProvider
              properties:
                cluster:
                  type: object
                  description: The Cluster whose data is copied.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                executor:
                  type: object
                  description: "How the copy is made. Default: physical."
                  x-kubernetes-validations:
                    - rule: has(self.physical) != has(self.mysqldump)
                      message: a backup is made in exactly one way; set either physical or mysqldump
                  properties:
                    physical:
                      type: object
                      description: A copy of the files of one member, with everything that is in the server.
                      properties:
                        verify:
                          type: string
                          description: "What the copy has to pass before it is stored. Start: a server starts with it. Check: and CHECK TABLE finds nothing in any table. Default: Check."
                          default: Check
                          enum:
                            - Start
                            - Check
                      nullable: true
                    mysqldump:
                      type: object
                      description: SQL of some databases, which a Restore brings back into a Cluster that runs; slow for large ones.
                      required:
                        - databases
                      properties:
                        databases:
                          type: array
                          description: The databases that are dumped.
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
                                    message: this database is the server's own; leave it out; a physical backup has accounts and all else
                                minLength: 1
                                maxLength: 64
                          x-kubernetes-list-type: atomic
                  nullable: true
                storageProvider:
                  type: object
                  description: Where backups are kept.
                  x-kubernetes-validations:
                    - rule: has(self.s3) != has(self.persistentVolumeClaim)
                      message: backups are kept in exactly one place; set either s3 or persistentVolumeClaim
                  properties:
                    s3:
                      type: object
                      description: A bucket of S3, or of a service that speaks it.
                      x-kubernetes-validations:
                        - rule: "!has(self.serverSideEncryption) || !has(self.serverSideEncryption.keyId) || self.serverSideEncryption.type == 'aws:kms'"
                          message: "only aws:kms has keys; set type: aws:kms, or remove keyId"
                          fieldPath: .serverSideEncryption
                      required:
                        - bucket
                      properties:
                        bucket:
                          type: string
                          description: Name of the bucket, which must exist.
                          minLength: 1
                          maxLength: 255
                          pattern: ^[A-Za-z0-9][A-Za-z0-9._-]*$
                        region:
                          type: string
                          description: "Region of the bucket; look-alikes of S3 mostly take any. Default: us-east-1."
                          default: us-east-1
                          minLength: 1
                          maxLength: 64
                          pattern: ^[a-z0-9-]+$
                        endpoint:
                          type: string
                          description: "Address of the service; https unless it says http://. Default: that of AWS."
                          minLength: 1
                          maxLength: 1024
                          pattern: ^(https?:\/\/)?[A-Za-z0-9.:[\]-]+(\/[\w./-]*)?$
                        forcePathStyle:
                          type: boolean
                          description: "Whether the bucket's name is in the path instead of the host's name, as most look-alikes want it. Default: false."
                          default: false
                        credentialsSecret:
                          type: object
                          description: "Secret with accessKey and secretKey, and sessionToken if the keys have one. Default: the role that the cloud gives to the ServiceAccount."
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the Cluster's namespace.
                              minLength: 1
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        serviceAccountName:
                          type: string
                          description: "ServiceAccount of the Pods that use the storage, if a role belongs to it. Default: that of the Cluster's agents."
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        prefix:
                          type: string
                          description: "Goes before the path of everything that is stored. Default: none."
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                        caBundle:
                          type: string
                          description: "Authority that signed the endpoint's certificate, as PEM or base64 of it. Default: the usual ones."
                          maxLength: 65536
                        serverSideEncryption:
                          type: object
                          description: "Asked of the service for each object. Default: as the bucket does it."
                          required:
                            - type
                          properties:
                            type:
                              type: string
                              description: How the service encrypts what it keeps.
                              enum:
                                - AES256
                                - aws:kms
                            keyId:
                              type: string
                              description: "Key of aws:kms. Default: the account's own."
                              maxLength: 2048
                              pattern: ^[\w:/+=,.@-]+$
                    persistentVolumeClaim:
                      type: object
                      description: A volume of its own.
                      required:
                        - claimName
                      properties:
                        claimName:
                          type: string
                          description: PersistentVolumeClaim in the same namespace, which must exist.
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        path:
                          type: string
                          description: "Folder on it. Default: its root."
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                encryptionKeySecret:
                  type: object
                  description: "Secret with a text of at least 32 characters under the key key: by it everything is encrypted before it is sent. Without that text no one can restore. Default: not encrypted."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                scheduledMember:
                  type: string
                  description: Ignored; the original operator wrote here who makes the backup.
                  maxLength: 253
            status:
              type: object
              description: What was observed. Never written by users.
              properties:
                observedGeneration:
                  type: integer
                  description: metadata.generation that the operator last acted on; -1 until it has seen the object.
                  format: int64
                conditions:
                  type: array
                  description: The aspects of the object's state; types and reasons are in src/api/README.md.
                  maxItems: 16
                  items:
                    type: object
                    description: One aspect of the object.
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                    properties:
                      type:
                        type: string
                        description: One of Running, Complete, Failed, Reconciling, Stalled.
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
                        description: Why, in one word of a closed set.
                        maxLength: 64
                      message:
                        type: string
                        description: Why, for people, with what to do.
                        maxLength: 32768
                      lastTransitionTime:
                        type: string
                        description: When the status last changed.
                        format: date-time
                      observedGeneration:
                        type: integer
                        description: metadata.generation that this is about.
                        format: int64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                outcome:
                  type: object
                  description: What came of it; absent until it is complete.
                  required:
                    - location
                  properties:
                    location:
                      type: string
                      description: "Path of the backup in its storage: initFrom.location takes that of a physical one."
                path:
                  type: string
                  description: What the path of each try begins with, or the path of a dump.
                timeStarted:
                  type: string
                  description: When the first try began.
                  format: date-time
                timeCompleted:
                  type: string
                  description: When it was stored whole.
                  format: date-time
                instance:
                  type: string
                  description: Pod whose data was copied.
                version:
                  type: string
                  description: "Version of the server: it or a newer one can restore it."
                gtidExecuted:
                  type: string
                  description: The transactions that are in it; absent if there are too many ranges to be listed here.
                size:
                  type: string
                  description: Of the data, such as 12.3 GiB.
                storedSize:
                  type: string
                  description: Of what is stored.
                sha256:
                  type: string
                  description: Of a stored dump. A Restore loads no object with another one.
              default:
                observedGeneration: -1
