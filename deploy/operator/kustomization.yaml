# Everything but the operator's rights, which are in ../everywhere or, for chosen namespaces, in ../namespaced.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mysql-operator
resources:
  - namespace.yaml
  - ../crds
  - service-account.yaml
  - rbac-users.yaml
  - agents.yaml
  - guard.yaml
  - deployment.yaml
# The image of operator and agents, in this one place.
images:
  - name: mysql-operator
    newName: mysql-operator
    newTag: 0.1.0
