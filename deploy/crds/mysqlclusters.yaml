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
          description: ONLINE members / desired members.
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
          description: Reason of the condition Ready.
        - name: Primary
          type: string
          jsonPath: .status.primary
          description: The primary Pod.
        - name: Version
          type: string
          jsonPath: .status.version
          description: The running MySQL version.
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
          description: The name of the replication group.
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
              message: metadata.name has more than 52 characters, so the Pods' controller-revision-hash label would exceed 63 characters; choose a shorter name
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: metadata.name is also the name of a Service and must be a DNS-1035 label; start with a letter and use only a-z, 0-9 and -
            - rule: "!has(self.spec) || !has(self.spec.initFrom) || !has(oldSelf.spec) || !has(oldSelf.spec.initFrom) || self.spec.initFrom == oldSelf.spec.initFrom || !has(oldSelf.status) || !(has(oldSelf.status.restoredTo) || has(oldSelf.status.bootstrap))"
              message: spec.initFrom cannot change, because the Cluster already has its data; revert the change or remove the field; use a Restore to replace the data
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
              description: Desired state. An empty spec gives three members of the default version.
              x-kubernetes-validations:
                - rule: "!has(self.imagePullSecret) || !has(self.imagePullSecrets)"
                  message: imagePullSecret and imagePullSecrets are two names of one field; put all Secrets into imagePullSecrets
                  fieldPath: .imagePullSecret
                - rule: "!has(self.multiMaster) || !has(self.multiPrimary) || self.multiMaster == self.multiPrimary"
                  message: multiMaster and multiPrimary are two names of one field and contradict each other; set only multiPrimary
                  fieldPath: .multiMaster
                - rule: "!has(self.backupVolumeClaimTemplate) || self.backupVolumeClaimTemplate.metadata.name != (has(self.volumeClaimTemplate) ? self.volumeClaimTemplate.metadata.name : 'data')"
                  message: the data volume and the backup volume have the same name; give backupVolumeClaimTemplate another metadata.name, such as "backup"
                  fieldPath: .backupVolumeClaimTemplate
                - rule: "!has(self.volumes) || self.volumes.all(v, v.name != self.?volumeClaimTemplate.metadata.name.orValue('data') && v.name != self.?backupVolumeClaimTemplate.metadata.name.orValue(''))"
                  message: a volume has the name of the data volume or the backup volume; choose another name
                  fieldPath: .volumes
                - rule: "!has(self.replica) || !(self.?multiPrimary.orValue(false) || self.?multiMaster.orValue(false))"
                  message: a multi-primary Cluster cannot follow a source; use a single-primary Cluster
                  fieldPath: .replica
                - rule: "!self.?groupReplication.preemptiveGarbageCollection.orValue(false) || !(self.?multiPrimary.orValue(false) || self.?multiMaster.orValue(false)) && !self.version.startsWith('8.0') && self.groupReplication.consistency != 'EVENTUAL'"
                  message: preemptive garbage collection needs a single primary, MySQL 8.4 or later, and a consistency other than EVENTUAL; remove preemptiveGarbageCollection
                  fieldPath: .groupReplication.preemptiveGarbageCollection
                - rule: (self.?multiPrimary.orValue(false) || self.?multiMaster.orValue(false)) == (oldSelf.?multiPrimary.orValue(false) || oldSelf.?multiMaster.orValue(false))
                  message: a Cluster cannot switch between single-primary and multi-primary mode; revert the change, or create a new Cluster and copy the data
                  fieldPath: .multiPrimary
                - rule: has(self.volumeClaimTemplate) || !has(oldSelf.volumeClaimTemplate)
                  message: volumeClaimTemplate cannot be removed; revert the change, or create a new Cluster and copy the data
                  fieldPath: .volumeClaimTemplate
                - rule: "!has(self.volumeClaimTemplate) || has(oldSelf.volumeClaimTemplate) || self.volumeClaimTemplate.metadata.name == 'data' && self.volumeClaimTemplate.spec.accessModes == ['ReadWriteOnce'] && !has(self.volumeClaimTemplate.spec.volumeName)"
                  message: a volumeClaimTemplate that is added later must keep the default's immutable fields; leave out metadata.name, spec.accessModes and spec.volumeName
                  fieldPath: .volumeClaimTemplate
                - rule: has(self.backupVolumeClaimTemplate) == has(oldSelf.backupVolumeClaimTemplate)
                  message: backupVolumeClaimTemplate cannot be added or removed after creation; revert the change, or create a new Cluster and copy the data
                  fieldPath: .backupVolumeClaimTemplate
                - rule: "!has(self.initFrom) || has(oldSelf.initFrom)"
                  message: initFrom cannot be added after creation; use a Restore to replace the data, or create a new Cluster
                  fieldPath: .initFrom
              properties:
                version:
                  type: string
                  description: "MySQL version and image tag: a fixed build (9.7.4.1), a patch release (9.7.4) or a series (8.4), with an optional suffix (9.7.4-2). The last two kinds of tag move to newer builds. Supported series: 8.0 (from 8.0.34), 8.4, 9.7. A change causes a rolling upgrade. Upgrade one series at a time; returning to an earlier series is not possible. Default: 9.7.4."
                  default: 9.7.4
                  x-kubernetes-validations:
                    - rule: self.matches('^(8[.]0([.](3[4-9]|[4-9][0-9])([.][0-9]+)?)?|(8[.]4|9[.]7)([.][0-9]+){0,2})(-.*)?$')
                      message: this version of MySQL is not supported; use MySQL 8.0 (8.0.34 or later), 8.4 or 9.7
                  maxLength: 64
                  pattern: ^[0-9]+\.[0-9]+(\.[0-9]+){0,2}(-[0-9A-Za-z][0-9A-Za-z._-]*)?$
                repository:
                  type: string
                  description: "Repository of the MySQL server image. It may have a port and a digest, but no tag: spec.version is the tag. Default: the operator's --mysql-server-image, otherwise docker.io/library/mysql. A Cluster that already runs Oracle's community-server image keeps that repository."
                  maxLength: 255
                  pattern: ^([A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?(:[0-9]+)?\/)?[a-z0-9]+([._-]+[a-z0-9]+)*(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*(@sha256:[0-9a-f]{64})?$
                imagePullSecret:
                  type: array
                  description: "Legacy name of imagePullSecrets; set only one of them. Default: none."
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
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                members:
                  type: integer
                  description: "Number of members, 1 to 9. Three tolerate one failure and five tolerate two; an even count adds no tolerance. Scaling down removes the highest ordinals and keeps their volumes. Default: 3."
                  default: 3
                  x-kubernetes-validations:
                    - rule: self >= 1
                      message: a Cluster has at least one member; to stop all members and keep their data, set spec.stopped
                  format: int64
                  maximum: 9
                baseServerId:
                  type: integer
                  description: "server_id of the first member, 1 to 4294967286. Each member uses this value plus its ordinal. Clusters that replicate from each other need disjoint ranges. Immutable. Default: 1000."
                  default: 1000
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: baseServerId is immutable, because accounts and binary logs contain the server IDs; revert the change, or create a new Cluster and copy the data
                  format: int64
                  minimum: 1
                  maximum: 4294967286
                multiMaster:
                  type: boolean
                  description: "Legacy name of multiPrimary. Default: false."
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
                  description: Affinity of the Pods. Replaces the default, under which members prefer different nodes.
                  properties:
                    nodeAffinity:
                      type: object
                      description: Node affinity, as in a Pod.
                      x-kubernetes-preserve-unknown-fields: true
                      nullable: true
                    podAffinity:
                      type: object
                      description: Pod affinity, as in a Pod.
                      x-kubernetes-preserve-unknown-fields: true
                      nullable: true
                    podAntiAffinity:
                      type: object
                      description: Pod anti-affinity, as in a Pod.
                      x-kubernetes-preserve-unknown-fields: true
                      nullable: true
                  nullable: true
                volumeClaimTemplate:
                  type: object
                  description: "The data volume of each member. It can be added, but not removed. Default: 10Gi of the default StorageClass."
                  required:
                    - spec
                  properties:
                    apiVersion:
                      type: string
                      description: Legacy field, which is ignored.
                      maxLength: 64
                    kind:
                      type: string
                      description: Legacy field, which is ignored.
                      maxLength: 64
                    metadata:
                      type: object
                      description: Name and labels of the claims.
                      default: {}
                      properties:
                        name:
                          type: string
                          description: "Name of the volume, at most 63 characters. Its claims are named VOLUME-CLUSTER-ORDINAL. Default: data."
                          default: data
                          x-kubernetes-validations:
                            - rule: "!(self in ['run', 'tmp', 'config', 'user-config', 'root-password', 'agent-password', 'ssl', 'api-token', 'agent-files', 'mysql-slow-log'])"
                              message: this volume name is reserved for one of the operator's own volumes; use another name, such as data
                            - rule: self == oldSelf
                              message: the name of existing claims cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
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
                      description: The same fields as in the spec of a PersistentVolumeClaim.
                      x-kubernetes-validations:
                        - rule: has(self.accessModes) == has(oldSelf.accessModes) && (!has(self.accessModes) || self.accessModes == oldSelf.accessModes)
                          message: accessModes of an existing volume cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
                          fieldPath: .accessModes
                        - rule: has(self.volumeName) == has(oldSelf.volumeName) && (!has(self.volumeName) || self.volumeName == oldSelf.volumeName)
                          message: volumeName of an existing volume cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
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
                              message: the access modes are read-only, but mysqld must write to its volume; use ReadWriteOnce
                          minItems: 1
                          maxItems: 4
                          items:
                            type: string
                            enum:
                              - ReadWriteOnce
                              - ReadWriteOncePod
                              - ReadWriteMany
                              - ReadOnlyMany
                        resources:
                          type: object
                          description: Size of the volume. Raising it expands the volumes online.
                          x-kubernetes-validations:
                            - rule: "'storage' in self.requests && quantity(string(self.requests['storage'])).isGreaterThan(quantity('0'))"
                              message: the size of the volume is missing or zero; set requests.storage, for example 10Gi
                              fieldPath: .requests
                          required:
                            - requests
                          properties:
                            requests:
                              type: object
                              description: Requested resources. The entry "storage" is required and sets the size of each volume.
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                minimum: 0
                                maximum: 9007199254740991
                                anyOf:
                                  - type: integer
                                  - type: string
                            limits:
                              type: object
                              description: Resource limits, if the StorageClass needs them.
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                minimum: 0
                                maximum: 9007199254740991
                                anyOf:
                                  - type: integer
                                  - type: string
                              nullable: true
                        storageClassName:
                          type: string
                          description: "StorageClass of the volume. An empty string means no class. Default: the Kubernetes cluster's default class."
                          maxLength: 253
                        volumeAttributesClassName:
                          type: string
                          description: "VolumeAttributesClass, which sets the disk's speed. Default: none."
                          maxLength: 253
                        volumeMode:
                          type: string
                          description: Must be Filesystem.
                          enum:
                            - Filesystem
                        volumeName:
                          type: string
                          description: A pre-provisioned volume; useful only with one member.
                          maxLength: 253
                        selector:
                          type: object
                          description: Selects pre-provisioned volumes by label.
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                backupVolumeClaimTemplate:
                  type: object
                  description: "Legacy volume for temporary backup files, mounted into the agent container. Default: none."
                  required:
                    - spec
                  properties:
                    apiVersion:
                      type: string
                      description: Legacy field, which is ignored.
                      maxLength: 64
                    kind:
                      type: string
                      description: Legacy field, which is ignored.
                      maxLength: 64
                    metadata:
                      type: object
                      description: Name and labels of the claims.
                      default: {}
                      properties:
                        name:
                          type: string
                          description: "Name of the volume, at most 63 characters. Its claims are named VOLUME-CLUSTER-ORDINAL. Default: backup."
                          default: backup
                          x-kubernetes-validations:
                            - rule: "!(self in ['run', 'tmp', 'config', 'user-config', 'root-password', 'agent-password', 'ssl', 'api-token', 'agent-files', 'mysql-slow-log'])"
                              message: this volume name is reserved for one of the operator's own volumes; use another name, such as backup
                            - rule: self == oldSelf
                              message: the name of existing claims cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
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
                      description: The same fields as in the spec of a PersistentVolumeClaim.
                      x-kubernetes-validations:
                        - rule: has(self.storageClassName) == has(oldSelf.storageClassName) && (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                          message: storageClassName of an existing volume cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
                          fieldPath: .storageClassName
                        - rule: has(self.accessModes) == has(oldSelf.accessModes) && (!has(self.accessModes) || self.accessModes == oldSelf.accessModes)
                          message: accessModes of an existing volume cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
                          fieldPath: .accessModes
                        - rule: has(self.volumeName) == has(oldSelf.volumeName) && (!has(self.volumeName) || self.volumeName == oldSelf.volumeName)
                          message: volumeName of an existing volume cannot change; revert the change; to move the data, create a new Cluster and copy or restore it there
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
                              message: the access modes are read-only, but mysqld must write to its volume; use ReadWriteOnce
                          minItems: 1
                          maxItems: 4
                          items:
                            type: string
                            enum:
                              - ReadWriteOnce
                              - ReadWriteOncePod
                              - ReadWriteMany
                              - ReadOnlyMany
                        resources:
                          type: object
                          description: Size of the volume. Raising it expands the volumes online.
                          x-kubernetes-validations:
                            - rule: "'storage' in self.requests && quantity(string(self.requests['storage'])).isGreaterThan(quantity('0'))"
                              message: the size of the volume is missing or zero; set requests.storage, for example 10Gi
                              fieldPath: .requests
                          required:
                            - requests
                          properties:
                            requests:
                              type: object
                              description: Requested resources. The entry "storage" is required and sets the size of each volume.
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                minimum: 0
                                maximum: 9007199254740991
                                anyOf:
                                  - type: integer
                                  - type: string
                            limits:
                              type: object
                              description: Resource limits, if the StorageClass needs them.
                              maxProperties: 4
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                                minimum: 0
                                maximum: 9007199254740991
                                anyOf:
                                  - type: integer
                                  - type: string
                              nullable: true
                        storageClassName:
                          type: string
                          description: "StorageClass of the volume. An empty string means no class. Default: the Kubernetes cluster's default class."
                          maxLength: 253
                        volumeAttributesClassName:
                          type: string
                          description: "VolumeAttributesClass, which sets the disk's speed. Default: none."
                          maxLength: 253
                        volumeMode:
                          type: string
                          description: Must be Filesystem.
                          enum:
                            - Filesystem
                        volumeName:
                          type: string
                          description: A pre-provisioned volume; useful only with one member.
                          maxLength: 253
                        selector:
                          type: object
                          description: Selects pre-provisioned volumes by label.
                          x-kubernetes-preserve-unknown-fields: true
                          nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                rootPasswordSecret:
                  type: object
                  description: "Secret whose entry \"password\" is root's password. A change needs no restart. Default: generated as NAME-root-password."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                config:
                  type: object
                  description: "ConfigMap with a \"my.cnf\" entry. That file overrides the operator's defaults, but not the settings that the operator enforces. The condition Applied lists ignored lines. Dynamic variables change without a restart. Default: none."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                sslSecret:
                  type: object
                  description: "Secret with the servers' ca.crt, tls.crt and tls.key. Renewed certificates are loaded without a restart. Default: see generateCertificates."
                  required:
                    - name
                  properties:
                    name:
                      type: string
                      description: Name of the object, in the Cluster's namespace.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                securityContext:
                  type: object
                  description: Pod security context, merged over defaults that meet the restricted Pod Security Standard. Containers always drop all capabilities and have a read-only root file system.
                  properties:
                    runAsUser:
                      type: integer
                      description: "User id of all processes, never 0. Default: 27."
                      format: int64
                      minimum: 1
                      maximum: 9007199254740991
                    runAsGroup:
                      type: integer
                      description: "Group id of all processes, never 0. Default: 27."
                      format: int64
                      minimum: 1
                      maximum: 9007199254740991
                    fsGroup:
                      type: integer
                      description: "Group that owns the volumes. Default: 27."
                      format: int64
                      minimum: 1
                      maximum: 9007199254740991
                    seccompProfile:
                      type: object
                      description: "Seccomp profile, as in a Pod. Default: RuntimeDefault."
                      required:
                        - type
                      properties:
                        type:
                          type: string
                          description: Type of seccomp profile. Unconfined is not allowed.
                          enum:
                            - RuntimeDefault
                            - Localhost
                      x-kubernetes-preserve-unknown-fields: true
                    runAsNonRoot:
                      type: boolean
                      description: Containers must run as non-root, so only true is allowed.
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
                        message: "a toleration without a key must have operator: Exists, which matches every taint; set a key, or set operator: Exists"
                        fieldPath: .key
                      - rule: "!has(self.operator) || self.operator != 'Exists' || !has(self.value) || self.value == ''"
                        message: "a toleration with operator: Exists must not have a value; remove value, or use operator: Equal"
                        fieldPath: .value
                    properties:
                      key:
                        type: string
                        description: Taint key. An empty key with the operator "Exists" matches every taint.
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
                        description: Taint value. Omit it with the operator "Exists".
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
                        description: Seconds that a NoExecute taint is tolerated; absent means forever.
                        format: int64
                        minimum: 0
                        maximum: 9007199254740991
                resources:
                  type: object
                  description: Compute resources by container. Changes are applied in place, or by a rolling restart if Kubernetes refuses that.
                  properties:
                    server:
                      type: object
                      description: "Resources of mysqld. Default: requests of 100m CPU and 640Mi memory, no limits. With a memory limit below 640Mi, even an idle server is OOM-killed."
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a resource request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: Resource requests, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: Resource limits, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                    agent:
                      type: object
                      description: "Resources of the agent. Default: requests of 20m CPU and 128Mi memory, no limits."
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a resource request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: Resource requests, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: Resource limits, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                  nullable: true
                jobResources:
                  type: object
                  description: "Compute resources of new Jobs. Default: derived from resources.server."
                  properties:
                    server:
                      type: object
                      description: Resources of a Job's temporary mysqld.
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a resource request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: Resource requests, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: Resource limits, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                    program:
                      type: object
                      description: Resources of a Job's other containers.
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a resource request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: Resource requests, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: Resource limits, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                  nullable: true
                jobVolume:
                  type: object
                  description: "The temporary volume of new backups, restore tests and undos. Default: like a member's."
                  x-kubernetes-validations:
                    - rule: "!has(self.size) || !quantity(string(self.size)).isLessThan(quantity('512Mi'))"
                      message: the volume is too small even for an empty server; use at least 512Mi, with a unit such as Gi
                      fieldPath: .size
                  properties:
                    size:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                      description: The size of the volume.
                      minimum: 0
                      maximum: 9007199254740991
                      anyOf:
                        - type: integer
                        - type: string
                    storageClassName:
                      type: string
                      description: Its StorageClass.
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
                    volumeAttributesClassName:
                      type: string
                      description: "Its VolumeAttributesClass; empty for none. Default: the members', if the StorageClass is theirs."
                      maxLength: 253
                      pattern: ^[a-z0-9.-]*$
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
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                multiPrimary:
                  type: boolean
                  description: "Whether all members accept writes. Conflicting transactions on different members fail at commit. Routing through a Service does not prevent such conflicts. Immutable. Default: false."
                mysqld:
                  type: object
                  description: 'MySQL server variables, which override the my.cnf in spec.config. Each value is a number or one line of text. Quote fractions, numbers of 16 or more digits, and words such as "ON", which YAML reads as booleans. Variables that the operator manages are rejected. Dynamic variables change without a restart. Default: none.'
                  x-kubernetes-validations:
                    - rule: self.all(k, k.matches('^[a-z][a-z0-9_]*([.][a-z0-9_]+)?$'))
                      message: a variable name is not in the form that SHOW VARIABLES prints; use lower case, digits and underscores, such as max_connections
                    - rule: "self.all(k, !((k.startsWith('loose_') ? k.substring(6) : k) in ['auto_increment_increment', 'auto_increment_offset', 'bind_address', 'binlog_do_db', 'binlog_format', 'binlog_ignore_db', 'daemonize', 'datadir', 'disable_log_bin', 'enforce_gtid_consistency', 'gtid_mode', 'host_cache_size', 'init_file', 'log_bin', 'log_error', 'log_replica_updates', 'max_connect_errors', 'mysqlx', 'offline_mode', 'performance_schema', 'persisted_globals_load', 'pid_file', 'plugin_load', 'port', 'read_only', 'relay_log', 'relay_log_recovery', 'replica_preserve_commit_order', 'report_host', 'report_port', 'server_id', 'skip_grant_tables', 'skip_log_bin', 'skip_name_resolve', 'skip_networking', 'skip_replica_start', 'socket', 'ssl_ca', 'ssl_cert', 'ssl_key', 'super_read_only', 'tmpdir', 'user']))"
                      message: spec.mysqld sets a variable that the operator manages; remove the variable; deploy/docs/reference/api.md lists the refused variables
                    - rule: "self.all(k, !(k.startsWith('loose_') ? k.substring(6) : k).startsWith('group_replication_'))"
                      message: Group Replication is configured by the operator and MySQL Shell; remove the variable; spec.groupReplication has only autoRejoinTries, consistency, expelTimeoutSeconds, flowControl, messageCacheSize, preemptiveGarbageCollection, transactionSizeLimit and unreachableMajorityTimeoutSeconds
                    - rule: "self.all(k, !(k.startsWith('loose_') ? k.substring(6) : k).startsWith('replicate_'))"
                      message: replication filters are not allowed, because a member would miss transactions; remove the variable
                  maxProperties: 200
                  additionalProperties:
                    x-kubernetes-int-or-string: true
                    maxLength: 1024
                    pattern: ^[^\n\r]*$
                    minimum: -9007199254740991
                    maximum: 9007199254740991
                    anyOf:
                      - type: integer
                      - type: string
                  nullable: true
                podMetadata:
                  type: object
                  description: "Labels and annotations added to the Pods. A change causes a rolling restart. Default: none."
                  properties:
                    labels:
                      type: object
                      description: Extra Pod labels. Keys that the operator or Kubernetes uses are rejected.
                      x-kubernetes-validations:
                        - rule: self.all(k, !(k.startsWith('v1alpha1.mysql.oracle.com/') || k.startsWith('mysql.oracle.com/') || k.startsWith('app.kubernetes.io/') || k.startsWith('apps.kubernetes.io/') || k.startsWith('statefulset.kubernetes.io/') || k.startsWith('controller-revision-hash') || k.startsWith('pod-template-hash')))
                          message: a Pod label uses a key that is reserved for the operator or Kubernetes; use a key with a prefix of your own
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      nullable: true
                    annotations:
                      type: object
                      description: Extra Pod annotations. Keys that the operator or Kubernetes uses are rejected.
                      x-kubernetes-validations:
                        - rule: self.all(k, !(k.startsWith('v1alpha1.mysql.oracle.com/') || k.startsWith('mysql.oracle.com/') || k.startsWith('app.kubernetes.io/') || k.startsWith('apps.kubernetes.io/') || k.startsWith('statefulset.kubernetes.io/') || k.startsWith('controller-revision-hash') || k.startsWith('pod-template-hash')))
                          message: a Pod annotation uses a key that is reserved for the operator or Kubernetes; use a key with a prefix of your own
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 4096
                      nullable: true
                  nullable: true
                topologySpreadConstraints:
                  type: array
                  description: "How the Pods spread over zones or nodes. Default: they prefer different zones."
                  maxItems: 8
                  items:
                    type: object
                    description: One topology spread constraint, as in a Pod.
                    required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                    properties:
                      maxSkew:
                        type: integer
                        description: Largest allowed difference in Pod count.
                        format: int64
                        minimum: 1
                        maximum: 9
                      topologyKey:
                        type: string
                        description: Key of the node label that identifies a node's zone.
                        minLength: 1
                        maxLength: 316
                      whenUnsatisfiable:
                        type: string
                        description: What to do if the constraint cannot be met.
                        enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                      labelSelector:
                        type: object
                        description: "The Pods to count. Default: the members of this Cluster."
                        x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                preferSameArchitecture:
                  type: boolean
                  description: "Whether members prefer, and physical backups require, nodes with the members' processor architecture. MySQL cannot clone between architectures. Default: true."
                priorityClassName:
                  type: string
                  description: "PriorityClass of the Pods. Default: none."
                  minLength: 1
                  maxLength: 253
                terminationGracePeriodSeconds:
                  type: integer
                  description: "Seconds that a terminating Pod gets for a switchover and a clean shutdown. Default: 3600, or 120 with sidecars."
                  format: int64
                  minimum: 10
                  maximum: 86400
                ipAllowlist:
                  type: array
                  description: "Addresses or CIDR blocks that may connect from outside; for Pods, use allowedClients. Pods labelled mysql.oracle.com/client-of: NAME are also allowed. Works only if the network plugin enforces NetworkPolicies. Default: all."
                  maxItems: 64
                  items:
                    type: string
                    x-kubernetes-validations:
                      - rule: isIP(self) || isCIDR(self)
                        message: this is not a valid IP address or CIDR block; write it as 10.1.2.3, 10.1.0.0/16 or 2001:db8::/32
                    maxLength: 49
                    pattern: ^([0-9.]{7,15}|[0-9a-fA-F:.]{2,45})(\/[0-9]{1,3})?$
                allowedClients:
                  type: array
                  description: "Pods that may connect, besides ipAllowlist; include your monitoring. Default: all, unless ipAllowlist is set."
                  maxItems: 64
                  items:
                    type: object
                    description: Pods that match both selectors.
                    x-kubernetes-validations:
                      - rule: has(self.namespaceSelector) || has(self.podSelector)
                        message: the entry selects nothing; set namespaceSelector, podSelector or both
                    properties:
                      namespaceSelector:
                        type: object
                        description: "Default: the Cluster's namespace."
                        required:
                          - matchLabels
                        properties:
                          matchLabels:
                            type: object
                            description: Labels that must all match.
                            maxProperties: 16
                            additionalProperties:
                              type: string
                              maxLength: 63
                      podSelector:
                        type: object
                        description: "Default: all Pods."
                        required:
                          - matchLabels
                        properties:
                          matchLabels:
                            type: object
                            description: Labels that must all match.
                            maxProperties: 16
                            additionalProperties:
                              type: string
                              maxLength: 63
                services:
                  type: object
                  description: "The Services for clients. Default: ClusterIP Services."
                  default: {}
                  properties:
                    primary:
                      type: object
                      description: The Service NAME-primary, which routes to the primary.
                      default: {}
                      properties:
                        type:
                          type: string
                          description: "Type of the Service. Default: ClusterIP."
                          default: ClusterIP
                          enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                        annotations:
                          type: object
                          description: Annotations for the Service, for example to configure a cloud load balancer.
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
                        externalTrafficPolicy:
                          type: string
                          description: "For NodePort and LoadBalancer. \"Local\" preserves the client's address for ipAllowlist, but only the selected Pods' nodes answer. Default: Cluster."
                          enum:
                            - Cluster
                            - Local
                    replicas:
                      type: object
                      description: The Service NAME-replicas, which routes to the ONLINE secondaries.
                      default: {}
                      properties:
                        type:
                          type: string
                          description: "Type of the Service. Default: ClusterIP."
                          default: ClusterIP
                          enum:
                            - ClusterIP
                            - NodePort
                            - LoadBalancer
                        annotations:
                          type: object
                          description: Annotations for the Service, for example to configure a cloud load balancer.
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
                        externalTrafficPolicy:
                          type: string
                          description: "For NodePort and LoadBalancer. \"Local\" preserves the client's address for ipAllowlist, but only the selected Pods' nodes answer. Default: Cluster."
                          enum:
                            - Cluster
                            - Local
                        trafficDistribution:
                          type: string
                          description: "Sends a client to a member in its zone or on its node, if the Service has one there. Before Kubernetes 1.34, use PreferClose for zones. Default: any member."
                          enum:
                            - PreferSameZone
                            - PreferSameNode
                            - PreferClose
                    readable:
                      type: object
                      description: The Service NAME-readable.
                      properties:
                        trafficDistribution:
                          type: string
                          description: "Sends a client to a member in its zone or on its node, if the Service has one there. Before Kubernetes 1.34, use PreferClose for zones. Default: any member."
                          enum:
                            - PreferSameZone
                            - PreferSameNode
                            - PreferClose
                      nullable: true
                recovery:
                  type: object
                  description: How to handle failures that may lose data.
                  default: {}
                  properties:
                    completeOutage:
                      type: string
                      description: '"Automatic" reboots the group once all members are up, and needs an approved plan only if a transaction could be lost. "Manual" always needs one. Default: Automatic.'
                      default: Automatic
                      enum:
                        - Automatic
                        - Manual
                    diverged:
                      type: string
                      description: "How to handle a member with errant transactions. \"Report\" fences the member until an administrator decides. \"Reclone\" saves those transactions on the member's volume, then clones the member from the group. Default: Report."
                      default: Report
                      enum:
                        - Report
                        - Reclone
                    applierError:
                      type: string
                      description: 'How to handle a member that cannot apply a transaction. "Report" offers a plan. "Reclone" saves its logs and clones it, one member at a time, although its rows may be the right ones. Default: Report.'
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
                      description: "Seconds before an unreachable member is expelled. Writes are blocked until then. Any value above 0 makes failover take 20 s or more, because MySQL checks suspected members only every 15 s. Raise it only if networks or disks often stall; expelled members rejoin automatically. Default: 0."
                      default: 0
                      format: int64
                      minimum: 0
                      maximum: 3600
                    unreachableMajorityTimeoutSeconds:
                      type: integer
                      description: "Seconds after which a member cut off from the majority fails its pending writes and becomes read-only. Higher values tolerate longer partitions, but clients hang meanwhile. Default: 10."
                      default: 10
                      format: int64
                      minimum: 1
                      maximum: 3600
                    consistency:
                      type: string
                      description: "Sets group_replication_consistency. With AFTER or BEFORE_AND_AFTER, every write waits for all members, so an unreachable member blocks writes until it is expelled. Default: BEFORE_ON_PRIMARY_FAILOVER (a new primary first applies its backlog)."
                      default: BEFORE_ON_PRIMARY_FAILOVER
                      enum:
                        - EVENTUAL
                        - BEFORE_ON_PRIMARY_FAILOVER
                        - BEFORE
                        - AFTER
                        - BEFORE_AND_AFTER
                    autoRejoinTries:
                      type: integer
                      description: "Number of MySQL's own auto-rejoin attempts, five minutes apart. With 0, the agent rejoins an expelled member immediately. With a higher value, each of MySQL's attempts can delay the agent's rejoin by a minute. Default: 0."
                      default: 0
                      format: int64
                      minimum: 0
                      maximum: 2016
                    transactionSizeLimit:
                      type: integer
                      description: "Largest transaction in bytes (group_replication_transaction_size_limit); larger ones fail with error 3100. At least 1000000, or 0 for no limit. Needs no restart. Members hold several copies of a transaction in memory, so raise the memory limit too. A limit below the default can enlarge the automatic buffer pool. Default: MySQL's 150000000, or less for a small server with preemptiveGarbageCollection."
                      x-kubernetes-validations:
                        - rule: self == 0 || self >= 1000000
                          message: the limit is in bytes, and a limit below 1000000 would make ordinary writes fail; write 150000000 for 150 MB, or 0 for no limit
                      format: int64
                      minimum: 0
                      maximum: 2147483647
                    messageCacheSize:
                      type: integer
                      description: "Size in bytes of the message cache from which a briefly unreachable member catches up (group_replication_message_cache_size). Needs no restart. Default: 128 MiB to 1 GiB, depending on the server container's memory."
                      format: int64
                      minimum: 134217728
                      maximum: 9007199254740991
                    flowControl:
                      type: object
                      description: "Throttling of writes. Default: only while a member is behind."
                      properties:
                        maxQuota:
                          type: integer
                          description: "Write transactions a second that a primary commits at most (group_replication_flow_control_max_quota); further commits wait. Needs no restart. Default: 0, no limit."
                          format: int64
                          minimum: 0
                          maximum: 2147483647
                        limitForCatchUp:
                          type: boolean
                          description: "Lowers the write rate step by step, at most to a tenth, while a member cannot catch up to join or to take over in a rolling restart. With false, that may wait for as long as the load lasts. Default: true."
                      nullable: true
                    preemptiveGarbageCollection:
                      type: boolean
                      description: "Bounds the memory that certification data takes in a bulk load. A change takes effect when all members are stopped and started. Default: true for a new single-primary group from MySQL 8.4, unless consistency is EVENTUAL; otherwise no change."
                replicationLag:
                  type: object
                  description: How to handle a member that lags behind its group. Needs no restart.
                  properties:
                    maxSeconds:
                      type: integer
                      description: "A member that is further behind its group leaves the read Services and disconnects applications. NAME-readable falls back to the primary. Default: 60."
                      format: int64
                      minimum: 5
                      maximum: 86400
                    closeBlockingClientsAfterSeconds:
                      type: integer
                      description: "Closes client connections whose locks have kept a member from applying transactions for this long. The operator's own dumps and clones may finish. Default: just under maxSeconds."
                      format: int64
                      minimum: 0
                      maximum: 86400
                  nullable: true
                deletionPolicy:
                  type: string
                  description: "What happens to the data volumes when the Cluster is deleted. A new Cluster of the same name reuses the retained volumes. Default: Retain."
                  default: Retain
                  enum:
                    - Retain
                    - Delete
                paused:
                  type: boolean
                  description: "Pauses reconciliation; status updates and archiving continue. Default: false."
                  default: false
                stopped:
                  type: boolean
                  description: "Stops all members, and keeps volumes, Services and Secrets. Default: false."
                  default: false
                initFrom:
                  type: object
                  description: "The data that a new Cluster starts from. The Cluster uses its own system passwords and settings, not those in that data. This field can be changed until the data is restored. It can be removed at any time. A Cluster recreated with the same initFrom reuses its retained volumes. Default: no data."
                  x-kubernetes-validations:
                    - rule: "[has(self.backup), has(self.location), has(self.cluster), has(self.clone), has(self.source)].filter(x, x).size() == 1"
                      message: exactly one data source is required; set one of backup, location, cluster, clone and source
                  properties:
                    backup:
                      type: object
                      description: The Backup to restore. The Cluster waits until this Backup is complete.
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    location:
                      type: object
                      description: Selects a backup by its storage path, so that no Backup object is needed.
                      required:
                        - storageProvider
                        - path
                      properties:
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
                        path:
                          type: string
                          description: The Backup's status.outcome.location or, with until, the Cluster's folder, which precedes /backups.
                          maxLength: 512
                          pattern: ^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$
                        encryptionKeySecret:
                          type: object
                          description: 'Secret whose entry "key" decrypts the backup. Default: not encrypted.'
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the Cluster's namespace.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    cluster:
                      type: object
                      description: "With until: a Cluster in this namespace, from whose archive a backup is chosen."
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
                    clone:
                      type: object
                      description: A running Cluster to copy, in this namespace and of the same MySQL series.
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    source:
                      type: object
                      description: Checks and copies spec.replica.source.
                      properties:
                        method:
                          type: string
                          description: "Auto clones if the source allows it, but prefers a dump with verifyIdentity. Default: Auto."
                          default: Auto
                          enum:
                            - Auto
                            - Clone
                            - Dump
                        host:
                          type: string
                          description: "A replica of the source to copy instead. Default: the source."
                          maxLength: 253
                          pattern: ^([A-Za-z0-9][-_.A-Za-z0-9]*|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$
                        port:
                          type: integer
                          description: "That replica's port. Default: the source's port."
                          format: int64
                          minimum: 1
                          maximum: 65535
                        allowInexact:
                          type: boolean
                          description: "Lets a dump change values. Default: false."
                      nullable: true
                  nullable: true
                archive:
                  type: object
                  description: "Archives binary logs for point-in-time recovery. Backups must use the same storageProvider. A change causes a rolling restart. Default: none."
                  required:
                    - storageProvider
                  properties:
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
                      description: 'Secret whose entry "key" (at least 32 characters) encrypts the logs. Default: not encrypted.'
                      required:
                        - name
                      properties:
                        name:
                          type: string
                          description: Name of the object, in the Cluster's namespace.
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    intervalSeconds:
                      type: integer
                      description: "Seconds between uploads of binary logs. Writes since the last upload cannot be restored. Default: 10."
                      default: 10
                      format: int64
                      minimum: 1
                      maximum: 3600
                metrics:
                  type: object
                  description: "Adds a MySQL metrics exporter to each Pod. Default: agent metrics only."
                  required:
                    - exporterImage
                  properties:
                    exporterImage:
                      type: string
                      description: Image of Prometheus' mysqld_exporter, or any exporter that reads ~/.my.cnf and serves /metrics on port 9104. A change causes a rolling restart.
                      minLength: 1
                      maxLength: 512
                    resources:
                      type: object
                      description: "Resources of the exporter. A change causes a rolling restart. Default: requests of 10m CPU and 32Mi memory."
                      x-kubernetes-validations:
                        - rule: "!has(self.requests) || !has(self.limits) || ['cpu', 'memory', 'ephemeral-storage'].all(k, !(k in self.requests) || !(k in self.limits) || quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)"
                          message: a resource request is larger than its limit; lower the request or raise the limit
                          fieldPath: .requests
                      properties:
                        requests:
                          type: object
                          description: Resource requests, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                        limits:
                          type: object
                          description: Resource limits, as in a container.
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                            minimum: 0
                            maximum: 9007199254740991
                            anyOf:
                              - type: integer
                              - type: string
                          nullable: true
                      nullable: true
                    serviceMonitor:
                      type: boolean
                      description: "Creates a ServiceMonitor for Prometheus Operator. Default: false."
                      default: false
                logs:
                  type: object
                  description: Additional logs.
                  properties:
                    slowQueries:
                      type: object
                      description: "Writes slow statements, including their data, to the agent's log. Default: off."
                      properties:
                        thresholdSeconds:
                          type: number
                          description: "Statements that run longer are logged. Default: 1."
                          default: 1
                          minimum: 0
                          maximum: 86400
                      nullable: true
                  nullable: true
                volumeAutoExpansion:
                  type: object
                  description: "Expands the data volumes before they fill up, without changing the spec. Default: off."
                  required:
                    - maxSize
                  properties:
                    maxSize:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$
                      description: The largest size to expand a data volume to.
                      minimum: 0
                      maximum: 9007199254740991
                      anyOf:
                        - type: integer
                        - type: string
                generateCertificates:
                  type: boolean
                  description: "Without sslSecret: true gives the Cluster its own CA, and false self-signed certificates. Default: true for a new Cluster; otherwise no change."
                certificateNames:
                  type: array
                  description: "Further DNS names and IP addresses for generated certificates. Default: none."
                  maxItems: 32
                  items:
                    type: string
                    x-kubernetes-validations:
                      - rule: isIP(self) || self.matches('^([*][.])?([A-Za-z0-9][-A-Za-z0-9]*[.])*[A-Za-z][-A-Za-z0-9]*$')
                        message: this is neither a DNS name nor an IP address; write it as db.example.com or 203.0.113.7, without a port
                    maxLength: 253
                sidecars:
                  type: array
                  description: "Containers added to each member's Pod, but not to Jobs. Default: none."
                  maxItems: 32
                  items:
                    type: object
                    description: A container, as in a Pod.
                    required:
                      - name
                      - image
                    properties:
                      name:
                        type: string
                        description: Name of the container.
                        x-kubernetes-validations:
                          - rule: "!self.matches('^(mysql|agent|config|initialize|exporter)$')"
                            message: the operator uses this name; choose another name
                        minLength: 1
                        maxLength: 63
                      image:
                        type: string
                        description: Image of the container.
                        minLength: 1
                        maxLength: 512
                      ports:
                        type: array
                        description: Ports of the container.
                        maxItems: 16
                        items:
                          type: object
                          description: A port, as in a container.
                          required:
                            - containerPort
                          properties:
                            containerPort:
                              type: integer
                              description: Number of the port.
                              x-kubernetes-validations:
                                - rule: "!(self in [3306, 9104, 10512])"
                                  message: the operator uses this port; choose another port
                              format: int64
                              minimum: 1
                              maximum: 65535
                          x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                volumes:
                  type: array
                  description: "Volumes for sidecars and server.volumeMounts. Default: none."
                  maxItems: 32
                  items:
                    type: object
                    description: A volume, as in a Pod.
                    required:
                      - name
                    properties:
                      name:
                        type: string
                        description: Name of the volume.
                        x-kubernetes-validations:
                          - rule: "!self.matches('^(run|tmp|config|user-config|root-password|agent-password|ssl|api-token|agent-files|mysql-slow-log|exporter-login|operator-.*)$')"
                            message: the operator uses this name; choose another name
                        minLength: 1
                        maxLength: 63
                    x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                server:
                  type: object
                  description: "env and volumeMounts for every container that runs mysqld, also in Jobs. Default: none."
                  properties:
                    env:
                      type: array
                      description: Environment variables, as in a container.
                      maxItems: 32
                      items:
                        type: object
                        description: A variable, as in a container.
                        required:
                          - name
                        properties:
                          name:
                            type: string
                            description: Name of the variable.
                            minLength: 1
                            maxLength: 253
                        x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                    volumeMounts:
                      type: array
                      description: Mounts, as in a container.
                      maxItems: 32
                      items:
                        type: object
                        description: A mount, as in a container.
                        required:
                          - name
                          - mountPath
                        properties:
                          name:
                            type: string
                            description: Name of a volume.
                            minLength: 1
                            maxLength: 63
                          mountPath:
                            type: string
                            description: Absolute path.
                            x-kubernetes-validations:
                              - rule: "!self.matches('^(/*|/(tmp|etc|etc/ssl|var|var/lib|var/run|run)/*|/(var/lib/mysql|etc/ssl/mysql|etc/mysql-operator|(var/)?run/mysql-(operator|slow-log))(/.*)?)$')"
                                message: the operator uses this path; choose another path
                            minLength: 1
                            maxLength: 512
                        x-kubernetes-preserve-unknown-fields: true
                  nullable: true
                serviceAccountMetadata:
                  type: object
                  description: "annotations for the ServiceAccount of the members and Jobs. Default: none."
                  properties:
                    annotations:
                      type: object
                      description: Annotations, such as a cloud identity.
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 4096
                      nullable: true
                  nullable: true
                replica:
                  type: object
                  description: "Replication from a source outside the Cluster. Default: none."
                  required:
                    - enabled
                    - source
                  properties:
                    enabled:
                      type: boolean
                      description: "true: the Cluster is a read-only standby. false: it takes writes once the cut-over is safe."
                    source:
                      type: object
                      description: The server to follow.
                      x-kubernetes-validations:
                        - rule: "!self.verifyIdentity || has(self.caBundle)"
                          message: the source's identity cannot be verified without its CA; set caBundle
                          fieldPath: .verifyIdentity
                      required:
                        - host
                        - credentialsSecret
                      properties:
                        host:
                          type: string
                          description: Host name or IP address of the source's primary.
                          maxLength: 253
                          pattern: ^([A-Za-z0-9][-_.A-Za-z0-9]*|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$
                        port:
                          type: integer
                          description: "Default: 3306."
                          default: 3306
                          format: int64
                          minimum: 1
                          maximum: 65535
                        credentialsSecret:
                          type: object
                          description: Secret with "username" and "password" (at most 32 bytes). A peer needs only "password".
                          required:
                            - name
                          properties:
                            name:
                              type: string
                              description: Name of the object, in the Cluster's namespace.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        caBundle:
                          type: string
                          description: The source's CA certificates, as PEM of at most 64 KiB. For Amazon RDS, use the bundle of its region. Without it or insecureSkipTLSVerify, a new source is sent no password.
                          maxLength: 65536
                          pattern: -----BEGIN CERTIFICATE-----
                        insecureSkipTLSVerify:
                          type: boolean
                          description: "Without caBundle, sends the password to any server at this address. Default: false."
                        verifyIdentity:
                          type: boolean
                          description: "Requires the source's certificate to name the host. Default: false."
                          default: false
                    peer:
                      type: boolean
                      description: "The source is a Cluster that names this one as its source. Default: false."
                      default: false
                    delaySeconds:
                      type: integer
                      description: "Applies each transaction this long after the source. Default: 0."
                      default: 0
                      format: int64
                      minimum: 0
                      maximum: 2592000
                maintenanceWindow:
                  type: object
                  description: "When a rolling restart, a MySQL upgrade or an agent upgrade may begin. Healing, live changes and requested restarts never wait. Default: at any time."
                  required:
                    - start
                    - duration
                  properties:
                    days:
                      type: array
                      description: "The weekdays on which the window opens. Default: every day."
                      minItems: 1
                      maxItems: 7
                      items:
                        type: string
                        enum:
                          - Sunday
                          - Monday
                          - Tuesday
                          - Wednesday
                          - Thursday
                          - Friday
                          - Saturday
                    start:
                      type: string
                      description: The local time at which the window opens, such as "02:00".
                      maxLength: 5
                      pattern: ^([01]?\d|2[0-3]):[0-5]\d$
                    duration:
                      type: string
                      description: "For how long work may begin: 10m or more, such as 1h30m. It may cross midnight."
                      maxLength: 7
                      pattern: ^([1-9]\d?h([0-5]?\dm)?|[1-9]\d{1,2}m)$
                    timeZone:
                      type: string
                      description: "An IANA time zone, such as Europe/Berlin. Default: UTC."
                      minLength: 1
                      maxLength: 64
                verifySchedule:
                  type: string
                  description: "When to compare the members' data: a cron expression in UTC, such as \"0 3 * * 0\", or \"@every 24h\". \"never\" turns all automatic comparisons off. A comparison reads every row. Default: weekly with several members, starting in the maintenance window."
                  x-kubernetes-validations:
                    - rule: (oldSelf.hasValue() && oldSelf.value() == self) || self.matches(r'(?i)^\s*((?-i:never)|@(every\s+\S+|(hour|dai|week|month|year|annual)ly|midnight)|(\S+\s+){4}\S+)?\s*$')
                      message: is not a schedule; give five cron fields, such as "0 3 * * *", or "@daily", "@every 24h" or "never"
                      optionalOldSelf: true
              default: {}
            status:
              type: object
              description: Observed state. Read-only.
              properties:
                observedGeneration:
                  type: integer
                  description: The last reconciled metadata.generation; -1 before the first reconcile.
                  format: int64
                members:
                  type: integer
                  description: Desired number of members.
                  format: int64
                onlineMembers:
                  type: integer
                  description: Members that are ONLINE in the partition with quorum.
                  format: int64
                membersSummary:
                  type: string
                  description: ONLINE and desired members, such as "2/3".
                primary:
                  type: string
                  description: The primary Pod; several are separated by commas.
                version:
                  type: string
                  description: The running MySQL version, or "mixed".
                image:
                  type: string
                  description: The desired server image.
                caReplacement:
                  type: object
                  description: Present while the CA is being replaced.
                  required:
                    - phase
                    - message
                  properties:
                    phase:
                      type: string
                      description: The step that is complete, or Waiting.
                      enum:
                        - Waiting
                        - Prepared
                        - Switched
                    message:
                      type: string
                      description: What to wait for, or to do next.
                caSecret:
                  type: string
                  description: The Secret with the generated certificate authority.
                nativeForeignKeys:
                  type: boolean
                  description: Whether innodb_native_foreign_keys is ON by default on MySQL 9.7. A value in spec.mysqld or spec.config takes precedence.
                requiresTls:
                  type: boolean
                  description: Whether require_secure_transport is ON by default. False for data from before 0.7.0.
                unverifiedSource:
                  type: string
                  description: The address of a source from before 0.7.0, which needs no caBundle; empty if there was none.
                holdsEvents:
                  type: boolean
                  description: True if event_scheduler is OFF by default, because the Cluster began as a copy.
                volumeSize:
                  type: string
                  description: Size of the data volumes, if they have outgrown the spec.
                volumeClass:
                  type: string
                  description: StorageClass of the data volumes, until their move begins.
                lastValidSpec:
                  type: string
                  description: The last valid spec, as JSON. Failover and recovery use it while the spec is invalid.
                labelSelector:
                  type: string
                  description: Label selector of the members' Pods, for the scale subresource.
                disabledFeatures:
                  type: array
                  description: The features that the operator runs without.
                  maxItems: 32
                  items:
                    type: string
                backupsTurnedOffAt:
                  type: string
                  description: When the feature backups was turned off, if the Cluster existed before that.
                  format: date-time
                bootstrap:
                  type: object
                  description: Record of the group's creation, written once by the first member's agent.
                  properties:
                    instance:
                      type: string
                      description: Pod that created the group, or is about to.
                    serverUuid:
                      type: string
                      description: server_uuid of the instance that created the group.
                    intentAt:
                      type: string
                      description: When the first member announced that it would create the group.
                      format: date-time
                    groupName:
                      type: string
                      description: Name (UUID) of the group.
                    at:
                      type: string
                      description: When the group was created. While this is set, no agent creates a group.
                      format: date-time
                    restore:
                      type: object
                      description: The Restore or reclone that supplied this group's data. Once this field is set, a member that starts does not use its old data.
                      required:
                        - uid
                        - previousData
                      properties:
                        uid:
                          type: string
                          description: metadata.uid of the Restore, or the hash of a plan RecloneStandby.
                        isStandby:
                          type: boolean
                          description: The data is a standby's new copy of its source.
                        previousData:
                          type: string
                          description: What happens to the members' previous data.
                          enum:
                            - Keep
                            - Delete
                        endedGroup:
                          type: string
                          description: Name (UUID) of the replication group that ran before the Restore.
                recovery:
                  type: object
                  description: The most recently started recovery plan, written by the agent that executes it.
                  required:
                    - plan
                    - instance
                    - at
                  properties:
                    plan:
                      type: string
                      description: Hash of the recovery plan.
                    action:
                      type: string
                      description: The plan's action. Older agents do not record it.
                    instance:
                      type: string
                      description: The Pod whose agent executes the plan.
                    at:
                      type: string
                      description: When the agent started to execute the plan.
                      format: date-time
                    completedAt:
                      type: string
                      description: When the agent finished the plan. A plan runs only once.
                      format: date-time
                    restarts:
                      type: array
                      description: Past reboots of the group, oldest first. They are used to detect returning members that hold discarded transactions.
                      maxItems: 32
                      items:
                        type: object
                        description: One reboot of the group under an approved recovery plan.
                        required:
                          - at
                          - serverUuid
                          - gtids
                          - without
                        properties:
                          at:
                            type: string
                            description: When the reboot of the group started.
                            format: date-time
                          serverUuid:
                            type: string
                            description: server_uuid of the seed, the member that the group was rebooted from.
                          gtids:
                            type: string
                            description: GTID set of the member that the group was rebooted from.
                          without:
                            type: array
                            description: server_uuids of the members left out of the reboot, and Pod names of those that did not answer. Transactions that only they had are lost to the group.
                            maxItems: 32
                            items:
                              type: string
                refusedReports:
                  type: object
                  description: The reports of agents that cannot update their Pods.
                  additionalProperties:
                    type: string
                reclone:
                  type: object
                  description: The last approved plan RecloneStandby. A plan runs only once.
                  required:
                    - plan
                    - generation
                    - state
                  properties:
                    plan:
                      type: string
                      description: Hash of the plan.
                    generation:
                      type: integer
                      description: metadata.generation at the approval.
                      format: int64
                    errant:
                      type: string
                      description: The GTIDs that the plan discards, if the agent reported them.
                    state:
                      type: string
                      description: The members are stopped while Running, and keep their data after Failed.
                      enum:
                        - Running
                        - Copied
                        - Failed
                    message:
                      type: string
                      description: Why it failed.
                recoveryWindow:
                  type: object
                  description: The time range available for point-in-time recovery.
                  required:
                    - epoch
                    - latest
                  properties:
                    epoch:
                      type: string
                      description: ID of the transaction history that the recovery window belongs to. A Restore or an approved recovery plan starts a new history.
                    earliest:
                      type: string
                      description: "The earliest restorable time: the time of the oldest backup after which the binary log archive has no gap. Absent if there is no such backup."
                      format: date-time
                    gap:
                      type: object
                      description: The newest loss of stored objects or of a key, or the gap that leaves no usable backup.
                      required:
                        - at
                        - cause
                      properties:
                        at:
                          type: string
                          description: When the gap was recorded.
                          format: date-time
                        cause:
                          type: string
                          description: What a replay cannot get past.
                    damagedBackups:
                      type: array
                      description: The folders of the newest backups that lack objects, logs or a key.
                      items:
                        type: string
                    latest:
                      type: string
                      description: The time up to which binary logs are archived. Updated about once a minute.
                      format: date-time
                initialCopy:
                  type: object
                  description: The first copy's method, copiedBytes, totalBytes, obstacles and warnings.
                  x-kubernetes-preserve-unknown-fields: true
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
                replica:
                  type: object
                  description: Replication from spec.replica.source.
                  required:
                    - role
                    - enabled
                    - source
                    - state
                    - message
                  properties:
                    role:
                      type: string
                      description: Whether applications can write.
                      enum:
                        - Active
                        - Standby
                    enabled:
                      type: boolean
                      description: The spec.replica.enabled that the agent has seen.
                    source:
                      type: string
                      description: The source's host and port; empty without spec.replica.
                    state:
                      type: string
                      description: While Unknown, the role is the last one reported.
                      enum:
                        - Following
                        - Connecting
                        - Active
                        - ReplicaLagging
                        - SourceUnreachable
                        - SourceLogsPurged
                        - ReplicationStopped
                        - ReplicaDiverged
                        - SourceStillWritten
                        - Unknown
                    message:
                      type: string
                      description: Details, with any remedy.
                    lagSeconds:
                      type: integer
                      description: How far the standby is behind; absent if unknown.
                      format: int64
                    errant:
                      type: string
                      description: The GTIDs in which a diverged standby differs from its source.
                    needsCopy:
                      type: boolean
                      description: True if a transaction fails in a way that no retry cures.
                    cutover:
                      type: string
                      description: Why a requested cut-over waits.
                verification:
                  type: object
                  description: The progress or result of the last comparison of the data.
                  x-kubernetes-preserve-unknown-fields: true
                plans:
                  type: array
                  description: Recovery plans awaiting approval, one per failure.
                  maxItems: 32
                  items:
                    type: object
                    description: A recovery plan. To approve it, set the annotation mysql.oracle.com/approve-plan to its hash.
                    required:
                      - hash
                      - action
                      - seed
                      - members
                    properties:
                      hash:
                        type: string
                        description: The plan's ID, which is needed to approve it.
                      action:
                        type: string
                        description: "The proposed action: RestartGroup, reboot the group from the data of one member (the seed); Reclone, save the member's errant transactions on its volume, then clone it from the group; Promote, let a standby take writes without proof that its source has stopped; RecloneStandby, stop a standby, and replace its data with a new copy of its source; RebuildMetadata, replace the running group's damaged metadata; RestartMembers, restart each mysqld that refuses its agent, which restores the agents' account."
                        enum:
                          - RestartGroup
                          - Reclone
                          - Promote
                          - RecloneStandby
                          - RebuildMetadata
                          - RestartMembers
                      seed:
                        type: string
                        description: The Pod whose data is kept; empty if the running group's data is kept.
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
                              description: "Effect on the member: Seed, the group restarts from its data; received transactions that it cannot apply are left out and saved on its volume; Rejoin, it rejoins, because the seed has all of its transactions; Diverges, it has transactions that the group will lack, so it stays out and keeps its data; Reclone, it is cloned after its errant transactions are saved on its volume; Differs, its rows differ or its applier has failed, and it is cloned after its logs are saved on its volume; Absent, it is unreachable and may hold the only copy of acknowledged transactions."
                              enum:
                                - Seed
                                - Rejoin
                                - Diverges
                                - Reclone
                                - Differs
                                - Absent
                            gtids:
                              type: string
                              description: The member's GTID set; absent if it is unreachable.
                            beyond:
                              type: string
                              description: The member's transactions that the group would lack after the plan.
                            stopped:
                              type: boolean
                              description: 'For an unreachable member (fate "Absent"): whether its mysqld is known to have stopped. The plan waits until this is true.'
                      cost:
                        type: string
                        description: What is discarded, and what is kept.
                      promotion:
                        type: object
                        description: Details of the action Promote.
                        required:
                          - cost
                        properties:
                          cost:
                            type: string
                            description: What the promotion may lose.
                          lastTransaction:
                            type: string
                            description: GTID of the source's last applied transaction.
                          lastTransactionTime:
                            type: string
                            description: When the source committed it.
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
                      node:
                        type: string
                        description: The node on which its Pod was last scheduled.
                      version:
                        type: string
                        description: Version that the server reports, with its update number unless that is 0.
                      since:
                        type: string
                        description: When the instance was first seen in its current state.
                        format: date-time
                      message:
                        type: string
                        description: What the instance is doing, or why it is blocked.
                      waiting:
                        type: string
                        description: Why the instance is blocked; absent if it is not.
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
                          - MetadataDamaged
                          - Replaced
                          - SplitBrain
                          - DiskFull
                          - DiskStalled
                          - ApiUnavailable
                          - ActionFailed
                          - IncompatibleServer
                      stopped:
                        type: string
                        description: Evidence that this unreachable mysqld has stopped, which a recovery plan needs.
                      restarts:
                        type: integer
                        description: Restarts of mysqld within the Pod.
                        format: int64
                      sizes:
                        type: object
                        description: The sized variables, as mysqld reports them.
                        additionalProperties:
                          type: string
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                warnings:
                  type: array
                  description: The Cluster's known problems, most serious first. Missing members are not listed.
                  items:
                    type: object
                    description: One problem.
                    required:
                      - reason
                      - message
                    properties:
                      reason:
                        type: string
                        description: Machine-readable cause; the conditions use the same reasons.
                      message:
                        type: string
                        description: The affected members, the cause and the remedy.
                      members:
                        type: array
                        description: The Pods that lag, are damaged, have a hung agent, or differ from the primary.
                        items:
                          type: string
                      since:
                        type: string
                        description: When the problem began.
                        format: date-time
                stopped:
                  type: string
                  description: When the last member stopped because of spec.stopped. Cleared once all members are ONLINE again.
                  format: date-time
                trial:
                  type: object
                  description: The preflight check of the change in progress.
                  required:
                    - of
                    - state
                  properties:
                    of:
                      type: string
                      description: "Hash of the configuration under test: Pod spec, operator settings and my.cnf."
                    state:
                      type: string
                      description: State of the check. The rolling restart starts once it is "Passed".
                      enum:
                        - Running
                        - Passed
                        - Failed
                    message:
                      type: string
                      description: Why the preflight check has not passed.
                maintenance:
                  type: object
                  description: Set while work waits for spec.maintenanceWindow, or has begun in it.
                  properties:
                    waiting:
                      type: array
                      description: The work that waits for the window.
                      items:
                        type: string
                    until:
                      type: string
                      description: When the window opens for that work.
                    begunFor:
                      type: string
                      description: The spec.version of a rollout that has begun, and so continues after the window.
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
                        description: When the change was observed.
                        format: date-time
                      name:
                        type: string
                        description: Name of the Pod.
                      from:
                        type: string
                        description: Previous state and role; absent for a new instance.
                      to:
                        type: string
                        description: New state and role.
                      message:
                        type: string
                        description: The instance's status message at the time of the change.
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
                        description: One of Ready, Available, Progressing, Degraded, Upgradeable, Applied, Archiving, Replicating, Warning, Reconciling, Stalled.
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
              default:
                observedGeneration: -1
