# With OwnerReferencesPermissionEnforcement, which OpenShift enables, changing an object's owner
# requires permission to delete the object. The operator sets owners on the volume claims of a
# deleted Cluster with deletionPolicy: Delete, and on its orphaned objects. It never deletes them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-owners
rules:
  - apiGroups: [""]
    resources: [persistentvolumeclaims, services, configmaps, serviceaccounts]
    verbs: [delete]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [delete]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [delete]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mysql-operator-owners
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mysql-operator-owners
subjects:
  - kind: ServiceAccount
    name: mysql-operator
    namespace: mysql-operator
