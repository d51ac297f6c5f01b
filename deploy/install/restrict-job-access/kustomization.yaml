# Lets Backups and Restores use only the ServiceAccounts and claims that are labelled for them. See
# ../../docs/install-variants.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: Deployment, name: mysql-operator }
    patch: |
      - { op: add, path: /spec/template/spec/containers/0/args/-, value: --restrict-job-access }
