apiVersion: v2
name: mysql-operator
description: MySQL InnoDB Clusters that lose nothing when things around them fail
type: application
version: 0.1.0
appVersion: 0.1.0
dependencies:
  - name: backups
    version: 0.1.0
    condition: backups.enabled
