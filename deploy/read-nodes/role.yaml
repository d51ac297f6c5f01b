# The one rule of ../everywhere/rbac.yaml that a Role cannot grant. ../docs/security.md explains it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-nodes
rules: # generated from scripts/permissions.ts
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mysql-operator-nodes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mysql-operator-nodes
subjects:
  - kind: ServiceAccount
    name: mysql-operator
    namespace: mysql-operator
