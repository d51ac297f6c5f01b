# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: mysqlclusters.mysql.oracle.com
spec:
  group: mysql.oracle.com
  scope: Namespaced
  names:
    kind: Cluster
    listKind: ClusterList
    plural: mysqlclusters
    singular: mysqlcluster
    shortNames:
      - myc
    categories:
      - mysql
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.members
          statusReplicasPath: .status.members
          labelSelectorPath: .status.labelSelector
      additionalPrinterColumns:
        - name: Members
          type: string
          jsonPath: .status.membersSummary
          description: Members that are ONLINE, of those that are wanted.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          description: Reason of the condition Ready.
        - name: Primary
          type: string
          jsonPath: .status.primary
          description: The Pod that accepts writes.
        - name: Version
          type: string
          jsonPath: .status.version
          description: The MySQL version that runs.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
        - name: Image
          type: string
          jsonPath: .status.image
          description: The server image.
          priority: 1
        - name: Group
          type: string
          jsonPath: .status.bootstrap.groupName
          description: The name of the group.
          priority: 1
        - name: Archive
          type: string
          jsonPath: .status.conditions[?(@.type=="Archiving")].reason
          description: Reason of the condition Archiving.
          priority: 1
        - name: Earliest
          type: string
          jsonPath: .status.recoveryWindow.earliest
          description: The earliest restorable time.
          priority: 1
        - name: Latest
          type: string
          jsonPath: .status.recoveryWindow.latest
          description: The latest restorable time.
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: "A MySQL InnoDB Cluster: a group of MySQL servers that replicate from each other."
          x-kubernetes-validations:
            - rule: self.metadata.name.size() <= 52
              message: metadata.name has more than 52 characters, and Pods carry it in a label of 63 together with the hash of their revision; choose a shorter name
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: metadata.name is also the name of a Service and must be a DNS-1035 label; start with a letter and use only a-z, 0-9 and -
            - rule: "!has(self.spec) || !has(self.spec.initFrom) || !has(oldSelf.spec) || !has(oldSelf.spec.initFrom) || self.spec.initFrom == oldSelf.spec.initFrom || !has(oldSelf.status) || !(has(oldSelf.status.restoredTo) || has(oldSelf.status.bootstrap))"
              message: spec.initFrom cannot change, because the Cluster has its data already; put the old value back or remove the field; a Restore replaces the data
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
              description: "What the Cluster should be. Empty is fine: three members of the default version."
              x-kubernetes-validations:
                - rule: "!has(self.imagePullSecret) || !has(self.imagePullSecrets)"
                  message: imagePullSecret and imagePullSecrets are two names of one field; put all Secrets into imagePullSecrets
                  fieldPath: .imagePullSecret
                - rule: "!has(self.multiMaster) || !has(self.multiPrimary) || self.multiMaster == self.multiPrimary"
                  message: multiMaster and multiPrimary are two names of one field and contradict each other; set only multiPrimary
                  fieldPath: .multiMaster
                - rule: "!has(self.backupVolumeClaimTemplate) || self.backupVolumeClaimTemplate.metadata.name != (has(self.volumeClaimTemplate) ? self.volumeClaimTemplate.metadata.name : 'data')"
                  message: the data volume and the backup volume have the same name; give backupVolumeClaimTemplate another metadata.name, such as backup
                  fieldPath: .backupVolumeClaimTemplate
                - rule: "!has(self.initFrom) || has(self.volumeClaimTemplate)"
                  message: a backup is restored to a volume, and this Cluster has none; set volumeClaimTemplate
                  fieldPath: .initFrom
                - rule: (self.?multiPrimary.orValue(false) || self.?multiMaster.orValue(false)) == (oldSelf.?multiPrimary.orValue(false) || oldSelf.?multiMaster.orValue(false))
                  message: a group does not change between one primary and many; put the old value back, or make a new Cluster and copy the data
                  fieldPath: .multiPrimary
                - rule: has(self.volumeClaimTemplate) == has(oldSelf.volumeClaimTemplate)
                  message: the kind of storage is fixed after creation; put the old value back, or make a new Cluster and copy the data
                  fieldPath: .volumeClaimTemplate
                - rule: has(self.backupVolumeClaimTemplate) == has(oldSelf.backupVolumeClaimTemplate)
                  message: the Pods' volumes are fixed after creation; put the old value back, or make a new Cluster and copy the data
                  fieldPath: .backupVolumeClaimTemplate
                - rule: "!has(self.initFrom) || has(oldSelf.initFrom)"
                  message: a Cluster starts only once; use a Restore to replace its data, or make a new Cluster
                  fieldPath: .initFrom
              properties:
                version:
                  type: string
                  description: "MySQL version, which is also the tag of the image: a patch release such as 9.7.4, with a package revision (9.7.4-2), or a series (8.4), which floats with the registry. Supported: 8.0 from 8.0.34, 8.4, 9.7. For a change the members are restarted one after the other. It may go to the next series (8.0, 8.4, 9.7), never back to an earlier one. Default: 9.7.4."
                  default: 9.7.4
                  x-kubernetes-validations:
                    - rule: self.matches('^(8[.]0([.](3[4-9]|[4-9][0-9]))?|8[.]4([.][0-9]+)?|9[.]7([.][0-9]+)?)(-.*)?$')
                      message: this version of MySQL is not supported; use 8.0.34 or a newer 8.0, 8.4 or 9.7
                  maxLength: 64
                  pattern: ^[0-9]+\.[0-9]+(\.[0-9]+)?(-[0-9A-Za-z][0-9A-Za-z._-]*)?$
                repository:
                  type: string
                  description: "Repository of the server image, without tag; the image is REPOSITORY:VERSION. A registry port and a digest are possible. Default: the operator's --mysql-server-image, otherwise docker.io/library/mysql; a Cluster that already runs Oracle's community-server keeps it."
                  minLength: 1
                  maxLength: 255
                  pattern: ^([A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?(:[0-9]+)?\/)?[a-z0-9]+([._-]+[a-z0-9]+)*(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*(@sha256:[0-9a-f]{64})?$
                imagePullSecret:
                  type: array
                  description: "The original name of imagePullSecrets; only one of them can be set. Default: none."
                  maxItems: 16
                  items:
                    type: object
                    description: A Secret of type kubernetes.io/dockerconfigjson.
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        description: Name of the object, in the Cluster's namespace.
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                members:
                  type: integer
                  description: "Number of members, 1 to 9. Default: 3, which tolerates one failure; 5 tolerate two. An even number tolerates no more failures than one member less. With fewer the highest ordinals leave; their volumes stay."
                  default: 3
                  x-kubernetes-validations:
                    - rule: self >= 1
                      message: a Cluster has at least one member; to stop all members and keep their data set spec.stopped
                  format: int64
                  maximum: 9
                baseServerId:
                  type: integer
                  description: "server_id of the first member; the others count up. Different Clusters that replicate from each other need ranges that do not overlap. 1 to 4294967286. Default: 1000. Fixed after creation."
                  default: 1000
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: the server ids are part of accounts and binary logs; put the old value back; for other ids make a new Cluster and copy the data
                  format: int64
                  minimum: 1
                  maximum: 4294967286
                multiMaster:
                  type: boolean
                  description: "The original name of multiPrimary, with the same meaning. Default: false."
                nodeSelector:
                  type: object
                  description: "Labels that a node must have to run a member. Default: none."
                  maxProperties: 64
                  additionalProperties:
                    type: string
                    maxLength: 63
                  nullable: true
                affinity:
                  type: object
                  description: "Affinity of the Pods. Default: members of one Cluster prefer different nodes; a value given here replaces that."
                  properties:
                    nodeAffinity:
                      type: object
                      description: Rules about nodes, as in a Pod.
                      x-kubernetes-preserve-unknown-fields: true
                      nullable: true
                    podAffinity:
                      type: object
                      description: Rules about Pods to be near to, as in a Pod.
                      x-kubernetes-preserve-unknown-fields: true
                      nullable: true
                    podAntiAffinity:
                      type: object
                      description: Rules about Pods to keep away from, as in a Pod.
                      x-kubernetes-preserve-unknown-fields: true
                      nullable: true
                  nullable: true
                volumeClaimTemplate:
                  type: object
                  description: "The data volume of each member. Default: none, the data then lives and dies with the Pod."
                  required:
                    - spec
                  properties:
                    apiVersion:
                      type: string
                      description: Ignored; accepted for copied manifests.
                      maxLength: 64
                    kind:
                      type: string
                      description: Ignored; accepted for copied manifests.
                      maxLength: 64
                    metadata:
                      type: object
                      description: Name and labels of the claims.
                      default: {}
                      properties:
                        name:
                          type: string
                          description: "Name of the volume; the claims are NAME-CLUSTER-ORDINAL. At most 63 characters. Default: data."
                          default: data
                          x-kubernetes-validations:
                            - rule: "!(self in ['run', 'tmp', 'config', 'user-config', 'root-password', 'agent-password', 'ssl', 'api-token', 'agent-files'])"
                              message: the Pods already have a volume of this name; use another one, such as data
                            - rule: self == oldSelf
                              message: the claims carry this name; put the old name back; to move the data, make a new Cluster and copy or restore it there
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        labels:
                          type: object
                          description: Labels of the claims.
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 63
                          nullable: true
                        annotations:
                          type: object
                          description: Annotations of the claims.
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 4096
                          nullable: true
                    spec:
                      type: object
                      description: As the spec of a PersistentVolumeClaim.
                      x-kubernetes-validations:
                        - rule: has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                          message: storageClassName of an existing volume cannot change; put the old value back; to move the data, make a new Cluster and copy or restore it there
                          fieldPath: .storageClassName
                        - rule: has(self.accessModes) == has(oldSelf.accessModes) && (!has(self.accessModes) || self.accessModes == oldSelf.accessModes)
                          message: accessModes of an existing volume cannot change; put the old value back; to move the data, make a new Cluster and copy or restore it there
                          fieldPath: .accessModes
                        - rule: has(self.volumeName) == has(oldSelf.volumeName) && (!has(self.volumeName) || self.volumeName == oldSelf.volumeName)
                          message: volumeName of an existing volume cannot change; put the old value back; to move the data, make a new Cluster and copy or restore it there
                          fieldPath: .volumeName
                      required:
                        - resources
                      properties:
                        accessModes:
                          type: array
                          description: "How the volume is mounted. Default: [ReadWriteOnce]."
                          default:
                            - ReadWriteOnce
                          x-kubernetes-validations:
                            - rule: self.exists(m, m != 'ReadOnlyMany')
                              message: mysqld must write to its volume; use ReadWriteOnce
                          minItems: 1
                          maxItems: 4
                          items:
                            type: string
                            enum:
                              - ReadWriteOnce
                              - ReadWriteOncePod
                              - ReadWriteMany
                              - ReadOnlyMany
                          x-kubernetes-list-type: atomic
                        resources:
                          type: object
                          description: Size of the volume. Raised later, the volumes grow while their members run; they never shrink.
                          x-kubernetes-validations:
                            - rule: "'storage' in self.requests && quantity(string(self.requests['storage'])).isGreaterThan(quantity('0'))"
                              message: the size of the volume is missing or zero; set requests.storage, for example 10Gi
                              fieldPath: .requests
                          required:
                            - requests
                          properties:
                            requests:
                              type: object
                              description: "Must have the key storage: the size of each volume."
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                anyOf:
                                  - type: integer
                                  - type: string
                            limits:
                              type: object
                              description: Upper limits, if the class needs them.
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                anyOf:
                                  - type: integer
                                  - type: string
                              nullable: true
                        storageClassName:
                          type: string
                          description: "Class of the volume. Default: the cluster's default class; empty: no class."
                          maxLength: 253
                        volumeMode:
                          type: string
                          description: Only Filesystem; mysqld needs one.
                          enum:
                            - Filesystem
                        volumeName:
                          type: string
                          description: A volume made beforehand; only sensible with one member.
                          maxLength: 253
                        selector:
                          type: object
                          description: Labels of volumes made beforehand.
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                backupVolumeClaimTemplate:
                  type: object
                  description: "Staging space for backups, mounted into the agent; kept for old manifests. Default: none."
                  required:
                    - spec
                  properties:
                    apiVersion:
                      type: string
                      description: Ignored; accepted for copied manifests.
                      maxLength: 64
                    kind:
                      type: string
                      description: Ignored; accepted for copied manifests.
                      maxLength: 64
                    metadata:
                      type: object
                      description: Name and labels of the claims.
                      default: {}
                      properties:
                        name:
                          type: string
                          description: "Name of the volume; the claims are NAME-CLUSTER-ORDINAL. At most 63 characters. Default: backup."
                          default: backup
                          x-kubernetes-validations:
                            - rule: "!(self in ['run', 'tmp', 'config', 'user-config', 'root-password', 'agent-password', 'ssl', 'api-token', 'agent-files'])"
                              message: the Pods already have a volume of this name; use another one, such as backup
                            - rule: self == oldSelf
                              message: the claims carry this name; put the old name back; to move the data, make a new Cluster and copy or restore it there
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        labels:
                          type: object
                          description: Labels of the claims.
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 63
                          nullable: true
                        annotations:
                          type: object
                          description: Annotations of the claims.
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 4096
                          nullable: true
                    spec:
                      type: object
                      description: As the spec of a PersistentVolumeClaim.
                      x-kubernetes-validations:
                        - rule: has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                          message: storageClassName of an existing volume cannot change; put the old value back; to move the data, make a new Cluster and copy or restore it there
                          fieldPath: .storageClassName
                        - rule: has(self.accessModes) == has(oldSelf.accessModes) && (!has(self.accessModes) || self.accessModes == oldSelf.accessModes)
                          message: accessModes of an existing volume cannot change; put the old value back; to move the data, make a new Cluster and copy or restore it there
                          fieldPath: .accessModes
                        - rule: has(self.volumeName) == has(oldSelf.volumeName) && (!has(self.volumeName) || self.volumeName == oldSelf.volumeName)
                          message: volumeName of an existing volume cannot change; put the old value back; to move the data, make a new Cluster and copy or restore it there
                          fieldPath: .volumeName
                      required:
                        - resources
                      properties:
                        accessModes:
                          type: array
                          description: "How the volume is mounted. Default: [ReadWriteOnce]."
                          default:
                            - ReadWriteOnce
                          x-kubernetes-validations:
                            - rule: self.exists(m, m != 'ReadOnlyMany')
                              message: mysqld must write to its volume; use ReadWriteOnce
                          minItems: 1
                          maxItems: 4
                          items:
                            type: string
                            enum:
                              - ReadWriteOnce
                              - ReadWriteOncePod
                              - ReadWriteMany
                              - ReadOnlyMany
                          x-kubernetes-list-type: atomic
                        resources:
                          type: object
                          description: Size of the volume. Raised later, the volumes grow while their members run; they never shrink.
                          x-kubernetes-validations:
                            - rule: "'storage' in self.requests && quantity(string(self.requests['storage'])).isGreaterThan(quantity('0'))"
                              message: the size of the volume is missing or zero; set requests.storage, for example 10Gi
                              fieldPath: .requests
                          required:
                            - requests
                          properties:
                            requests:
                              type: object
                              description: "Must have the key storage: the size of each volume."
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                anyOf:
                                  - type: integer
                                  - type: string
                            limits:
                              type: object
                              description: Upper limits, if the class needs them.
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                anyOf:
                                  - type: integer
                                  - type: string
                              nullable: true
                        storageClassName:
                          type: string
                          description: "Class of the volume. Default: the cluster's default class; empty: no class."
                          maxLength: 253
                        volumeMode:
                          type: string
                          description: Only Filesystem; mysqld needs one.
                          enum:
                            - Filesystem
                        volumeName:
                          type: string
                          description: A volume made beforehand; only sensible with one member.
                          maxLength: 253
                        selector:
                          type: object
                          description: Labels of volumes made beforehand.
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                rootPasswordSecret:
                  type: object
                  description: "Secret with the password of root under the key password. A changed one is in effect within two minutes, without a restart, and the one before works for ten minutes more. Default: generated, NAME-root-password."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                config:
                  type: object
                  description: "ConfigMap with the key my.cnf, read as mysqld reads it, between our defaults and what we enforce. The condition Applied names the lines that do not count. Default: none. For a change the members are restarted one after the other."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                sslSecret:
                  type: object
                  description: "Secret with ca.crt, tls.crt and tls.key for the servers, which take renewed ones without a restart. Default: each server makes its own."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                securityContext:
                  type: object
                  description: "Pod security context, merged over ours, which fulfils the restricted Pod Security Standard. Containers keep theirs: no capabilities, read-only root file system."
                  properties:
                    runAsUser:
                      type: integer
                      description: "User id of all processes, never 0. Default: 27."
                      format: int64
                      minimum: 1
                    runAsGroup:
                      type: integer
                      description: "Group id of all processes, never 0. Default: 27."
                      format: int64
                      minimum: 1
                    fsGroup:
                      type: integer
                      description: "Group that owns the volumes. Default: 27."
                      format: int64
                      minimum: 1
                    seccompProfile:
                      type: object
                      description: "Filter of system calls, as in a Pod. Default: RuntimeDefault."
                      required:
                        - type
                      properties:
                        type:
                          type: string
                          description: Kind of profile; never Unconfined.
                          enum:
                            - RuntimeDefault
                            - Localhost
                      x-kubernetes-preserve-unknown-fields: true
                    runAsNonRoot:
                      type: boolean
                      description: May only be true, which is the default.
                      enum:
                        - true
                  x-kubernetes-preserve-unknown-fields: true
                  nullable: true
                tolerations:
                  type: array
                  description: "Taints that the Pods tolerate. Default: none."
                  maxItems: 32
                  items:
                    type: object
                    description: One tolerated taint, as in a Pod.
                    x-kubernetes-validations:
                      - rule: has(self.key) && self.key != '' || has(self.operator) && self.operator == 'Exists'
                        message: "a toleration without a key tolerates everything and needs operator Exists; set key, or operator: Exists"
                        fieldPath: .key
                      - rule: "!has(self.operator) || self.operator != 'Exists' || !has(self.value) || self.value == ''"
                        message: "operator Exists does not look at a value; remove value, or use operator: Equal"
                        fieldPath: .value
                    properties:
                      key:
                        type: string
                        description: Taint key; empty with operator Exists means every taint.
                        maxLength: 316
                      operator:
                        type: string
                        description: "How the value is compared. Default: Equal. Lt and Gt compare numbers, from Kubernetes 1.35 on."
                        enum:
                          - Exists
                          - Equal
                          - Lt
                          - Gt
                      value:
                        type: string
                        description: Taint value; none with operator Exists.
                        maxLength: 63
                      effect:
                        type: string
                        description: Taint effect; absent means all.
                        enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                      tolerationSeconds:
                        type: integer
                        description: Seconds that a NoExecute taint is tolerated; absent means for ever.
                        format: int64
                        minimum: 0
                  x-kubernetes-list-type: atomic
                resources:
                  type: object
                  description: Compute resources by container. Changed while the members run; where Kubernetes refuses that, they are restarted one after the other.
                  properties:
                    server:
                      type: object
                      description: "Of the MySQL server. Default: 100m CPU and 640Mi of memory requested, no limits. An idle member needs that much; a limit below it has the server killed."
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: What the scheduler reserves, by resource name.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: What the container may use at most, by resource name.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                    agent:
                      type: object
                      description: "Of the agent. Default: 20m CPU and 128Mi of memory requested, no limits."
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: What the scheduler reserves, by resource name.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: What the container may use at most, by resource name.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                  nullable: true
                imagePullSecrets:
                  type: array
                  description: "Secrets for pulling the images. Default: none."
                  maxItems: 16
                  items:
                    type: object
                    description: A Secret of type kubernetes.io/dockerconfigjson.
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        description: Name of the object, in the Cluster's namespace.
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                multiPrimary:
                  type: boolean
                  description: "Whether all members accept writes. Default: false, one primary. Conflicting transactions of two members fail at commit, and a Service cannot tell which member a client should use. Fixed after creation."
                mysqld:
                  type: object
                  description: 'Server variables as they would stand in my.cnf, over those of config: a number or one line of text (quote words such as "ON", which YAML takes for a boolean). What the operator decides is refused. Default: none. For a change the members are restarted one after the other.'
                  x-kubernetes-validations:
                    - rule: self.all(k, k.matches('^[a-z][a-z0-9_]*([.][a-z0-9_]+)?$'))
                      message: a variable is not written as SHOW VARIABLES has it; use lower case, digits and underscores, such as max_connections
                    - rule: "self.all(k, !((k.startsWith('loose_') ? k.substring(6) : k) in ['auto_increment_increment', 'auto_increment_offset', 'bind_address', 'binlog_do_db', 'binlog_format', 'binlog_ignore_db', 'daemonize', 'datadir', 'disable_log_bin', 'enforce_gtid_consistency', 'gtid_mode', 'host_cache_size', 'init_file', 'log_bin', 'log_error', 'log_replica_updates', 'max_connect_errors', 'mysqlx', 'offline_mode', 'performance_schema', 'persisted_globals_load', 'pid_file', 'plugin_load', 'port', 'read_only', 'relay_log', 'relay_log_recovery', 'replica_preserve_commit_order', 'report_host', 'report_port', 'server_id', 'skip_grant_tables', 'skip_log_bin', 'skip_name_resolve', 'skip_networking', 'skip_replica_start', 'socket', 'ssl_ca', 'ssl_cert', 'ssl_key', 'super_read_only', 'tmpdir', 'user']))"
                      message: a variable is decided by the operator; remove it; src/api/README.md lists these variables and what to use instead
                    - rule: "self.all(k, !(k.startsWith('loose_') ? k.substring(6) : k).startsWith('group_replication_'))"
                      message: Group Replication is configured by the operator and MySQL Shell; remove the variable; spec.groupReplication has only autoRejoinTries, consistency, expelTimeoutSeconds, messageCacheSize, transactionSizeLimit and unreachableMajorityTimeoutSeconds
                    - rule: "self.all(k, !(k.startsWith('loose_') ? k.substring(6) : k).startsWith('replicate_'))"
                      message: a member that filters what it replicates would lose transactions; remove the variable
                  maxProperties: 200
                  additionalProperties:
                    x-kubernetes-int-or-string: true
                    maxLength: 1024
                    pattern: ^[^\n\r]*$
                    anyOf:
                      - type: integer
                      - type: string
                  nullable: true
                podMetadata:
                  type: object
                  description: "Labels and annotations added to the Pods. Default: none. For a change the members are restarted one after the other."
                  properties:
                    labels:
                      type: object
                      description: Labels added to the Pods; not those of the operator or of Kubernetes.
                      x-kubernetes-validations:
                        - rule: self.all(k, !(k.startsWith('v1alpha1.mysql.oracle.com/') || k.startsWith('mysql.oracle.com/') || k.startsWith('app.kubernetes.io/') || k.startsWith('apps.kubernetes.io/') || k.startsWith('statefulset.kubernetes.io/') || k.startsWith('controller-revision-hash') || k.startsWith('pod-template-hash')))
                          message: the key of one label is reserved for the operator or Kubernetes; use a key with a prefix of your own
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      nullable: true
                    annotations:
                      type: object
                      description: Annotations added to the Pods; not those of the operator.
                      x-kubernetes-validations:
                        - rule: self.all(k, !(k.startsWith('v1alpha1.mysql.oracle.com/') || k.startsWith('mysql.oracle.com/') || k.startsWith('app.kubernetes.io/') || k.startsWith('apps.kubernetes.io/') || k.startsWith('statefulset.kubernetes.io/') || k.startsWith('controller-revision-hash') || k.startsWith('pod-template-hash')))
                          message: the key of one annotation is reserved for the operator or Kubernetes; use a key with a prefix of your own
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 4096
                      nullable: true
                  nullable: true
                topologySpreadConstraints:
                  type: array
                  description: "How the Pods spread over zones or nodes. Default: only the affinity applies."
                  maxItems: 8
                  items:
                    type: object
                    description: One constraint, as in a Pod.
                    required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                    properties:
                      maxSkew:
                        type: integer
                        description: How uneven the spread may be, in Pods.
                        format: int64
                        minimum: 1
                        maximum: 9
                      topologyKey:
                        type: string
                        description: Node label whose values are the zones.
                        minLength: 1
                        maxLength: 316
                      whenUnsatisfiable:
                        type: string
                        description: Whether a Pod waits or is placed anyway.
                        enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                      labelSelector:
                        type: object
                        description: "Pods that count. Default: the members of this Cluster."
                        x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-list-type: atomic
                priorityClassName:
                  type: string
                  description: "PriorityClass of the Pods. Default: none."
                  minLength: 1
                  maxLength: 253
                terminationGracePeriodSeconds:
                  type: integer
                  description: "Seconds for a member to hand over the primary role and stop cleanly before it is killed. Default: 120."
                  default: 120
                  format: int64
                  minimum: 10
                  maximum: 3600
                ipAllowlist:
                  type: array
                  description: "Addresses or CIDR blocks that may connect to the members, those of monitoring too; so may Pods with the label mysql.oracle.com/client-of: NAME. It takes a network that enforces NetworkPolicies. Default: all."
                  maxItems: 64
                  items:
                    type: string
                    x-kubernetes-validations:
                      - rule: isIP(self) || isCIDR(self)
                        message: this is no IP address and no CIDR block; write it as 10.1.2.3, 10.1.0.0/16 or 2001:db8::/32
                    maxLength: 49
                    pattern: ^([0-9.]{7,15}|[0-9a-fA-F:.]{2,45})(\/[0-9]{1,3})?$
                  x-kubernetes-list-type: atomic
                services:
                  type: object
                  description: "The Services for clients. Default: reachable from inside the Kubernetes cluster."
                  default: {}
                  properties:
                    primary:
                      type: object
                      description: "The Service NAME-primary: always the member that accepts writes."
                      default: {}
                      properties:
                        type:
                          type: string
                          description: "How it can be reached. Default: ClusterIP, from inside the cluster only."
                          default: ClusterIP
                          enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                        annotations:
                          type: object
                          description: Added to the Service, for example for a cloud's load balancer.
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 4096
                          nullable: true
                        loadBalancerSourceRanges:
                          type: array
                          description: "CIDR blocks that may use the load balancer. Default: all."
                          maxItems: 64
                          items:
                            type: string
                            maxLength: 49
                            pattern: ^([0-9.]{7,15}|[0-9a-fA-F:.]{2,45})(\/[0-9]{1,3})?$
                          x-kubernetes-list-type: atomic
                        externalTrafficPolicy:
                          type: string
                          description: "For NodePort and LoadBalancer. Local preserves the client's address, which ipAllowlist needs, but only the nodes that run a selected member answer. Default: Cluster."
                          enum:
                            - Cluster
                            - Local
                    replicas:
                      type: object
                      description: "The Service NAME-replicas: the ONLINE secondaries."
                      default: {}
                      properties:
                        type:
                          type: string
                          description: "How it can be reached. Default: ClusterIP, from inside the cluster only."
                          default: ClusterIP
                          enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                        annotations:
                          type: object
                          description: Added to the Service, for example for a cloud's load balancer.
                          maxProperties: 32
                          additionalProperties:
                            type: string
                            maxLength: 4096
                          nullable: true
                        loadBalancerSourceRanges:
                          type: array
                          description: "CIDR blocks that may use the load balancer. Default: all."
                          maxItems: 64
                          items:
                            type: string
                            maxLength: 49
                            pattern: ^([0-9.]{7,15}|[0-9a-fA-F:.]{2,45})(\/[0-9]{1,3})?$
                          x-kubernetes-list-type: atomic
                        externalTrafficPolicy:
                          type: string
                          description: "For NodePort and LoadBalancer. Local preserves the client's address, which ipAllowlist needs, but only the nodes that run a selected member answer. Default: Cluster."
                          enum:
                            - Cluster
                            - Local
                recovery:
                  type: object
                  description: How failures that may cost data are handled.
                  default: {}
                  properties:
                    completeOutage:
                      type: string
                      description: "What happens when no member is in a group any more. Automatic: once all are up, the most advanced one restarts the group, but never when that could lose a transaction. Manual: a person decides. Default: Automatic. Wherever it is not automatic, status.plans has what would be done."
                      default: Automatic
                      enum:
                        - Automatic
                        - Manual
                    diverged:
                      type: string
                      description: "What happens to a member with transactions that the group does not have. Report: it is fenced and a person decides. Reclone: those transactions are saved on its volume, then the member is cloned anew. Default: Report."
                      default: Report
                      enum:
                        - Report
                        - Reclone
                groupReplication:
                  type: object
                  description: Settings of Group Replication.
                  default: {}
                  properties:
                    expelTimeoutSeconds:
                      type: integer
                      description: "Seconds that an unreachable member may stay before it is expelled. Default: 0, a failed primary is replaced after about 6.5 s; any higher value makes that 20 s and more, because the server looks at suspicions every 15 s, and until then a lost member blocks writes. Raise it only where networks or disks stall often: an expelled member rejoins by itself."
                      default: 0
                      format: int64
                      minimum: 0
                      maximum: 3600
                    unreachableMajorityTimeoutSeconds:
                      type: integer
                      description: "Seconds after which a member cut off from the majority stops waiting: it fails its pending writes and turns read-only. Default: 10. Longer rides out longer network cuts, with clients hanging meanwhile."
                      default: 10
                      format: int64
                      minimum: 1
                      maximum: 3600
                    consistency:
                      type: string
                      description: "Guarantee of reads and writes (group_replication_consistency). Default: BEFORE_ON_PRIMARY_FAILOVER, a new primary first applies what it has received. AFTER and BEFORE_AND_AFTER make every write wait for all members, also for a lost one until it is expelled."
                      default: BEFORE_ON_PRIMARY_FAILOVER
                      enum:
                        - EVENTUAL
                        - BEFORE_ON_PRIMARY_FAILOVER
                        - BEFORE
                        - AFTER
                        - BEFORE_AND_AFTER
                    autoRejoinTries:
                      type: integer
                      description: "How often an expelled member tries to come back by itself, every five minutes after the first try. Default: 0, its agent brings it back at once; a try of its own may hold that up for a minute."
                      default: 0
                      format: int64
                      minimum: 0
                      maximum: 2016
                    transactionSizeLimit:
                      type: integer
                      description: "Largest transaction in bytes (group_replication_transaction_size_limit); a larger one fails with error 3100. At least 1000000; 0 means no limit. Applied without a restart. Every member holds a transaction in memory several times, so raise the memory limit with it. Default: MySQL's, 150000000."
                      x-kubernetes-validations:
                        - rule: self == 0 || self >= 1000000
                          message: the limit is in bytes, and ordinary writes would fail below 1000000; write 150000000 for 150 MB, or 0 for no limit
                      format: int64
                      minimum: 0
                      maximum: 2147483647
                    messageCacheSize:
                      type: integer
                      description: "Bytes of recent messages that each member keeps in memory for members that were briefly unreachable (group_replication_message_cache_size). Applied without a restart. Default: 128 MiB to 1 GiB, depending on the memory of the server's container."
                      format: int64
                      minimum: 134217728
                deletionPolicy:
                  type: string
                  description: "What happens to the data volumes when the Cluster is deleted. Default: Retain; a new Cluster of the same name would find them."
                  default: Retain
                  enum:
                    - Retain
                    - Delete
                paused:
                  type: boolean
                  description: "Whether the operator leaves everything as it is; the status and the archive are still kept. Default: false."
                  default: false
                stopped:
                  type: boolean
                  description: "Whether all members are stopped, the first one last. Volumes, Services and Secrets stay, and the same group starts again when this is taken back. Default: false."
                  default: false
                initFrom:
                  type: object
                  description: "Where the data of a new Cluster comes from. Its passwords and settings are those of the new Cluster. Default: empty. It can be corrected until the data is restored, and removed at any time. A Cluster that is deleted and applied again with the same value uses its kept volumes."
                  x-kubernetes-validations:
                    - rule: "[has(self.backup), has(self.location), has(self.clone)].filter(x, x).size() == 1"
                      message: a Cluster starts from exactly one source; set either backup or location
                  properties:
                    backup:
                      type: object
                      description: A Backup to restore; it may still be under way.
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    location:
                      type: object
                      description: A backup wherever it was made; no Backup object is needed.
                      required:
                        - storageProvider
                        - path
                      properties:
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
                        path:
                          type: string
                          description: "Path of the backup there: status.outcome.location of its Backup."
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                        encryptionKeySecret:
                          type: object
                          description: "Secret with the text by which it was encrypted, under the key key. Default: it is not encrypted."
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
                    clone:
                      type: object
                      description: Another Cluster in this namespace to copy. Not available in this version.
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
                archive:
                  type: object
                  description: "Keeps all binary logs, so that a backup can be restored to any later moment (initFrom.until). Backups that are to go on from it have the same storageProvider. Default: none. For a change the members are restarted one after the other."
                  required:
                    - storageProvider
                  properties:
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
                      description: "Secret with a text of at least 32 characters under the key key, by which the logs are encrypted. Default: not encrypted."
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    intervalSeconds:
                      type: integer
                      description: "So many seconds of writes at most are not in the archive yet. Default: 10."
                      default: 10
                      format: int64
                      minimum: 1
                      maximum: 3600
                metrics:
                  type: object
                  description: "Metrics of the MySQL servers, by an exporter beside each. Default: only those of the agents."
                  required:
                    - exporterImage
                  properties:
                    exporterImage:
                      type: string
                      description: Image of Prometheus' mysqld_exporter, or of another one that reads .my.cnf in its home and serves /metrics on port 9104. For a change the members are restarted one after the other.
                      minLength: 1
                      maxLength: 512
                    serviceMonitor:
                      type: boolean
                      description: "Whether a ServiceMonitor tells Prometheus Operator of them. Default: false."
                      default: false
              default: {}
            status:
              type: object
              description: What was observed. Never written by users.
              properties:
                observedGeneration:
                  type: integer
                  description: metadata.generation that the operator last acted on; -1 until it has seen the object.
                  format: int64
                members:
                  type: integer
                  description: Members that the operator wants, as last seen in the spec.
                  format: int64
                onlineMembers:
                  type: integer
                  description: Members that are ONLINE in the partition with quorum.
                  format: int64
                membersSummary:
                  type: string
                  description: onlineMembers/members, for the MEMBERS column.
                primary:
                  type: string
                  description: Pod that accepts writes; several are separated by commas.
                version:
                  type: string
                  description: Version that the members run, or mixed.
                image:
                  type: string
                  description: Server image that the spec leads to.
                labelSelector:
                  type: string
                  description: Selects the Pods; for the scale subresource.
                bootstrap:
                  type: object
                  description: How the group came to be. Written by the agent of the first member, once for each group.
                  properties:
                    instance:
                      type: string
                      description: Pod that created the group, or is about to.
                    serverUuid:
                      type: string
                      description: server_uuid of that instance, fixed before the group is made.
                    intentAt:
                      type: string
                      description: When that instance announced that it will create the group.
                      format: date-time
                    groupName:
                      type: string
                      description: Name (UUID) of the group.
                    at:
                      type: string
                      description: When the group had been created. While this is set, no second group is ever made.
                      format: date-time
                    restore:
                      type: object
                      description: The Restore whose data the group begins with. By it the operator ends the group before.
                      required:
                        - uid
                        - previousData
                      properties:
                        uid:
                          type: string
                          description: metadata.uid of the Restore.
                        previousData:
                          type: string
                          description: What becomes of the members' data before it.
                          enum:
                            - Keep
                            - Delete
                        endedGroup:
                          type: string
                          description: Name of the group whose data that is.
                recovery:
                  type: object
                  description: The approved plan that was begun last. Written by the agent that carries it out.
                  required:
                    - plan
                    - instance
                    - at
                  properties:
                    plan:
                      type: string
                      description: Hash of the plan.
                    instance:
                      type: string
                      description: Pod whose agent carries it out.
                    at:
                      type: string
                      description: When it began.
                      format: date-time
                    completedAt:
                      type: string
                      description: When it had been carried out; it is never carried out again.
                      format: date-time
                    restarts:
                      type: array
                      description: How members are known that come back with what such a restart gave up, oldest first.
                      maxItems: 32
                      items:
                        type: object
                        description: One restart of the group by an approved plan.
                        required:
                          - at
                          - serverUuid
                          - gtids
                          - without
                        properties:
                          at:
                            type: string
                            description: When it was about to happen.
                            format: date-time
                          serverUuid:
                            type: string
                            description: server_uuid of the seed.
                          gtids:
                            type: string
                            description: All transactions that the seed held.
                          without:
                            type: array
                            description: "server_uuids of the members left out: what they held beyond was given up."
                            maxItems: 32
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                      x-kubernetes-list-type: atomic
                recoveryWindow:
                  type: object
                  description: The times that point-in-time recovery can restore.
                  required:
                    - epoch
                    - latest
                  properties:
                    epoch:
                      type: string
                      description: The history that the window belongs to. A Restore or an approved recovery plan starts a new one.
                    earliest:
                      type: string
                      description: Time of the oldest backup from which the archive is unbroken; absent if there is none.
                      format: date-time
                    latest:
                      type: string
                      description: Time of the archive's newest checkpoint; updated about once a minute.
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
                plans:
                  type: array
                  description: Plans that wait for approval, one for each failure.
                  maxItems: 32
                  items:
                    type: object
                    description: What a person has to approve, by the annotation mysql.oracle.com/approve-plan with the hash as its value.
                    required:
                      - hash
                      - action
                      - seed
                      - members
                    properties:
                      hash:
                        type: string
                        description: Stands for exactly this plan; the annotation that approves it holds it.
                      action:
                        type: string
                        description: "What would be done: RestartGroup, start the group again from the seed's data; Reclone, save what only the member has on its volume, then replace its data by a copy of the group's."
                        enum:
                          - RestartGroup
                          - Reclone
                      seed:
                        type: string
                        description: Pod whose data is kept; empty when it is the running group's.
                      members:
                        type: array
                        description: The members, by ordinal.
                        maxItems: 32
                        items:
                          type: object
                          description: One member in the plan.
                          required:
                            - name
                            - fate
                          properties:
                            name:
                              type: string
                              description: Name of the Pod.
                            fate:
                              type: string
                              description: "What becomes of it: Seed, its data becomes the group's, but for what it received and cannot apply: then all its logs are saved on its volume first; Rejoin, all that it holds is in the seed's data: it comes back by itself; Diverges, it holds transactions that the group will not have: it stays outside, nothing is discarded; Reclone, its own transactions leave the group; they are saved as a file on its volume first; Differs, it has other rows than the group under the same transactions: all its logs are saved on its volume first; Absent, nobody can see its data; what it alone holds is unknown, and may be acknowledged transactions."
                              enum:
                                - Seed
                                - Rejoin
                                - Diverges
                                - Reclone
                                - Differs
                                - Absent
                            gtids:
                              type: string
                              description: All transactions that it holds; absent when nobody can see them.
                            beyond:
                              type: string
                              description: What it holds and the group would not.
                            stopped:
                              type: boolean
                              description: "Absent members: whether its mysqld is known to have ended. The plan is not carried out before."
                        x-kubernetes-list-type: atomic
                  x-kubernetes-list-type: atomic
                instances:
                  type: array
                  description: The instances, by ordinal.
                  maxItems: 32
                  items:
                    type: object
                    description: "One instance: mysqld in one Pod."
                    required:
                      - name
                      - ordinal
                      - state
                    properties:
                      name:
                        type: string
                        description: Name of the Pod.
                      ordinal:
                        type: integer
                        description: Number of the Pod in the StatefulSet.
                        format: int64
                      state:
                        type: string
                        description: State of the instance, as its agent reports it.
                        enum:
                          - Starting
                          - Down
                          - Offline
                          - Recovering
                          - Online
                          - Error
                          - Unreachable
                          - Unknown
                      role:
                        type: string
                        description: Role in the group; absent unless ONLINE.
                        enum:
                          - primary
                          - secondary
                      version:
                        type: string
                        description: Version that the server reports.
                      since:
                        type: string
                        description: When the state was first seen.
                        format: date-time
                      message:
                        type: string
                        description: What it is doing or waiting for.
                      waiting:
                        type: string
                        description: Why it waits, in one word; absent while it does not.
                        enum:
                          - ServerDown
                          - ServerStarting
                          - ServerSlow
                          - TooManyConnections
                          - WaitingForLease
                          - WaitingForPrimary
                          - WaitingForPeers
                          - WaitingForView
                          - Recovering
                          - NoQuorum
                          - CompleteOutage
                          - Diverged
                          - DataLost
                          - ForeignData
                          - Replaced
                          - SplitBrain
                          - DiskFull
                          - DiskStalled
                          - ApiUnavailable
                          - ActionFailed
                          - IncompatibleServer
                      stopped:
                        type: string
                        description: "How it is known that its mysqld does not run, although nobody can ask it: a plan may then leave it behind."
                      restarts:
                        type: integer
                        description: How often mysqld was started again inside the Pod.
                        format: int64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                warnings:
                  type: array
                  description: Every known problem other than a missing member, the most serious first.
                  items:
                    type: object
                    description: One problem.
                    required:
                      - reason
                      - message
                    properties:
                      reason:
                        type: string
                        description: One of the reasons of the conditions.
                      message:
                        type: string
                        description: The affected members, the cause and the remedy.
                  x-kubernetes-list-type: atomic
                stopped:
                  type: string
                  description: Since when no member runs, by spec.stopped; there until all are ONLINE again.
                  format: date-time
                trial:
                  type: object
                  description: The last change that was tried before members are restarted for it; absent when none is under way.
                  required:
                    - of
                    - state
                  properties:
                    of:
                      type: string
                      description: "Stands for what is tried: the Pod, the operator's settings, the my.cnf."
                    state:
                      type: string
                      description: Members are restarted once it has passed.
                      enum:
                        - Running
                        - Passed
                        - Failed
                    message:
                      type: string
                      description: What stood in the way.
                history:
                  type: array
                  description: The last 20 changes of the instances' states, oldest first.
                  maxItems: 32
                  items:
                    type: object
                    description: One change of an instance's state or role.
                    required:
                      - at
                      - name
                      - to
                    properties:
                      at:
                        type: string
                        description: When it was seen.
                        format: date-time
                      name:
                        type: string
                        description: Name of the Pod.
                      from:
                        type: string
                        description: State and role before; absent when it was new.
                      to:
                        type: string
                        description: State and role since.
                      message:
                        type: string
                        description: What it was doing or waiting for then.
                  x-kubernetes-list-type: atomic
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
                        description: One of Ready, Available, Progressing, Degraded, Upgradeable, Applied, Archiving, Reconciling, Stalled.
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
              default:
                observedGeneration: -1
