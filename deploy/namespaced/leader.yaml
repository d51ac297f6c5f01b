# Permissions in the operator's namespace: the Lease for leader election, and reading its own Pod to
# find the image for the agents.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mysql-operator-leader
  namespace: mysql-operator
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mysql-operator-leader
  namespace: mysql-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mysql-operator-leader
subjects:
  - kind: ServiceAccount
    name: mysql-operator
    namespace: mysql-operator
