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
          description: The Cluster that gets the data.
        - name: Backup
          type: string
          jsonPath: .spec.backup.name
          description: The Backup that is loaded.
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
          description: A dump of some databases, loaded into a Cluster that runs.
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
              description: What is restored where. Databases of a dump take the place of those that are there.
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: a restore is done only once; put the old value back, or make another Restore
              required:
                - cluster
                - backup
              properties:
                cluster:
                  type: object
                  description: The Cluster that gets the data.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                backup:
                  type: object
                  description: A Backup. What mysqldump has made is loaded while the Cluster runs. For a physical one all members stop, and begin anew with its data.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                until:
                  type: object
                  description: "Goes on after the backup, by the archive of its Cluster (archive). Default: the moment of the backup."
                  x-kubernetes-validations:
                    - rule: "[has(self.time), has(self.gtid), has(self.latest) && self.latest].filter(x, x).size() == 1"
                      message: "a restore ends at exactly one moment; set one of time, gtid and latest: true"
                    - rule: "!has(self.time) || self.time.matches('^([0-9]{4}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)|([0-9]{2}(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00)-02-29)T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9]([.][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$')"
                      message: this date or time does not exist; use a day that the month has, a time from 00:00:00 to 23:59:59 and an offset below 24:00
                      fieldPath: .time
                  properties:
                    time:
                      type: string
                      description: The last moment that is restored, such as 2026-01-02T03:04:05Z.
                      maxLength: 40
                      pattern: ^[0-9]{4}(-[0-9]{2}){2}T[0-9]{2}(:[0-9]{2}){2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$
                    gtid:
                      type: string
                      description: "The first transaction that is left out, as mysqlbinlog shows it: UUID:5, or UUID:tag:5."
                      maxLength: 96
                      pattern: ^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}(:[a-zA-Z_][a-zA-Z0-9_]{0,31})?:[1-9][0-9]*$
                    latest:
                      type: boolean
                      description: Everything that was archived.
                    encryptionKeySecret:
                      type: object
                      description: "Secret with the key of the archive, if that is not the key of the backup. Every entry is tried. Default for a Restore: that of the Cluster's spec.archive."
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  nullable: true
                previousData:
                  type: string
                  description: "For a physical backup: whether the members' volumes keep the data of before, beside the new. Delete: it is deleted once a server has run on the restored data. If the first member's volume has no room for both, it is deleted there earlier, after the backup, the settings and until have been checked. Default: Keep."
                  default: Keep
                  enum:
                    - Keep
                    - Delete
                scheduledMember:
                  type: string
                  description: The original operator wrote here who restores. With it nothing is done.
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
                timeStarted:
                  type: string
                  description: When it began.
                  format: date-time
                timeCompleted:
                  type: string
                  description: When all was there.
                  format: date-time
                restoredTo:
                  type: object
                  description: The point that the restore reached, as read back from the restored server.
                  required:
                    - time
                  properties:
                    time:
                      type: string
                      description: The data includes every write that was acknowledged up to this time. A backup of an earlier release that is restored without until gives the end of its copy instead, and may lack its last seconds.
                      format: date-time
                    gtidExecuted:
                      type: string
                      description: gtid_executed of the restored server; absent if it is longer than 1900 characters.
              default:
                observedGeneration: -1
