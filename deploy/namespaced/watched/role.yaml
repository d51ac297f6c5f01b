# The rules of ../../everywhere/rbac.yaml for one namespace. ../../docs/security.md explains each.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mysql-operator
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
    resources: [mysqlbackups]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlbackupschedules]
    verbs: [list, watch]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlrestores]
    verbs: [get, list, watch, patch]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlbackups/status, mysqlbackupschedules/status, mysqlrestores/status]
    verbs: [patch]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlbackups/finalizers, mysqlbackupschedules/finalizers, mysqlrestores/finalizers]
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
    resources: [secrets]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mysql-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mysql-operator
subjects:
  - kind: ServiceAccount
    name: mysql-operator
    namespace: mysql-operator
