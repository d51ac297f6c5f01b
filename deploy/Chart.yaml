apiVersion: v2
name: mysql-operator
description: Operator for MySQL InnoDB Clusters with automatic failover, backups and point-in-time recovery
type: application
version: 0.7.0
appVersion: 0.7.0
dependencies:
  - name: backups
    version: 0.7.0
    condition: backups.enabled
