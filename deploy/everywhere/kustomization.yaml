# The operator's permissions in all namespaces. They have their own folder because kustomize does
# not allow an overlay inside its base.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rbac.yaml
