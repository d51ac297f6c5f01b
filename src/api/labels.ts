// Label and annotation keys, and the label sets built of them.
//
// Invariants: a Pod's cluster label never changes; the role label is present only on a member that
// is ONLINE in the majority partition (agents write it). The selector of a StatefulSet, a Service or
// a watch is always `selectorLabels`: it must never gain a label that an upgrade would change,
// because a StatefulSet's selector is immutable.

/** Name of the Cluster that an object belongs to. */
export const CLUSTER_LABEL = "v1alpha1.mysql.oracle.com/cluster";
/** Version of the operator that last wrote the object. */
export const VERSION_LABEL = "v1alpha1.mysql.oracle.com/version";
/** `primary` or `secondary`; absent unless the member is ONLINE in the majority partition. */
export const ROLE_LABEL = "v1alpha1.mysql.oracle.com/role";

/** On Pods that are no members and may connect to them whatever spec.ipAllowlist says: name of the Cluster. */
export const CLIENT_LABEL = "mysql.oracle.com/client-of";
/** On a Backup: the BackupSchedule that made it. The original operator's key. */
export const SCHEDULE_LABEL = "backup-schedule";

/** On a Pod: the agent's InstanceReport as JSON (agent/instance-report.ts). */
export const INSTANCE_ANNOTATION = "mysql.oracle.com/instance";
/** On a Pod with an unready sidecar: the time at which its agent was last alive (cluster/sidecars.ts). */
export const HEARTBEAT_ANNOTATION = "mysql.oracle.com/heartbeat";
/** On a Pod: stands for the parts of the spec from which it was made. */
export const ASKED_ANNOTATION = "mysql.oracle.com/asked";
/** On a Pod: the same without the resources, which Kubernetes may change in place. */
export const BESIDES_RESOURCES_ANNOTATION = "mysql.oracle.com/asked-besides-resources";
/** On a Pod: the container of its agent that was exchanged last. */
export const EXCHANGED_ANNOTATION = "mysql.oracle.com/exchanged-agent";
/** On a Pod: that container's id and the image in the Pod's spec before the exchange. */
export const EXCHANGED_FROM_ANNOTATION = "mysql.oracle.com/exchanged-from";
/** On a Pod and its template: the agent's image as the operator named it. Admission may rewrite the container's. */
export const AGENT_IMAGE_ANNOTATION = "mysql.oracle.com/agent-image";
/** On a Pod and its template: the same for the server's image. */
export const SERVER_IMAGE_ANNOTATION = "mysql.oracle.com/server-image";
/** On a Cluster, written by a person: the hash of the recovery plan that may be carried out. */
export const APPROVE_PLAN_ANNOTATION = "mysql.oracle.com/approve-plan";
/** On the Pod that tries a change: stands for what it tries. */
export const TRIED_ANNOTATION = "mysql.oracle.com/tried";
/** On a Cluster, written by a person: the Pod that is to be the primary; removed when it is. */
export const SET_PRIMARY_ANNOTATION = "mysql.oracle.com/set-primary";
/** On a Cluster, written by the operator: the Pod whose agent is to make it the primary, because the primary's is replaced next. */
export const TAKE_OVER_ANNOTATION = "mysql.oracle.com/take-over";
/** Set by the user beside `set-primary`, to the same Pod: the switchover waits for nothing. */
export const FORCE_SWITCHOVER_ANNOTATION = "mysql.oracle.com/force-switchover";
/** Set by the operator to the primary that a rolling restart evicts next; its report answers. */
export const RESTART_NEXT_ANNOTATION = "mysql.oracle.com/restart-next";
/** On a Cluster, written by the operator: the Restore for which its members are stopped. */
export const RESTORE_ANNOTATION = "mysql.oracle.com/restore";
/** On the first member's volume claim: hash of the `spec.initFrom` that was restored to it. */
export const INIT_FROM_ANNOTATION = "mysql.oracle.com/init-from";
/** On the primary Service: the group view after which its selector was last moved. */
export const PRIMARY_VIEW_ANNOTATION = "mysql.oracle.com/primary-view";
/** On the agents' Lease: the action that its holder is carrying out. */
export const ACTION_ANNOTATION = "mysql.oracle.com/action";

export const APP_NAME_LABEL = "app.kubernetes.io/name";
export const APP_INSTANCE_LABEL = "app.kubernetes.io/instance";
export const APP_COMPONENT_LABEL = "app.kubernetes.io/component";
export const APP_MANAGED_BY_LABEL = "app.kubernetes.io/managed-by";

/** Value of the managed-by label, and the field manager of everything that the operator applies. */
export const MANAGED_BY = "mysql-operator";

export type Role = "primary" | "secondary";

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

/** The labels by which everything of one Cluster is found, in its namespace. */
export function selectorLabels(clusterName: string): Record<string, string> {
  return { [CLUSTER_LABEL]: clusterName };
}

/** All labels of an object that the operator makes; `version` is the operator's own. */
export function clusterLabels(clusterName: string, version: string): Record<string, string> {
  return {
    ...selectorLabels(clusterName),
    [VERSION_LABEL]: version,
    [APP_NAME_LABEL]: "mysql",
    [APP_INSTANCE_LABEL]: clusterName,
    [APP_COMPONENT_LABEL]: "database",
    [APP_MANAGED_BY_LABEL]: MANAGED_BY,
  };
}

/** A label selector in the form of the `labelSelector` query parameter, keys sorted. */
export function formatSelector(labels: Record<string, string>): string {
  return Object.entries(labels).sort().map(([key, value]) => `${key}=${value}`).join(",");
}
