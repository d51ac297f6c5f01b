# An optional addition to ../namespaced, which lets the operator read Nodes. List it after that
# variant under `resources` in ../install/kustomization.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - role.yaml
