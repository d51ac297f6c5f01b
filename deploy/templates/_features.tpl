{{- /* Generated from scripts/permissions.ts and src/api/features.ts (npm run generate). */}}
{{- define "mysql-operator.featureTable" }}
requires:
  backups: []
  archive: [backups]
  applications: []
  standby: []
  verify: []
  dumps: [backups]
# A resource, or one verb on it, and the features that need it.
permissions:
  mysqlbackups: [backups]
  mysqlbackupschedules: [backups]
  mysqlrestores: [backups]
  mysqlbackups/status: [backups]
  mysqlbackupschedules/status: [backups]
  mysqlrestores/status: [backups]
  mysqlbackups/finalizers: [backups]
  mysqlbackupschedules/finalizers: [backups]
  mysqlrestores/finalizers: [backups]
  mysqldatabases: [applications]
  mysqlusers: [applications]
  mysqldatabases/status: [applications]
  mysqlusers/status: [applications]
  jobs: [backups, standby, verify]
  pods/log: [backups, standby, verify]
  volumesnapshots: [backups]
{{- end }}
