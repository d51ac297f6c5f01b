# What `promtool test rules` plays to the alerts of deploy/monitoring/alerts.yaml: each fires for its fault, and for nothing
# else. `rules.yaml` is written by alerts.test.ts.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="down", type="Available", reason="NoPrimary"}', values: "1 0x30" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="down", type="Ready", reason="NoPrimary"}', values: "1 0x30" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="good", type="Available", reason="Available"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="good", type="Ready", reason="Ready"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="off", type="Available", reason="Stopped"}', values: "0x31" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="off", type="Ready", reason="Stopped"}', values: "0x31" }
      - { series: 'mysql_operator_cluster_warning{namespace="db", cluster="good", reason="SingleMember"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_warning{namespace="db", cluster="good", reason="MembersNotSpread"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_warning{namespace="db", cluster="full", reason="ConnectionsExhausted"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_warning{namespace="db", cluster="odd", reason="DataDiffers"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_differing_servers{namespace="db", cluster="odd"}', values: "1x31" }
      - { series: 'mysql_operator_cluster_differing_servers{namespace="db", cluster="good"}', values: "0x31" }
      - { series: 'leader_election_master_status{name="mysql-operator", pod="a"}', values: "1x31" }
      - { series: 'leader_election_master_status{name="mysql-operator", pod="b"}', values: "0x31" }
    alert_rule_test:
      - eval_time: 1m
        alertname: MySQLDataDiffers
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, cluster: odd }
            exp_annotations: { summary: Cluster db/odd has a server whose data differs. }
      - eval_time: 1m
        alertname: MySQLClusterNotAvailable
        exp_alerts: []
      - eval_time: 3m
        alertname: MySQLClusterNotAvailable
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, cluster: down }
            exp_annotations: { summary: Cluster db/down does not accept writes. }
      - eval_time: 10m
        alertname: MySQLClusterNotReady
        exp_alerts: []
      - eval_time: 20m
        alertname: MySQLClusterNotReady
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, cluster: down }
            exp_annotations: { summary: "Cluster db/down is not ready: a member is missing, a change is refused, or data is damaged." }
      - eval_time: 20m
        alertname: MySQLClusterWarning
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, cluster: full, reason: ConnectionsExhausted }
            exp_annotations: { summary: Cluster db/full reports ConnectionsExhausted. }
      - eval_time: 20m
        alertname: MySQLOperatorMissing
        exp_alerts: []
  - interval: 1m
    input_series:
      - { series: 'mysql_agent_applier_lag_seconds{namespace="db", clusterName="main", podName="main-0"}', values: "0x30" }
      - { series: 'mysql_agent_applier_lag_seconds{namespace="db", clusterName="main", podName="main-1"}', values: "90x30" }
      - { series: 'mysql_agent_applier_lag_seconds{namespace="db", clusterName="delayed", podName="delayed-1"}', values: "3601x30" }
      - { series: 'mysql_agent_replica_lag_seconds{namespace="db", clusterName="delayed", podName="delayed-0"}', values: "3600x30" }
      - { series: 'mysql_agent_replica_lag_seconds{namespace="db", clusterName="main", podName="main-0"}', values: "0x30" }
      - { series: 'mysql_agent_observation_age_seconds{namespace="db", clusterName="main", podName="main-0"}', values: "1x30" }
      - { series: 'mysql_agent_observation_age_seconds{namespace="db", clusterName="main", podName="main-2"}', values: "120x30" }
      - { series: 'mysql_agent_archived_until_seconds{namespace="db", clusterName="main", podName="main-0"}', values: "0+60x30" }
      - { series: 'mysql_agent_archived_until_seconds{namespace="db", clusterName="late", podName="late-0"}', values: "1x30" }
      - { series: 'mysql_agent_archived_until_seconds{namespace="db", clusterName="none", podName="none-0"}', values: "0x30" }
      # The agent is replaced after 19 minutes, and the new one has no sample.
      - { series: 'mysql_agent_archived_until_seconds{namespace="db", clusterName="restarted", podName="restarted-0"}', values: "61x18 stale" }
      - { series: 'mysql_operator_archived_until_seconds{namespace="db", cluster="restarted"}', values: "1x30" }
      # The agent archives, but its report has not reached the operator.
      - { series: 'mysql_operator_archived_until_seconds{namespace="db", cluster="main"}', values: "1x30" }
      - { series: 'leader_election_master_status{name="mysql-operator", pod="b"}', values: "0x31" }
    alert_rule_test:
      - eval_time: 20m
        alertname: MySQLMemberLags
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, clusterName: main, podName: main-1 }
            exp_annotations: { summary: "main-1 has a replication lag of 1m 30s. A lock, a long statement or the write load can cause that." }
      - eval_time: 20m
        alertname: MySQLAgentStuck
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, clusterName: main, podName: main-2 }
            exp_annotations: { summary: The agent of main-2 has had no answer from mysqld for 2m 0s. }
      - eval_time: 20m
        alertname: MySQLArchiveLate
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, clusterName: late }
            exp_annotations: { summary: The binary log archive of Cluster db/late is 19m 59s behind. }
          - exp_labels: { severity: critical, namespace: db, clusterName: restarted }
            exp_annotations: { summary: The binary log archive of Cluster db/restarted is 19m 59s behind. }
      - eval_time: 20m
        alertname: MySQLOperatorMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "The operator has no leader, so changes to Clusters are not applied." }
  - interval: 1m
    input_series:
      - { series: 'mysql_operator_backup_usable{namespace="db", cluster="never"}', values: "0x70" }
      - { series: 'mysql_operator_backup_usable{namespace="db", cluster="new"}', values: "0x20 1x50" }
    alert_rule_test:
      - eval_time: 15m
        alertname: MySQLNoUsableBackup
        exp_alerts: []
      - eval_time: 65m
        alertname: MySQLNoUsableBackup
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, cluster: never }
            exp_annotations: { summary: Cluster db/never has no usable backup. }
  # These tests begin at the Unix time 0.
  - interval: 1m
    input_series:
      - { series: 'mysql_operator_backup_complete_seconds{namespace="db", cluster="main"}', values: "-100000x30" }
      - { series: 'mysql_operator_backup_complete_seconds{namespace="db", cluster="old"}', values: "-200000x30" }
      - { series: 'mysql_operator_backup_verified_seconds{namespace="db", cluster="main"}', values: "-200000x30" }
      - { series: 'mysql_operator_backup_verified_seconds{namespace="db", cluster="old"}', values: "-1400000x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: MySQLBackupOld
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, cluster: old }
            exp_annotations: { summary: The last backup of Cluster db/old is 2d 7h 43m 20s old. }
      - eval_time: 10m
        alertname: MySQLBackupNotVerified
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, cluster: old }
            exp_annotations: { summary: No restore test of Cluster db/old has passed for 16d 5h 3m 20s. }
  - interval: 1m
    input_series:
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="broken", type="Replicating", reason="SourceUnreachable"}', values: "0x17 stale" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="broken", type="Replicating", reason="ReplicationStopped"}', values: "_x18 0x12" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="brief", type="Replicating", reason="SourceUnreachable"}', values: "_x18 0x12" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="good", type="Replicating", reason="Following"}', values: "1x30" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="active", type="Replicating", reason="Active"}', values: "0x30" }
      - { series: 'mysql_operator_cluster_condition{namespace="db", cluster="waiting", type="Ready", reason="CutoverPending"}', values: "0x30" }
      - { series: 'mysql_operator_cluster_warning{namespace="db", cluster="slow", reason="ReplicaLagging"}', values: "1x30" }
      - { series: 'mysql_operator_cluster_warning{namespace="db", cluster="both", reason="SourceStillWritten"}', values: "1x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: MySQLReplicationBroken
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, cluster: broken }
            exp_annotations: { summary: "Cluster db/broken cannot reach or follow its source." }
      - eval_time: 20m
        alertname: MySQLStandbyLags
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, cluster: slow }
            exp_annotations: { summary: "Cluster db/slow lags behind its source." }
      - eval_time: 20m
        alertname: MySQLCutoverPending
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, cluster: waiting }
            exp_annotations: { summary: "Cluster db/waiting should accept writes, but is still a standby." }
      - eval_time: 20m
        alertname: MySQLTwoWriters
        exp_alerts:
          - exp_labels: { severity: critical, namespace: db, cluster: both }
            exp_annotations: { summary: "Cluster db/both and its source both accept writes." }
      - eval_time: 20m
        alertname: MySQLClusterWarning
        exp_alerts: []
  - name: backups are turned off
    interval: 1m
    input_series:
      - { series: 'mysql_operator_backup_complete_seconds{namespace="db", cluster="had"}', values: "1x5 stale" }
      - { series: 'mysql_operator_cluster_feature_disabled{namespace="db", cluster="had", feature="backups"}', values: "_x6 1x60" }
      - { series: 'mysql_operator_cluster_feature_disabled{namespace="db", cluster="never", feature="backups"}', values: "1x60" }
      - { series: 'mysql_operator_backup_complete_seconds{namespace="other", cluster="has"}', values: "1x60" }
      - { series: 'mysql_operator_cluster_feature_disabled{namespace="other", cluster="has", feature="verify"}', values: "1x60" }
    alert_rule_test:
      - eval_time: 1h
        alertname: MySQLBackupsTurnedOff
        exp_alerts:
          - exp_labels: { severity: warning, namespace: db, cluster: had }
            exp_annotations: { summary: "Cluster db/had had backups, but the operator now runs without that feature." }
