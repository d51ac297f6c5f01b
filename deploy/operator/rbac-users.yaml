# Extends the built-in roles: view can read Clusters and the backup kinds, and edit and admin can
# change them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters, mysqlbackups, mysqlbackupschedules, mysqlrestores]
    verbs: [get, list, watch]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters/status, mysqlclusters/scale, mysqlbackups/status, mysqlbackupschedules/status, mysqlrestores/status]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters, mysqlbackups, mysqlbackupschedules, mysqlrestores]
    verbs: [create, update, patch, delete]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters/scale]
    verbs: [update, patch]
