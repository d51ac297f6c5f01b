# The operator's permissions in all namespaces. They have their own folder because kustomize does
# not allow an overlay inside its base.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rbac.yaml
patches:
  # Oracle's operator has a ClusterRole named mysql-operator. The binding is renamed too, because an
  # existing binding's roleRef cannot change. Overlays can still select both by the name in rbac.yaml.
  - target: { kind: ClusterRole, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-operator-everywhere }
  - target: { kind: ClusterRoleBinding, name: mysql-operator }
    patch: |
      - { op: replace, path: /metadata/name, value: mysql-operator-everywhere }
      - { op: replace, path: /roleRef/name, value: mysql-operator-everywhere }
