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
  # RBAC ignores API versions, so a permission on mysqlbackups would apply to Oracle's objects.
  - target: { kind: ClusterRole, name: mysql-operator }
    patch: |
      - { op: test, path: /rules/7/resources/0, value: mysqlbackups/finalizers }
      - { op: remove, path: /rules/7/resources/0 }
      - { op: test, path: /rules/6/resources/0, value: mysqlbackups/status }
      - { op: remove, path: /rules/6/resources/0 }
      - { op: test, path: /rules/3/resources, value: [mysqlbackups] }
      - { op: remove, path: /rules/3 }
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator }
  - target: { kind: ClusterRoleBinding, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-cluster-operator }
      - { op: replace, path: /roleRef/name, value: mysql-cluster-operator }
  - target: { kind: ClusterRole, name: mysql-operator-view|mysql-operator-edit }
    patch: |
      - { op: test, path: /rules/0/resources/1, value: mysqlbackups }
      - { op: remove, path: /rules/0/resources/1 }
  - target: { kind: ClusterRole, name: mysql-operator-view }
    patch: |
      - { op: test, path: /rules/1/resources/2, value: mysqlbackups/status }
      - { op: remove, path: /rules/1/resources/2 }
