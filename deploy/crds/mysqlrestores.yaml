# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: mysqlrestores.mysql.oracle.com
spec:
  group: mysql.oracle.com
  scope: Namespaced
  names:
    kind: Restore
    listKind: RestoreList
    plural: mysqlrestores
    singular: mysqlrestore
    shortNames:
      - myr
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
          description: The target Cluster.
        - name: Backup
          type: string
          jsonPath: .spec.backup.name
          description: The Backup to restore.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Complete")].reason
          description: Reason of the condition Complete.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      schema:
        openAPIV3Schema:
          type: object
          description: Restores a dump or a physical backup into an existing Cluster.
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
              description: What to restore, and where. A dump replaces existing tables of the same name.
              x-kubernetes-validations:
                - rule: has(self.backup) || has(self.until) && !has(self.rename)
                  message: only a point-in-time recovery can choose its backup; name a Backup, or set until without rename
                  fieldPath: .backup
                - rule: self == oldSelf
                  message: a Restore's spec is immutable; revert the change, or create another Restore
              required:
                - cluster
              properties:
                cluster:
                  type: object
                  description: The Cluster to restore into.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                backup:
                  type: object
                  description: "The Backup to restore. A dump is loaded while the Cluster runs. A physical backup stops all members and replaces their data. Default: the newest one that reaches until."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                until:
                  type: object
                  description: "Point-in-time recovery: replays archived binary logs up to this target. Default: no replay."
                  x-kubernetes-validations:
                    - rule: "[has(self.time), has(self.gtid), has(self.latest) && self.latest].filter(x, x).size() == 1"
                      message: "exactly one recovery target is required; set either time, gtid or latest: true"
                    - rule: "!has(self.time) || self.time.matches('^([0-9]{4}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)|([0-9]{2}(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00)-02-29)T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9]([.][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$')"
                      message: this date or time does not exist; use a valid calendar date, a time from 00:00:00 to 23:59:59 and a UTC offset below 24:00
                      fieldPath: .time
                  properties:
                    time:
                      type: string
                      description: Restore the data as it was at this time, such as 2026-01-02T03:04:05Z.
                      maxLength: 40
                      pattern: ^[0-9]{4}(-[0-9]{2}){2}T[0-9]{2}(:[0-9]{2}){2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$
                    gtid:
                      type: string
                      description: Stop the replay just before the transaction with this GTID, such as UUID:5 or UUID:tag:5.
                      maxLength: 96
                      pattern: ^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}(:[a-zA-Z_][a-zA-Z0-9_]{0,31})?:[1-9][0-9]*$
                    latest:
                      type: boolean
                      description: Replay all archived binary logs.
                    encryptionKeySecret:
                      type: object
                      description: "Secret with the archive's keys, if they differ from the backup's. Every entry is tried. Default for a Restore: the Secret in the Cluster's spec.archive."
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  nullable: true
                rename:
                  type: array
                  description: "New names for all databases of a dump. The Restore then replaces no table that has rows. Default: their own."
                  items:
                    type: object
                    description: One database.
                    required:
                      - from
                      - to
                    properties:
                      from:
                        type: string
                        description: A database of the dump.
                        maxLength: 64
                      to:
                        type: string
                        description: The database to load it into.
                        maxLength: 64
                previousData:
                  type: string
                  description: 'Whether a physical restore keeps the old data. "Delete" removes it once a server has run on the restored data. If the first volume cannot hold both, it is removed before the download, after checks. Default: Keep.'
                  default: Keep
                  enum:
                    - Keep
                    - Delete
                scheduledMember:
                  type: string
                  description: Set by oracle/mysql-operator when it starts a Restore, which is then refused.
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
                progress:
                  type: string
                  description: The running Job's phase, with an estimate for that phase.
                timeStarted:
                  type: string
                  description: When the restore started.
                  format: date-time
                timeCompleted:
                  type: string
                  description: When the restore completed.
                  format: date-time
                location:
                  type: string
                  description: "Without spec.backup: the path of the chosen backup."
                restoredTo:
                  type: object
                  description: The point reached, as read from the restored server.
                  required:
                    - time
                  properties:
                    time:
                      type: string
                      description: The data has every write acknowledged up to this time. Without log replay, a backup whose manifest has no completeUntil may lack the last seconds.
                      format: date-time
                    gtidExecuted:
                      type: string
                      description: gtid_executed of the restored server; absent if it is longer than 1900 characters.
                    warning:
                      type: string
                      description: What the restore could not verify.
              default:
                observedGeneration: -1
