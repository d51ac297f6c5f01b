# Moves the operator to the namespace mysql-cluster-operator, and renames or omits each object whose name
# Oracle's operator also uses.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { name: mysqlbackups.mysql.oracle.com|mysql-operator-guard }
    patch: |
      { $patch: delete, apiVersion: v1, kind: Any, metadata: { name: any } }
  # The field `namespace` would also move the Roles of the watched namespaces.
  - target: { namespace: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/namespace, value: mysql-cluster-operator }
  - target: { kind: Namespace|ClusterRole, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator }
  # The bindings have their own names, so that they cannot take the permissions away from an
  # installation in the namespace mysql-operator.
  - target: { kind: ClusterRoleBinding|RoleBinding, name: mysql-operator.* }
    patch: |
      - { op: replace, path: /subjects/0/namespace, value: mysql-cluster-operator }
  - target: { kind: ClusterRoleBinding|RoleBinding, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator }
  - target: { kind: ClusterRoleBinding, name: mysql-operator }
    patch: |
      - { op: replace, path: /roleRef/name, value: mysql-cluster-operator }
  - target: { kind: ClusterRoleBinding, name: mysql-operator-secrets }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator-secrets }
  - target: { kind: ClusterRoleBinding, name: mysql-operator-owners }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator-owners }
  - target: { kind: ClusterRoleBinding, name: mysql-operator-nodes }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator-nodes }
