# The entry point for new installations: kubectl apply -k deploy/install
# No object has a name that Oracle's operator uses, so the Backup CRD is installed separately. See
# ../docs/install-variants.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# For a variant, replace this list with [../namespaced], [../openshift] or [../without-backups].
resources: [../operator, ../everywhere]
components:
  - ../minimal
  - single-operator
  - own-names
images:
  # The operator.
  - name: mysql-operator-minimal
    newName: mysql-operator-minimal
    newTag: 0.7.0
  # The agents and Jobs.
  - name: mysql-operator
    newName: mysql-operator
    newTag: 0.7.0
