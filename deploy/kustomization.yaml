# Upgrades an installation in the namespace mysql-operator: kubectl apply -k deploy
# New installations use install/, which shares no name with Oracle's operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - operator
  - everywhere
