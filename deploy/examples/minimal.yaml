# All defaults: three members. Without a volumeClaimTemplate the data is lost with the Pods.
apiVersion: mysql.oracle.com/v1alpha1
kind: Cluster
metadata:
  name: minimal
spec: {}
