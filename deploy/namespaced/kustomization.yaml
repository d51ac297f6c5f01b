# The operator with Roles in selected namespaces instead of a ClusterRole. New installations use this
# folder through ../install. `kubectl apply -k deploy/namespaced` upgrades one made that way.
#
# To add a namespace, copy the folder databases/, set the namespace in the copy, list the copy under
# `resources`, and add the namespace to --watch-namespaces. The namespace must exist.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../operator
  - leader.yaml
  - databases
patches:
  - target:
      kind: Deployment
      name: mysql-operator
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --watch-namespaces=databases
