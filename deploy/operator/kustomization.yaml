# Everything except the operator's permissions, which are in ../everywhere (all namespaces) or
# ../namespaced (selected namespaces).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mysql-operator
resources:
  - namespace.yaml
  - ../crds
  - service-account.yaml
  - rbac-users.yaml
  - agents.yaml
  - secrets.yaml
  - snapshots.yaml
  - guard.yaml
  - deployment.yaml
# Sets the image of both the operator and the agents, unless an overlay uses ../minimal.
images:
  - name: mysql-operator
    newName: mysql-operator
    newTag: 0.7.0
