# The operator beside Oracle's current one: without the Backup CRD, whose name Oracle's operator also
# uses, and without any permission on it. New installations use this folder through ../install.
# `kubectl apply -k deploy/without-backups` upgrades one made that way.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mysql-cluster-operator
resources:
  - ../operator
  - ../everywhere
patches:
  - target: { name: mysqlbackups.mysql.oracle.com|mysql-operator-guard }
    patch: |
      { $patch: delete, apiVersion: v1, kind: Any, metadata: { name: any } }
  - target: { kind: ClusterRole, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator }
  - target: { kind: ClusterRoleBinding, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator }
      - { op: replace, path: /roleRef/name, value: mysql-cluster-operator }
  # RBAC ignores API versions, so a permission on mysqlbackups would apply to Oracle's objects.
  - target: { kind: ClusterRole, name: mysql-operator }
    patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: any }
      rules: # generated from scripts/permissions.ts
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters]
          verbs: [get, list, watch, patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/status]
          verbs: [patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/finalizers]
          verbs: [update]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlbackupschedules]
          verbs: [list, watch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlrestores]
          verbs: [get, list, watch, patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlbackupschedules/status, mysqlrestores/status]
          verbs: [patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlbackupschedules/finalizers, mysqlrestores/finalizers]
          verbs: [update]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqldatabases]
          verbs: [list, watch, patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlusers]
          verbs: [get, list, watch, patch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqldatabases/status, mysqlusers/status]
          verbs: [patch]
        - apiGroups: [batch]
          resources: [jobs]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [apps]
          resources: [statefulsets]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [""]
          resources: [services, configmaps, serviceaccounts]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [policy]
          resources: [poddisruptionbudgets]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [networking.k8s.io]
          resources: [networkpolicies]
          verbs: [get, list, watch, create, patch, delete]
        - apiGroups: [monitoring.coreos.com]
          resources: [servicemonitors]
          verbs: [get, create, patch, delete]
        - apiGroups: [rbac.authorization.k8s.io]
          resources: [roles, rolebindings]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, list, watch, create, patch, update]
        - apiGroups: [""]
          resources: [pods]
          verbs: [get, list, watch, create, patch]
        - apiGroups: [""]
          resources: [pods/eviction]
          verbs: [create]
        - apiGroups: [""]
          resources: [pods/log]
          verbs: [get]
        - apiGroups: [""]
          resources: [pods/resize]
          verbs: [patch]
        - apiGroups: [""]
          resources: [persistentvolumeclaims]
          verbs: [get, create, patch]
        - apiGroups: [""]
          resources: [events]
          verbs: [list, create]
        - apiGroups: [""]
          resources: [nodes]
          verbs: [get]
        - apiGroups: [""]
          resources: [resourcequotas]
          verbs: [list]
        - apiGroups: [snapshot.storage.k8s.io]
          resources: [volumesnapshots]
          verbs: [get, create, patch, delete]
  - target: { kind: ClusterRole, name: mysql-operator-view }
    patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: any }
      rules: # generated from scripts/permissions.ts
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters, mysqlbackupschedules, mysqlrestores, mysqldatabases, mysqlusers]
          verbs: [get, list, watch]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/status, mysqlclusters/scale, mysqlbackupschedules/status, mysqlrestores/status, mysqldatabases/status, mysqlusers/status]
          verbs: [get]
  - target: { kind: ClusterRole, name: mysql-operator-edit }
    patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: { name: any }
      rules: # generated from scripts/permissions.ts
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters, mysqlbackupschedules, mysqlrestores, mysqldatabases, mysqlusers]
          verbs: [create, update, patch, delete]
        - apiGroups: [mysql.oracle.com]
          resources: [mysqlclusters/scale]
          verbs: [update, patch]
        - apiGroups: [snapshot.storage.k8s.io]
          resources: [volumesnapshots]
          verbs: [get]
