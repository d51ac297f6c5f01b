# The operator on OpenShift. New installations use this folder through ../install.
# `kubectl apply -k deploy/openshift` upgrades one made that way.
# Clusters need further settings there; see ../docs/install-variants.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../operator
  - ../everywhere
  - owners.yaml
patches:
  # OpenShift assigns each namespace a range of user IDs and rejects Pods outside it.
  - target: { kind: Deployment, name: mysql-operator }
    patch: |
      - { op: remove, path: /spec/template/spec/securityContext/runAsUser }
      - { op: remove, path: /spec/template/spec/securityContext/runAsGroup }
