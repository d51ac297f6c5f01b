// What one reconcile of a Cluster's Databases and Users has observed, and the verdicts that it gives.

import type { ApplicationsReport } from "../../api/agent/applications.ts";
import type { ApplicationReason } from "../../api/application/common-fields.ts";
import type { Database } from "../../api/application/database.ts";
import type { User } from "../../api/application/user.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { ConfigMap } from "../../api/kinds.ts";
import type { KubeObject } from "../../kube/object.ts";

export type ApplicationObject = Database | User;

export type Verdict = { readonly reason: ApplicationReason; readonly message: string };

export type ApplicationsSnapshot = {
  readonly clusterName: string;
  readonly cluster: Cluster | undefined;
  readonly databases: readonly Database[];
  readonly users: readonly User[];
  readonly configMap: ConfigMap | undefined;
  /** The report of the agent on the writable primary. */
  readonly report: ApplicationsReport | undefined;
  /** True shortly after the last report disappeared, as during a switchover. */
  readonly isReportDue: boolean;
  readonly now: number;
};

export const uidOf = ({ metadata }: KubeObject): string => metadata.uid ?? "";
export const isDeleting = ({ metadata }: KubeObject): boolean =>
  metadata.deletionTimestamp !== undefined;

/**
 * Whether deleting the object drops its database or account. A standby cannot drop a database, and
 * a drop that waited for its promotion would then replicate to the other site.
 */
export function dropsOnDeletion(object: ApplicationObject, cluster: Cluster | undefined): boolean {
  const isStandby = cluster?.spec?.replica?.enabled || cluster?.status?.replica?.role === "Standby";
  return object.spec?.deletionPolicy === "Delete" && !(object.kind === "Database" && isStandby);
}
