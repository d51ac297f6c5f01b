# All defaults: three members, each on a 10Gi volume of the default StorageClass.
apiVersion: mysql.oracle.com/v1alpha1
kind: Cluster
metadata:
  name: minimal
spec: {}
