# The operator's permissions in all namespaces. ../docs/security.md explains each rule.
# They include those of the agents' Roles, because Kubernetes lets the operator grant only what it
# holds. No rule has a wildcard. The operator can delete only Backups, NetworkPolicies and
# ServiceMonitors, and can evict Pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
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
    resources: [nodes]
    verbs: [get]
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [list]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [get, create, patch, delete]
---
# A separate ClusterRole, so that access to Secrets can be bound in selected namespaces only. That does
# not protect the other Secrets from the holder of the role above, who can create a Pod that mounts them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-secrets
rules: # generated from scripts/permissions.ts
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mysql-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mysql-operator
subjects:
  - kind: ServiceAccount
    name: mysql-operator
    namespace: mysql-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mysql-operator-secrets
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mysql-operator-secrets
subjects:
  - kind: ServiceAccount
    name: mysql-operator
    namespace: mysql-operator
