apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - mysqlbackups.yaml
  - mysqlbackupschedules.yaml
  - mysqlclusters.yaml
  - mysqldatabases.yaml
  - mysqlrestores.yaml
  - mysqlusers.yaml
