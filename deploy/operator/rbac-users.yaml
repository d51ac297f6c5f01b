# Extends the built-in roles: view can read our kinds, and edit and admin can change them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules: # generated from scripts/permissions.ts
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters, mysqlbackups, mysqlbackupschedules, mysqlrestores, mysqldatabases, mysqlusers]
    verbs: [get, list, watch]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters/status, mysqlclusters/scale, mysqlbackups/status, mysqlbackupschedules/status, mysqlrestores/status, mysqldatabases/status, mysqlusers/status]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules: # generated from scripts/permissions.ts
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters, mysqlbackups, mysqlbackupschedules, mysqlrestores, mysqldatabases, mysqlusers]
    verbs: [create, update, patch, delete]
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlclusters/scale]
    verbs: [update, patch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [get]
---
# Lets a Service Binding controller find a User's connection Secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mysql-operator-service-binding
  labels:
    servicebinding.io/controller: "true"
rules:
  - apiGroups: [mysql.oracle.com]
    resources: [mysqlusers]
    verbs: [get, list, watch]
