# The entry point for new installations: kubectl apply -k deploy/install
# No object has a name that Oracle's operator uses, so the Backup CRD is installed separately. See
# ../docs/install.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# For a variant, replace this list with [../namespaced], [../openshift] or [../without-backups].
resources: [../operator, ../everywhere]
components:
  - ../minimal
  - single-operator
images:
  # The operator.
  - name: mysql-operator-minimal
    newName: mysql-operator-minimal
    newTag: 0.5.0
  # The agents and Jobs.
  - name: mysql-operator
    newName: mysql-operator
    newTag: 0.5.0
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
