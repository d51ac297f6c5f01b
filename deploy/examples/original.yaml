# A manifest written for oracle/mysql-operator. Only its MySQL version has been updated.
apiVersion: mysql.oracle.com/v1alpha1
kind: Cluster
metadata:
  name: mysql
spec:
  version: 8.4.6
  repository: mysql/mysql-server
  members: 3
  multiMaster: true
  baseServerId: 1000
  imagePullSecret:
    - name: registry
  rootPasswordSecret:
    name: mysql-root-user-secret
  config:
    name: mycnf
  nodeSelector:
    disktype: ssd
  volumeClaimTemplate:
    metadata:
      name: data
    spec:
      storageClassName: oci
      accessModes:
        - ReadWriteOnce
      resources:
        requests:
          storage: 10Gi
