# ../docs/monitoring.md explains each alert. Without Prometheus Operator, use `spec` as a rule file.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mysql-operator
spec:
  groups:
    - name: mysql-operator
      rules:
        - alert: MySQLClusterNotAvailable
          expr: >-
            max by (namespace, cluster)
            (mysql_operator_cluster_condition{type="Available", reason!~"Stopped|Restoring"}) == 0
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} does not accept writes."
        - alert: MySQLClusterNotReady
          expr: >-
            max by (namespace, cluster)
            (mysql_operator_cluster_condition{type="Ready", reason!~"Stopped|Restoring"}) == 0
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} is not ready: a member is missing, a change is refused, or data is damaged."
        - alert: MySQLClusterWarning
          # The excluded reasons are the user's choice, harmless, or have an alert of their own.
          expr: >-
            max by (namespace, cluster, reason) (mysql_operator_cluster_warning{
              reason!~"SingleMember|EvenMembers|MembersNotSpread|DurabilityRelaxed|DrainRefused|SettingIgnored|ArchiveLate|NoBackup|DataDiffers",
              reason!~"SourceUnreachable|SourceLogsPurged|ReplicationStopped|ReplicaDiverged|ReplicaLagging|SourceStillWritten"
            }) == 1
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} reports {{ $labels.reason }}."
        - alert: MySQLDataDiffers
          expr: max by (namespace, cluster) (mysql_operator_cluster_differing_servers) > 0
          labels: { severity: critical }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has a server whose data differs."
        - alert: MySQLMemberLags
          # On a standby, a member's lag counts from the commit at the source, so it includes the standby's own lag.
          expr: >-
            max by (namespace, clusterName, podName) (mysql_agent_applier_lag_seconds) > 60
            unless max by (namespace, clusterName, podName) (mysql_agent_applier_lag_seconds)
            - on (namespace, clusterName) group_left max by (namespace, clusterName) (mysql_agent_replica_lag_seconds) <= 60
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: "{{ $labels.podName }} has a replication lag of {{ $value | humanizeDuration }}. A lock, a long statement or the write load can cause that."
        - alert: MySQLAgentStuck
          expr: max by (namespace, clusterName, podName) (mysql_agent_observation_age_seconds) > 60
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The agent of {{ $labels.podName }} has had no answer from mysqld for {{ $value | humanizeDuration }}."
        - alert: MySQLBackupOld
          expr: time() - max by (namespace, cluster) (mysql_operator_backup_complete_seconds) > 2 * 86400
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The last backup of Cluster {{ $labels.namespace }}/{{ $labels.cluster }} is {{ $value | humanizeDuration }} old."
        - alert: MySQLBackupsTurnedOff
          expr: >-
            max by (namespace, cluster) (mysql_operator_cluster_feature_disabled{feature="backups"})
            and on (namespace, cluster) last_over_time(mysql_operator_backup_complete_seconds[2d])
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} had backups, but the operator now runs without that feature."
        - alert: MySQLBackupNotVerified
          expr: time() - max by (namespace, cluster) (mysql_operator_backup_verified_seconds) > 15 * 86400
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "No restore test of Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has passed for {{ $value | humanizeDuration }}."
        - alert: MySQLArchiveLate
          # The agent's value is more recent; the operator's survives a restart of the agent.
          expr: >-
            time() - max by (namespace, clusterName) (
              mysql_agent_archived_until_seconds > 0
              or label_replace(mysql_operator_archived_until_seconds, "clusterName", "$1", "cluster", "(.*)")
            ) > 120
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "The binary log archive of Cluster {{ $labels.namespace }}/{{ $labels.clusterName }} is {{ $value | humanizeDuration }} behind."
        - alert: MySQLNoUsableBackup
          expr: max by (namespace, cluster) (mysql_operator_backup_usable) == 0
          for: 1h
          labels: { severity: critical }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} has no usable backup."
        - alert: MySQLReplicationBroken
          # Without the label "reason", so that alternating reasons do not restart the timer.
          expr: >-
            max by (namespace, cluster)
            (mysql_operator_cluster_condition{type="Replicating", reason=~"Connecting|SourceUnreachable|SourceLogsPurged|ReplicationStopped|ReplicaDiverged"}) == 0
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} cannot reach or follow its source."
        - alert: MySQLStandbyLags
          expr: max by (namespace, cluster) (mysql_operator_cluster_warning{reason="ReplicaLagging"}) == 1
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} lags behind its source."
        - alert: MySQLCutoverPending
          # Such a Cluster is Available, so MySQLClusterNotAvailable misses that it rejects writes.
          expr: max by (namespace, cluster) (mysql_operator_cluster_condition{reason="CutoverPending"})
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} should accept writes, but is still a standby."
        - alert: MySQLTwoWriters
          expr: max by (namespace, cluster) (mysql_operator_cluster_warning{reason="SourceStillWritten"}) == 1
          labels: { severity: critical }
          annotations:
            summary: "Cluster {{ $labels.namespace }}/{{ $labels.cluster }} and its source both accept writes."
        - alert: MySQLOperatorMissing
          expr: absent(leader_election_master_status{name="mysql-operator"} == 1)
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The operator has no leader, so changes to Clusters are not applied."
