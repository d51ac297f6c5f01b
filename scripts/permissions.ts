// The operator's permissions, and the features that need them. `npm run generate` writes the rules
// of the manifests and the chart, and the table in security.md, from this table.

import type { Feature } from "../src/api/features.ts";
import { API_GROUP } from "../src/api/group.ts";

export const VERBS = ["get", "list", "watch", "create", "patch", "update", "delete"] as const;

export type Permission = {
  readonly group: string;
  readonly resources: readonly string[];
  readonly verbs: readonly typeof VERBS[number][];
  /** The permission is granted if any of these features is selected. Empty for the core. */
  readonly features: readonly Feature[];
  readonly purpose: string;
};

const JOB_FEATURES: readonly Feature[] = ["backups", "standby", "verify"];

/** Keep the order, because a user's overlay may patch a rule by its position. */
export const PERMISSIONS: readonly Permission[] = [
  {
    group: API_GROUP,
    resources: ["mysqlclusters"],
    verbs: ["get", "list", "watch", "patch"],
    features: [],
    purpose: "reconcile; set the finalizer and annotations; for agents",
  },
  {
    group: API_GROUP,
    resources: ["mysqlclusters/status"],
    verbs: ["patch"],
    features: [],
    purpose: "report status; for agents",
  },
  {
    group: API_GROUP,
    resources: ["mysqlclusters/finalizers"],
    verbs: ["update"],
    features: [],
    purpose: "set blocking owner references",
  },
  {
    group: API_GROUP,
    resources: ["mysqlbackups"],
    verbs: ["get", "list", "watch", "create", "patch", "delete"],
    features: ["backups"],
    purpose: "run and schedule backups; record their results; retention",
  },
  {
    group: API_GROUP,
    resources: ["mysqlbackupschedules"],
    verbs: ["list", "watch"],
    features: ["backups"],
    purpose: "run schedules",
  },
  {
    group: API_GROUP,
    resources: ["mysqlrestores"],
    verbs: ["get", "list", "watch", "patch"],
    features: ["backups"],
    purpose: "run restores; record that they have begun",
  },
  {
    group: API_GROUP,
    resources: ["mysqlbackups/status", "mysqlbackupschedules/status", "mysqlrestores/status"],
    verbs: ["patch"],
    features: ["backups"],
    purpose: "report status",
  },
  {
    group: API_GROUP,
    resources: [
      "mysqlbackups/finalizers",
      "mysqlbackupschedules/finalizers",
      "mysqlrestores/finalizers",
    ],
    verbs: ["update"],
    features: ["backups"],
    purpose: "set blocking owner references",
  },
  {
    group: API_GROUP,
    resources: ["mysqldatabases"],
    verbs: ["list", "watch", "patch"],
    features: ["applications"],
    purpose: "reconcile; set the finalizer",
  },
  {
    group: API_GROUP,
    resources: ["mysqlusers"],
    verbs: ["get", "list", "watch", "patch"],
    features: ["applications"],
    purpose: "reconcile; set the finalizer; confirm a deletion",
  },
  {
    group: API_GROUP,
    resources: ["mysqldatabases/status", "mysqlusers/status"],
    verbs: ["patch"],
    features: ["applications"],
    purpose: "report status",
  },
  {
    group: "batch",
    resources: ["jobs"],
    verbs: ["get", "list", "watch", "create", "patch"],
    features: JOB_FEATURES,
    purpose: "backups, restores, restore tests, retention, copies and comparisons of data; end " +
      "an outdated or cancelled copy",
  },
  {
    group: "apps",
    resources: ["statefulsets"],
    verbs: ["get", "list", "watch", "create", "patch"],
    features: [],
    purpose: "run the members",
  },
  {
    group: "",
    resources: ["services", "configmaps", "serviceaccounts"],
    verbs: ["get", "list", "watch", "create", "patch"],
    features: [],
    purpose: "apply each Cluster's objects; for agents, to update the Service `main-primary`",
  },
  {
    group: "policy",
    resources: ["poddisruptionbudgets"],
    verbs: ["get", "list", "watch", "create", "patch"],
    features: [],
    purpose: "keep the quorum during node drains",
  },
  {
    group: "networking.k8s.io",
    resources: ["networkpolicies"],
    verbs: ["get", "list", "watch", "create", "patch", "delete"],
    features: [],
    purpose: "`spec.ipAllowlist`, `spec.allowedClients`",
  },
  {
    group: "monitoring.coreos.com",
    resources: ["servicemonitors"],
    verbs: ["get", "create", "patch", "delete"],
    features: [],
    purpose: "`spec.metrics.serviceMonitor`",
  },
  {
    group: "rbac.authorization.k8s.io",
    resources: ["roles", "rolebindings"],
    verbs: ["get", "list", "watch", "create", "patch"],
    features: [],
    purpose: "grant the agents their permissions",
  },
  {
    group: "coordination.k8s.io",
    resources: ["leases"],
    verbs: ["get", "list", "watch", "create", "patch", "update"],
    features: [],
    purpose: "leader election; the agents' lock",
  },
  {
    group: "",
    resources: ["pods"],
    verbs: ["get", "list", "watch", "create", "patch"],
    features: [],
    purpose:
      "read reports; preflight checks and dry runs; upgrade agents; release Jobs' Pods; for agents",
  },
  {
    group: "",
    resources: ["pods/eviction"],
    verbs: ["create"],
    features: [],
    purpose: "rolling restarts; replace stuck Pods; release claims held by finished restore Pods",
  },
  {
    group: "",
    resources: ["pods/log"],
    verbs: ["get"],
    features: JOB_FEATURES,
    purpose: "read the progress of the operator's Jobs. Without it, a Job shows none, and its " +
      "[deadline](backup-restore.md#jobs) is never extended",
  },
  {
    group: "",
    resources: ["pods/resize"],
    verbs: ["patch"],
    features: [],
    purpose: "resize in place",
  },
  {
    group: "",
    resources: ["persistentvolumeclaims"],
    verbs: ["get", "create", "patch"],
    features: [],
    purpose:
      "volume expansion; `deletionPolicy: Delete`; `initFrom`; move onto volumes; for agents",
  },
  {
    group: "",
    resources: ["events"],
    verbs: ["list", "create"],
    features: [],
    purpose: "emit Events; explain stuck Pods",
  },
  {
    group: "",
    resources: ["nodes"],
    verbs: ["get"],
    features: [],
    purpose: "confirm that a node is out of service; check capacity before rolling restarts; " +
      "read the members' zones. [Optional](install-variants.md#watch-selected-namespaces) in a " +
      "namespaced installation",
  },
  {
    group: "",
    resources: ["secrets"],
    verbs: ["get", "create", "patch"],
    features: [],
    purpose: "generate passwords; update connection Secrets and CAs; check referenced keys; for " +
      "agents",
  },
  {
    group: "",
    resources: ["resourcequotas"],
    verbs: ["list"],
    features: [],
    purpose: "check that a member's new Pod fits every quota, before the old one is stopped",
  },
  {
    group: "snapshot.storage.k8s.io",
    resources: ["volumesnapshots"],
    verbs: ["get", "create", "patch", "delete"],
    features: ["backups"],
    purpose: "take snapshot Backups, and copy a restored volume for the other members; retention",
  },
];

/** The permissions of the core and the selected features. */
export function permissionsFor(selected: readonly Feature[]): Permission[] {
  return PERMISSIONS.filter(({ features }) =>
    features.length === 0 || features.some((feature) => selected.includes(feature))
  );
}
