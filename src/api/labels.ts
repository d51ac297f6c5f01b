// Label and annotation keys, and the standard label sets.
//
// StatefulSets, Services and watches select objects by the labels that `selectorLabels` returns. A
// StatefulSet's selector is immutable, so the values of those labels must never change, even in an
// upgrade. For example, a Pod's CLUSTER_LABEL never changes.
//
// The agents write ROLE_LABEL, and only on a member that is ONLINE in the majority partition.

/** Name of the Cluster that an object belongs to. */
export const CLUSTER_LABEL = "v1alpha1.mysql.oracle.com/cluster";
/** Version of the operator that last wrote the object. */
export const OPERATOR_VERSION_LABEL = "v1alpha1.mysql.oracle.com/version";
/** `primary` or `secondary`; absent unless the member is ONLINE in the majority partition. */
export const ROLE_LABEL = "v1alpha1.mysql.oracle.com/role";
/**
 * Set by the agents on ONLINE members. NAME-readable selects "true". "spare" is a trusted member
 * that leaves the reads to others, for example because it is the primary. "false" is not trusted.
 */
export const READABLE_LABEL = "mysql.oracle.com/readable";
/**
 * Written together with READABLE_LABEL. NAME-replicas selects "true", in addition to the role. It
 * needs a label of its own, because it keeps the secondaries while a generated column is unsafe.
 */
export const REPLICA_READS_LABEL = "mysql.oracle.com/replica-reads";

/**
 * A label that users put on client Pods. Its value is a Cluster's name. A labelled Pod may connect
 * to that Cluster even if the Pod's address is not in spec.ipAllowlist.
 */
export const ALLOWED_CLIENT_LABEL = "mysql.oracle.com/client-of";
/** On a Secret, set by the user: lets Users of the named Cluster take their password from it. */
export const PASSWORD_FOR_LABEL = "mysql.oracle.com/password-for";
/** On a ServiceAccount or claim, set by the user to "true": see the flag --restrict-job-access. */
export const BACKUP_ACCESS_LABEL = "mysql.oracle.com/backup-access";
/** On a Backup: the BackupSchedule that created it. oracle/mysql-operator uses the same label. */
export const SCHEDULE_LABEL = "backup-schedule";

/** On a Pod: the JSON status report of the Pod's agent (see agent/instance-report.ts). */
export const AGENT_REPORT_ANNOTATION = "mysql.oracle.com/instance";
/**
 * On a Pod: a timestamp that the agent refreshes while another container, such as the metrics
 * exporter, is unready. It shows that the agent is alive, although the Pod as a whole is unready.
 */
export const HEARTBEAT_ANNOTATION = "mysql.oracle.com/heartbeat";
/** On a Pod: hash of the Cluster spec fields that the Pod was created from. */
export const POD_SPEC_HASH_ANNOTATION = "mysql.oracle.com/asked";
/**
 * On a Pod: hash of the Cluster spec fields that the Pod was created from, except CPU and memory.
 * If a spec change leaves this hash unchanged, the Pod can be resized in place.
 */
export const HASH_WITHOUT_RESOURCES_ANNOTATION = "mysql.oracle.com/asked-besides-resources";
/**
 * On a Pod: hash of the Cluster spec fields that the Pod was created from, except `spec.mysqld`. If
 * a spec change leaves this hash unchanged, the agent may be able to apply it without a restart.
 */
export const HASH_WITHOUT_MYSQLD_ANNOTATION = "mysql.oracle.com/hash-without-mysqld";
/** On a Pod: hash of changed settings. Writing it makes the kubelet refresh the Pod's files. */
export const ANNOUNCED_SETTINGS_ANNOTATION = "mysql.oracle.com/announced-settings";
/** On a Pod: hash of the settings that its agent may apply without a restart. */
export const APPLY_SETTINGS_ANNOTATION = "mysql.oracle.com/apply-settings";
/** On a Pod: the bytes to which the operator is about to lower mysqld's memory. */
export const MEMORY_TARGET_ANNOTATION = "mysql.oracle.com/memory-target";
/**
 * On a Pod: the ID that the agent container had when the operator changed its image. Once the
 * container has a different ID, the kubelet has restarted it.
 */
export const REPLACED_AGENT_ID_ANNOTATION = "mysql.oracle.com/exchanged-agent";
/**
 * On a Pod: the agent container's ID and image, as they were before the operator last changed that
 * image in the running Pod.
 */
export const AGENT_BEFORE_UPGRADE_ANNOTATION = "mysql.oracle.com/exchanged-from";
/** On a Pod: when the operator last changed the agent's image in the running Pod. */
export const AGENT_REPLACED_AT_ANNOTATION = "mysql.oracle.com/exchanged-at";
/**
 * On a Pod and its template: the agent image that the operator requested. It is recorded here
 * because an admission webhook may rewrite the image in the container spec.
 */
export const AGENT_IMAGE_ANNOTATION = "mysql.oracle.com/agent-image";
/** On a Pod and its template: the server image that the operator requested. */
export const SERVER_IMAGE_ANNOTATION = "mysql.oracle.com/server-image";
/** On a member's Pod: the keys of AUTOSCALER_PROTECTION that the operator has added. */
export const PROTECTED_BY_ANNOTATION = "mysql.oracle.com/protected-by";
/** On a Cluster, set by the user: the hash of the approved recovery plan. */
export const APPROVE_PLAN_ANNOTATION = "mysql.oracle.com/approve-plan";
/**
 * On a Cluster, set by the user: nodes whose machines are powered off, separated by commas. It
 * replaces the out-of-service taint where the Node is deleted or the operator cannot read it.
 */
export const POWERED_OFF_ANNOTATION = "mysql.oracle.com/powered-off";
/** On a Cluster with volumes, set by the operator: its group (see agent/recreation.ts). */
export const GROUP_ANNOTATION = "mysql.oracle.com/group";
/** On a Cluster, set by the user to "true": a member may restart although it outgrows its node. */
export const LARGER_NODES_ANNOTATION = "mysql.oracle.com/move-to-larger-nodes";
/** On a Cluster: the `spec.members` to which `kubectl mysql move-volumes` returns at its end. */
export const MEMBERS_BEFORE_MOVE_ANNOTATION = "mysql.oracle.com/members-before-move";
/** On a Cluster: the last time at which `kubectl mysql move-volumes` was known to be running. */
export const MOVING_VOLUMES_ANNOTATION = "mysql.oracle.com/moving-volumes";
/** On a Cluster, set by the user: each new value starts a comparison of the data. */
export const VERIFY_ANNOTATION = "mysql.oracle.com/verify";
/** On a Cluster, set by the user: the percentage of the time in which a comparison may read. */
export const VERIFY_LOAD_ANNOTATION = "mysql.oracle.com/verify-load";
/** On a Cluster, set by the user to POD@COMPLETED_AT: the member whose data is right. */
export const VERIFY_KEEP_ANNOTATION = "mysql.oracle.com/verify-keep";
/** On a data volume claim, set by the operator: `status.verification.tie`. */
export const TIE_ANNOTATION = "mysql.oracle.com/tie";
/** On a data volume claim, set by the operator: its entries of `status.verification.differing`. */
export const DIFFERING_ANNOTATION = "mysql.oracle.com/differing";
/** On a data volume claim, set by the operator: a copy of `status.nativeForeignKeys`. */
export const NATIVE_FOREIGN_KEYS_ANNOTATION = "mysql.oracle.com/native-foreign-keys";
/** On a data volume claim, set by the operator: "true" if `status.requiresTls` is. */
export const REQUIRES_TLS_ANNOTATION = "mysql.oracle.com/requires-tls";
/** On a data volume claim, set by the operator: a copy of `status.unverifiedSource`. */
export const UNVERIFIED_SOURCE_ANNOTATION = "mysql.oracle.com/unverified-source";
/** On a data volume claim, set by the operator: "true" if `status.holdsEvents` is. */
export const HOLDS_EVENTS_ANNOTATION = "mysql.oracle.com/holds-events";
/** On a data volume claim, set by the operator: the image tag of the last server that ran on it. */
export const SERVER_VERSION_ANNOTATION = "mysql.oracle.com/server-version";
/** On a data volume claim: the size that the spec had for it (cluster/volume-move.ts). */
export const SPEC_SIZE_ANNOTATION = "mysql.oracle.com/spec-size";
/**
 * On the temporary Pod that tests a spec change before a rolling restart: the hash of the change.
 */
export const PREFLIGHT_HASH_ANNOTATION = "mysql.oracle.com/tried";
/**
 * On a Cluster, set by the user: requests a switchover to the named Pod. The annotation is removed
 * when the switchover is complete.
 */
export const SET_PRIMARY_ANNOTATION = "mysql.oracle.com/set-primary";
/**
 * On a Cluster, set by the operator: requests a switchover to the named Pod. The operator sets it
 * before it upgrades the agent of the current primary, and if clients cannot connect to that primary.
 */
export const UPGRADE_SWITCHOVER_ANNOTATION = "mysql.oracle.com/take-over";
/**
 * On a Cluster, set by the user: skips the safety checks of a switchover. It must name the same Pod
 * as the annotation "set-primary".
 */
export const FORCE_SWITCHOVER_ANNOTATION = "mysql.oracle.com/force-switchover";
/** On a Cluster, set by the user: opens the maintenance window until no work is left. */
export const START_MAINTENANCE_ANNOTATION = "mysql.oracle.com/start-maintenance";
/**
 * On a Cluster, set by the operator: the name of the primary's Pod. It is set when a rolling
 * restart is about to restart that Pod. The primary's agent reacts by reporting whether a
 * switchover is possible.
 */
export const NEXT_POD_TO_RESTART_ANNOTATION = "mysql.oracle.com/restart-next";
/** On a Cluster, set by the operator: "POD VIEW_ID" of the member that must rejoin its group. */
export const REJOIN_ANNOTATION = "mysql.oracle.com/rejoin";
/**
 * On a Cluster, set by the operator: identifies the Restore that is replacing the Cluster's data.
 * The members are stopped for that Restore.
 */
export const RESTORE_ANNOTATION = "mysql.oracle.com/restore";
/**
 * On the first member's volume claim: hash of `spec.initFrom`. It identifies the backup that was
 * restored to the volume.
 */
export const INIT_FROM_ANNOTATION = "mysql.oracle.com/init-from";
/** On a Cluster: when the operator began to copy the restored volume (restore/seeding.ts). */
export const SEEDING_ANNOTATION = "mysql.oracle.com/seeding-since";
/** Written together with INIT_FROM_ANNOTATION: `status.restoredTo.time`. */
export const RESTORED_TO_ANNOTATION = "mysql.oracle.com/restored-to";
/** On a Cluster and its first claim, set by the operator: see controllers/restore/repeats.ts. */
export const COMPLETED_RESTORES_ANNOTATION = "mysql.oracle.com/completed-restores";
/** On a Cluster, set by the user to its UID: see agent/init/file-copy.ts. */
export const ACCEPT_COPY_ANNOTATION = "mysql.oracle.com/accept-copy";
/**
 * On the Service NAME-primary: the Group Replication view ID at the time when an agent last changed
 * the Service's selector. An agent with an older view must not change the selector.
 */
export const PRIMARY_VIEW_ID_ANNOTATION = "mysql.oracle.com/primary-view";
/** On a Cluster, set by the operator: the revision of the ConfigMap NAME-applications. */
export const APPLICATIONS_REVISION_ANNOTATION = "mysql.oracle.com/applications-revision";
/** On a connection Secret: hash of the CA certificate that the Secret contains. */
export const CA_HASH_ANNOTATION = "mysql.oracle.com/ca-hash";
/** On a connection Secret: the keys of the labels and annotations that came from `spec.secret`. */
export const MANAGED_METADATA_ANNOTATION = "mysql.oracle.com/managed-metadata";
/** On a Cluster, set by the user to "prepare" and then "switch", and removed to finish. */
export const REPLACE_CA_ANNOTATION = "mysql.oracle.com/replace-ca";
/** On a User, set by the operator: the UID that it had when it last had a connection Secret. */
export const SECRET_WRITTEN_ANNOTATION = "mysql.oracle.com/secret-written";
/** On a Database, set by the operator: a copy of `status.droppedAt`. It outlasts the status. */
export const DROPPED_AT_ANNOTATION = "mysql.oracle.com/dropped-at";
/** On a Database, set by the user to its `status.droppedAt`. */
export const ACKNOWLEDGE_DROP_ANNOTATION = "mysql.oracle.com/acknowledge-drop";
/** On a Cluster, set by the user to `status.backupsTurnedOffAt` or a later time. */
export const ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION = "mysql.oracle.com/acknowledge-backups-off";
/** On a Database or User with `deletionPolicy: Delete`, until the agent has dropped it in MySQL. */
export const DROP_FINALIZER = "mysql.oracle.com/drop";
/** On a Job, set by the operator: the last progress that its Pod has logged. */
export const JOB_PROGRESS_ANNOTATION = "mysql.oracle.com/progress";
/** On a Job, set by the operator: why Kubernetes cannot create or start its Pod. */
export const JOB_OBSTACLE_ANNOTATION = "mysql.oracle.com/obstacle";
/** The end of a Job's own container, if the operator had to stop an injected one. */
export const JOB_RESULT_ANNOTATION = "mysql.oracle.com/result";
/** The scheduling gate of a Job's Pod, which the operator removes unless the Job is a copy. */
export const JOB_GATE = "mysql.oracle.com/live-owner";
/** On a Job's Pod, set by the operator when it removes that gate: the Pod's UID. */
export const RELEASED_POD_ANNOTATION = "mysql.oracle.com/released";
/** The environment variable that passes that annotation to the Pod's program. */
export const RELEASED_POD_VARIABLE = "MYSQL_RELEASED_POD_UID";
/** On a Backup or Restore, set by the operator: see backup/record.ts. */
export const RECORD_ANNOTATION = "mysql.oracle.com/record";
/** On the Job of `kubectl mysql undo --apply`: the hash of its GTID set. */
export const UNDO_REQUEST_ANNOTATION = "mysql.oracle.com/undo-request";
/** On that Job: its own UID, set before it is told to write. */
export const UNDO_CONFIRMED_ANNOTATION = "mysql.oracle.com/undo-confirmed";

/** Pod annotations that ask Karpenter and the cluster autoscaler not to remove the Pod's node. */
export const AUTOSCALER_PROTECTION: Readonly<Record<string, string>> = {
  "karpenter.sh/do-not-disrupt": "true",
  "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
};

export const APP_NAME_LABEL = "app.kubernetes.io/name";
export const APP_INSTANCE_LABEL = "app.kubernetes.io/instance";
export const APP_COMPONENT_LABEL = "app.kubernetes.io/component";
export const APP_MANAGED_BY_LABEL = "app.kubernetes.io/managed-by";

/** Value of the managed-by label. Also the operator's field manager name for server-side apply. */
export const MANAGED_BY_VALUE = "mysql-operator";

export type ReadableValue = "true" | "spare" | "false";
export type MemberRole = "primary" | "secondary";

/** Key prefixes that belong to us or to Kubernetes; a user's Pod labels may not use them. */
export const RESERVED_LABEL_PREFIXES = [
  "v1alpha1.mysql.oracle.com/",
  "mysql.oracle.com/",
  "app.kubernetes.io/",
  "apps.kubernetes.io/",
  "statefulset.kubernetes.io/",
  "controller-revision-hash",
  "pod-template-hash",
] as const;

/** The labels that select all objects of one Cluster within its namespace. */
export function selectorLabels(clusterName: string): Record<string, string> {
  return { [CLUSTER_LABEL]: clusterName };
}

/** The labels of every object that the operator creates. `version` is the operator's version. */
export function clusterLabels(clusterName: string, version: string): Record<string, string> {
  return {
    ...selectorLabels(clusterName),
    [OPERATOR_VERSION_LABEL]: version,
    [APP_NAME_LABEL]: "mysql",
    [APP_INSTANCE_LABEL]: clusterName,
    [APP_COMPONENT_LABEL]: "database",
    [APP_MANAGED_BY_LABEL]: MANAGED_BY_VALUE,
  };
}

/** A label selector in the form of the `labelSelector` query parameter, keys sorted. */
export function formatSelector(labels: Record<string, string>): string {
  return Object.entries(labels).sort().map(([key, value]) => `${key}=${value}`).join(",");
}
