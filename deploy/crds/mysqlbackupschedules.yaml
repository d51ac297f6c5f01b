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
          description: Time since a drill passed.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      schema:
        openAPIV3Schema:
          type: object
          description: Backups of a Cluster made again and again, tried, and removed when they are old.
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
              description: What is copied, when, and for how long it is kept.
              x-kubernetes-validations:
                - rule: "!has(self.drill) || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.mysqldump)"
                  message: a drill starts a server on a physical backup; leave out drill, or backupTemplate.executor.mysqldump
              required:
                - schedule
                - backupTemplate
              properties:
                schedule:
                  type: string
                  description: "When: five fields as in cron, a word such as @daily, or @every with a duration such as 6h. The first backup is made at once."
                  minLength: 1
                  maxLength: 256
                timeZone:
                  type: string
                  description: "IANA name of the time zone of schedule and drill. Default: UTC."
                  default: UTC
                  minLength: 1
                  maxLength: 64
                  pattern: ^[A-Za-z0-9_+/-]+$
                suspend:
                  type: boolean
                  description: "Whether nothing new is begun. Default: false."
                  default: false
                startingDeadlineSeconds:
                  type: integer
                  description: "Seconds after which a backup that could not begin in time is left out. Default: it is made later, one for all that were missed."
                  format: int64
                  minimum: 10
                backupTemplate:
                  type: object
                  description: What is copied, how and where to.
                  x-kubernetes-validations:
                    - rule: "!has(self.encryptionKeySecret) || !has(self.executor) || !has(self.executor.mysqldump)"
                      message: a dump is not encrypted; leave out encryptionKeySecret, or make a physical backup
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
                retention:
                  type: object
                  description: "Which of its Backups are kept; the others are removed with what they have stored. After a Restore, a recovery plan or the re-creation of the Cluster, all backups from before stay for 30 days. Default: all."
                  properties:
                    keepLast:
                      type: integer
                      description: "So many complete regular ones are kept, whatever their age. One made out of turn for the archive does not count. Default: 1."
                      default: 1
                      format: int64
                      minimum: 1
                      maximum: 10000
                    keepDays:
                      type: integer
                      description: "And all that are younger than so many days. Default: none."
                      format: int64
                      minimum: 1
                      maximum: 36500
                  nullable: true
                drill:
                  type: string
                  description: "When a backup is restored from its storage as a test, in the same notation. With an archive, drills replay it, and alternate between the newest backup and the oldest of the recovery window. Default: never."
                  minLength: 1
                  maxLength: 256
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
                        description: One of Healthy, Verified, Pruned, MatchesArchive, Stalled.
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
                lastBackup:
                  type: string
                  description: The time of the schedule for which the last Backup was made.
                  format: date-time
                nextBackup:
                  type: string
                  description: When the next one is due; absent while suspended.
                  format: date-time
                lastComplete:
                  type: string
                  description: When the newest complete one was stored.
                  format: date-time
                lastDrill:
                  type: string
                  description: The time of the schedule for which the last drill was made.
                  format: date-time
                lastVerified:
                  type: string
                  description: When a server last ran with a backup from the storage.
                  format: date-time
                lastVerifiedFrom:
                  type: string
                  description: Which backup of the recovery window that was; the next drill takes the other.
                  enum:
                    - Newest
                    - Oldest
                outOfTurnFor:
                  type: string
                  description: The epoch for whose archive a Backup was made out of turn. No further one is made until the Cluster's condition Archiving is True or the epoch changes.
              default:
                observedGeneration: -1
