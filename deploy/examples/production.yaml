# Three members spread over zones, with nightly backups and point-in-time recovery. Before you apply
# it, create the bucket, put its name and region in both places below, and create its Secret:
#   kubectl create secret generic backup-keys --from-file=accessKey --from-file=secretKey
apiVersion: mysql.oracle.com/v1alpha1
kind: Cluster
metadata:
  name: orders
spec:
  version: 9.7.4.1
  members: 3
  volumeClaimTemplate:
    spec:
      resources:
        requests:
          storage: 100Gi
  resources:
    server:
      requests: { cpu: "2", memory: 8Gi }
      limits: { memory: 8Gi }
  archive:
    storageProvider:
      s3: { bucket: backups, region: eu-central-1, credentialsSecret: { name: backup-keys } }
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
---
apiVersion: mysql.oracle.com/v1alpha1
kind: BackupSchedule
metadata:
  name: orders-nightly
spec:
  schedule: "0 3 * * *"
  retention: { keepLast: 7, keepDays: 30 }
  backupTemplate:
    cluster: { name: orders }
    storageProvider:
      s3: { bucket: backups, region: eu-central-1, credentialsSecret: { name: backup-keys } }
