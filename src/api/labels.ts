// Label and annotation keys, and the standard label sets.
//
// A Pod's cluster label never changes. Agents write the role label, and only on a member that is
// ONLINE in the majority partition. StatefulSets, Services and watches select by `selectorLabels`.
// Never add a label to that set whose value an upgrade would change, because a StatefulSet's
// selector is immutable.

/** Name of the Cluster that an object belongs to. */
export const CLUSTER_LABEL = "v1alpha1.mysql.oracle.com/cluster";
/** Version of the operator that last wrote the object. */
export const OPERATOR_VERSION_LABEL = "v1alpha1.mysql.oracle.com/version";
/** `primary` or `secondary`; absent unless the member is ONLINE in the majority partition. */
export const ROLE_LABEL = "v1alpha1.mysql.oracle.com/role";

/**
 * On a client Pod: the name of a Cluster. The Pod may connect even if spec.ipAllowlist omits it.
 */
export const ALLOWED_CLIENT_LABEL = "mysql.oracle.com/client-of";
/** On a Backup: the BackupSchedule that created it. oracle/mysql-operator uses the same label. */
export const SCHEDULE_LABEL = "backup-schedule";

/** On a Pod: the agent's InstanceReport as JSON (agent/instance-report.ts). */
export const AGENT_REPORT_ANNOTATION = "mysql.oracle.com/instance";
/**
 * On a Pod with an unready sidecar: a timestamp. The agent keeps updating the timestamp to show
 * that the agent is still running.
 */
export const HEARTBEAT_ANNOTATION = "mysql.oracle.com/heartbeat";
/** On a Pod: hash of the Cluster spec fields that the Pod was created from. */
export const POD_SPEC_HASH_ANNOTATION = "mysql.oracle.com/asked";
/**
 * On a Pod: hash of the Cluster spec fields that the Pod was created from, except CPU and memory.
 * If a spec change leaves this hash unchanged, the Pod can be resized in place.
 */
export const HASH_WITHOUT_RESOURCES_ANNOTATION = "mysql.oracle.com/asked-besides-resources";
/** On a Pod: the ID of the old agent container, recorded when the agent is upgraded in place. */
export const REPLACED_AGENT_ID_ANNOTATION = "mysql.oracle.com/exchanged-agent";
/** On a Pod: the container ID and the image that the agent had before its last in-place upgrade. */
export const AGENT_BEFORE_UPGRADE_ANNOTATION = "mysql.oracle.com/exchanged-from";
/**
 * On a Pod and its template: the agent image that the operator requested. It is recorded here
 * because an admission webhook may rewrite the image in the container spec.
 */
export const AGENT_IMAGE_ANNOTATION = "mysql.oracle.com/agent-image";
/** On a Pod and its template: the server image that the operator requested. */
export const SERVER_IMAGE_ANNOTATION = "mysql.oracle.com/server-image";
/** On a Cluster, set by the user: the hash of the approved recovery plan. */
export const APPROVE_PLAN_ANNOTATION = "mysql.oracle.com/approve-plan";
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
 * before it upgrades the agent of the current primary.
 */
export const UPGRADE_SWITCHOVER_ANNOTATION = "mysql.oracle.com/take-over";
/**
 * On a Cluster, set by the user: skips the safety checks of a switchover. It must name the same Pod
 * as the annotation "set-primary".
 */
export const FORCE_SWITCHOVER_ANNOTATION = "mysql.oracle.com/force-switchover";
/**
 * On a Cluster, set by the operator during a rolling restart: the name of the primary's Pod, once
 * that Pod is the next one to be restarted. The Pod's agent then reports whether a switchover is
 * possible.
 */
export const NEXT_POD_TO_RESTART_ANNOTATION = "mysql.oracle.com/restart-next";
/** On a Cluster, set by the operator: the Restore that requires all members to be stopped. */
export const RESTORE_ANNOTATION = "mysql.oracle.com/restore";
/**
 * On the first member's volume claim: hash of `spec.initFrom`. It identifies the backup that was
 * restored to the volume.
 */
export const INIT_FROM_ANNOTATION = "mysql.oracle.com/init-from";
/** On the primary Service: the Group Replication view ID at the last change of its selector. */
export const PRIMARY_VIEW_ID_ANNOTATION = "mysql.oracle.com/primary-view";
/** On the agents' Lease: the action that the holder is performing. */
export const LEASE_ACTION_ANNOTATION = "mysql.oracle.com/action";

export const APP_NAME_LABEL = "app.kubernetes.io/name";
export const APP_INSTANCE_LABEL = "app.kubernetes.io/instance";
export const APP_COMPONENT_LABEL = "app.kubernetes.io/component";
export const APP_MANAGED_BY_LABEL = "app.kubernetes.io/managed-by";

/** Value of the managed-by label. Also the operator's field manager name for server-side apply. */
export const MANAGED_BY_VALUE = "mysql-operator";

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
