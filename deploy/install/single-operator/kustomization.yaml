# A component, so that every variant of ../kustomization.yaml includes the policies.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policies.yaml
