# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: mysqlusers.mysql.oracle.com
spec:
  group: mysql.oracle.com
  scope: Namespaced
  names:
    kind: User
    listKind: UserList
    plural: mysqlusers
    singular: mysqluser
    shortNames:
      - myu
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
          description: The Cluster.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          description: Reason of the condition Ready.
        - name: Secret
          type: string
          jsonPath: .status.binding.name
          description: The connection Secret.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      schema:
        openAPIV3Schema:
          type: object
          description: An account in a Cluster, with its grants and a connection Secret.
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
              description: The account to manage. It can connect from any host.
              x-kubernetes-validations:
                - rule: "has(self.cluster) ? has(oldSelf.cluster) && self.cluster == oldSelf.cluster : !has(oldSelf.cluster)"
                  message: spec.cluster is immutable; check spec.deletionPolicy, then delete the User and create it again
                - rule: "has(self.name) ? has(oldSelf.name) && self.name == oldSelf.name : !has(oldSelf.name)"
                  message: spec.name is immutable; check spec.deletionPolicy, then delete the User and create it again
                - rule: "has(self.passwordSecret) ? has(oldSelf.passwordSecret) && self.passwordSecret == oldSelf.passwordSecret : !has(oldSelf.passwordSecret)"
                  message: spec.passwordSecret is immutable; check spec.deletionPolicy, then delete the User and create it again
                - rule: "(has(self.secret) && has(self.secret.name) ? self.secret.name : '') == (has(oldSelf.secret) && has(oldSelf.secret.name) ? oldSelf.secret.name : '')"
                  message: spec.secret.name is immutable; check spec.deletionPolicy, then delete the User and create it again
              required:
                - cluster
              properties:
                cluster:
                  type: object
                  description: The Cluster. Immutable.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                name:
                  type: string
                  description: "Name in MySQL. Immutable. Default: metadata.name."
                  x-kubernetes-validations:
                    - rule: "!self.matches(r'[\\x{10000}-\\x{10ffff}]')"
                      message: MySQL cannot store emoji or other characters above U+FFFF in a name; choose another name
                    - rule: "!self.matches('(?i)^(root|mysqlagent|mysqlexporter|mysql[.].*|mysql_innodb_.*)$')"
                      message: this account belongs to MySQL or to the operator; choose another name
                  maxLength: 32
                  pattern: ^[^\x00-\x20\x7f\\]([^\x00-\x1f\x7f\\]*[^\x00-\x20\x7f\\])?$
                grants:
                  type: array
                  description: All of the account's privileges. Others are revoked.
                  default: []
                  maxItems: 64
                  items:
                    type: object
                    description: Privileges on one database or table.
                    x-kubernetes-validations:
                      - rule: "has(self.database) ? !has(self.access) || self.access != 'Monitor' : !has(self.table) && has(self.access) && self.access in ['Monitor', 'ChangeCapture']"
                        message: Monitor and ChangeCapture cover the whole server, and other grants need a database; write such an access alone, or name a database
                      - rule: has(self.access) != has(self.privileges)
                        message: a grant needs either access or privileges; set exactly one of them
                      - rule: '!has(self.table) || !has(self.privileges) || self.privileges.all(name, name in ["ALTER","CREATE","CREATE VIEW","DELETE","DROP","INDEX","INSERT","REFERENCES","SELECT","SHOW VIEW","TRIGGER","UPDATE"])'
                        message: one of the privileges applies only to a whole database; move it to a grant without a table
                    properties:
                      database:
                        type: string
                        description: Name in MySQL, without wildcards.
                        x-kubernetes-validations:
                          - rule: "!self.matches(r'[\\x{10000}-\\x{10ffff}]')"
                            message: MySQL cannot store emoji or other characters above U+FFFF in a name; choose another name
                          - rule: "!self.matches('(?i)^(mysql|sys|(information|performance)_schema|mysql_innodb_.*)$')"
                            message: this database belongs to MySQL or to the operator; choose another name
                        maxLength: 64
                        pattern: ^[^\x00-\x20\x7f\\]([^\x00-\x1f\x7f\\]*[^\x00-\x20\x7f\\])?$
                      table:
                        type: string
                        description: Limits the grant to one existing table.
                        maxLength: 64
                        pattern: ^[^\x00-\x20\x7f\\]([^\x00-\x1f\x7f\\]*[^\x00-\x20\x7f\\])?$
                      access:
                        type: string
                        description: A set of privileges.
                        enum:
                          - Owner
                          - ReadWrite
                          - ReadOnly
                          - ChangeCapture
                          - Monitor
                      privileges:
                        type: array
                        description: "Instead of access: a list such as [SELECT, INSERT]."
                        minItems: 1
                        maxItems: 18
                        items:
                          type: string
                          description: A MySQL privilege.
                          enum:
                            - ALTER
                            - CREATE
                            - CREATE VIEW
                            - DELETE
                            - DROP
                            - INDEX
                            - INSERT
                            - REFERENCES
                            - SELECT
                            - SHOW VIEW
                            - TRIGGER
                            - UPDATE
                            - ALTER ROUTINE
                            - CREATE ROUTINE
                            - CREATE TEMPORARY TABLES
                            - EVENT
                            - EXECUTE
                            - LOCK TABLES
                maxConnections:
                  type: integer
                  description: On each member; 0 means no limit.
                  default: 0
                  format: int64
                  minimum: 0
                  maximum: 2147483647
                maxQueriesPerHour:
                  type: integer
                  description: On each member; 0 means no limit.
                  default: 0
                  format: int64
                  minimum: 0
                  maximum: 2147483647
                requireTls:
                  type: boolean
                  description: Refuses unencrypted connections.
                  default: false
                secret:
                  type: object
                  description: "The connection Secret: name (immutable), labels and annotations."
                  properties:
                    name:
                      type: string
                      description: "Default: metadata.name with the suffix -connection."
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    labels:
                      type: object
                      description: Labels of the Secret.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 1024
                      nullable: true
                    annotations:
                      type: object
                      description: Annotations of the Secret.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 1024
                      nullable: true
                  nullable: true
                passwordSecret:
                  type: object
                  description: Your own Secret with the key password and the label mysql.oracle.com/password-for=CLUSTER. Immutable.
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                passwordOverlapMinutes:
                  type: integer
                  description: How long the previous password keeps working.
                  default: 60
                  format: int64
                  minimum: 0
                  maximum: 2147483647
                initSql:
                  type: object
                  description: "A script that runs once, as this account: configMap, and key (default init.sql)."
                  required:
                    - configMap
                  properties:
                    configMap:
                      type: string
                      description: Name of the ConfigMap.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    key:
                      type: string
                      description: Key of the script.
                      default: init.sql
                      maxLength: 253
                schemaMigrations:
                  type: boolean
                  description: Allows CALL mysql.disable_generated_keys(), to add or change primary keys.
                xaRecover:
                  type: boolean
                  description: Allows XA RECOVER, which lists the prepared XA transactions of all accounts.
                adopt:
                  type: boolean
                  description: Takes over an account that was created with SQL.
                  default: false
                deletionPolicy:
                  type: string
                  description: When this object is deleted, Retain locks the account and Delete drops it.
                  default: Retain
                  enum:
                    - Retain
                    - Delete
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
                        description: One of Ready, Reconciling, Stalled, Warning.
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
                lastDriftRepair:
                  type: string
                  description: When the agent last undid a change made with SQL.
                  format: date-time
                binding:
                  type: object
                  description: "User: the connection Secret, for Service Binding."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the Secret.
                caHash:
                  type: string
                  description: "User: identifies the CA certificates in its Secret."
                secretVersion:
                  type: string
                  description: "User: the resourceVersion of the Secret whose password is in effect."
              default:
                observedGeneration: -1
