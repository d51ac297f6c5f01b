# The Role and RoleBinding that the operator needs in each watched namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - role.yaml
