// Offers the plan RecloneStandby for a standby that only a new copy of its source repairs.
// reclone.ts runs the plan once the user has approved it. Pure.

import { POD_PATHS, previousDataDirectory } from "../../api/agent/pod-paths.ts";
import { type RecoveryPlan, renderApprovalCommand } from "../../api/agent/recovery-plan.ts";
import { formatSourceAddress, type ReplicaReport } from "../../api/agent/replica.ts";
import type { ClusterSpec, ClusterStatus } from "../../api/cluster/cluster.ts";
import { differingServersOf, SOURCE_SERVER } from "../../api/cluster/verification.ts";
import { parseTime } from "../../base/clock.ts";
import { shortHash } from "../../base/hash.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { deriveInstances } from "../cluster/model/instances.ts";
import type { ClusterSnapshot } from "../cluster/model/snapshot.ts";
import type { RecloneOffer } from "../cluster/operations/cluster-plan.ts";
import type { EffectiveSpec } from "../cluster/operations/effective-spec.ts";

const WITHOUT_VOLUMES =
  "Only a new copy of the source repairs this standby, and a copy needs persistent volumes. Save " +
  "any rows that you need, delete the Cluster, and create it again with spec.initFrom.source";

export function deriveRecloneOffer(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
): RecloneOffer | undefined {
  const { metadata: { generation, name, namespace = "", uid }, status = {} } = snapshot.cluster;
  const report = findStandbyReport(snapshot, effective);
  const cause = report && classifyDamage(report, status);
  if (report === undefined || cause === undefined) return undefined;
  if (effective.context.hasEphemeralData) return { message: WITHOUT_VOLUMES };
  // A divergence without errant transactions is described only by its message.
  const errant = cause === "ReplicaDiverged" ? report.errant ?? report.message : "";
  const { bootstrap, reclone: last } = status;
  // The previous plan's hash makes a retry need a new approval.
  const hash = shortHash(
    JSON.stringify([uid, generation, bootstrap?.groupName, cause, errant, last?.plan]),
  );
  const cost = describeCost(effective.context.spec, report, hash);
  const plan: RecoveryPlan = { hash, action: "RecloneStandby", seed: "", members: [], cost };
  const failure = last?.state === "Failed" ? `The last reclone has failed: ${last.message}. ` : "";
  const message = `${failure}To replace this standby's data with a new copy of its source, read ` +
    `the cost in status.plans and run: ${
      renderApprovalCommand(hash, { clusterName: name, namespace })
    }`;
  return { plan, errant: report.errant, message };
}

/** The primary's report, if the spec and the report agree that this is a standby of one source. */
function findStandbyReport(
  snapshot: ClusterSnapshot,
  { context: { cluster, members, spec: { replica } }, stopping }: EffectiveSpec,
): ReplicaReport | undefined {
  if (!replica?.enabled || stopping !== undefined) return undefined;
  if (cluster.status?.bootstrap?.at === undefined) return undefined;
  const primaries = deriveInstances(cluster.metadata.name, members, snapshot)
    .filter(({ report, state }) => state === "Online" && report?.role === "primary");
  // If two members claim the role, one of the reports is out of date.
  const report = primaries.length === 1 ? primaries[0]?.report?.replica : undefined;
  const isCurrent = report?.enabled && report.source === formatSourceAddress(replica.source);
  return isCurrent && report.role === "Standby" ? report : undefined;
}

function classifyDamage(
  { needsCopy, state }: ReplicaReport,
  status: ClusterStatus,
): string | undefined {
  if (state === "ReplicaDiverged" || state === "SourceLogsPurged") return state;
  if (state === "ReplicationStopped" && needsCopy) return state;
  // A standby that does not follow may differ because it has the newer data.
  if (state !== "Following" && state !== "ReplicaLagging") return undefined;
  const difference = differingServersOf(status).find(({ name }) => name === SOURCE_SERVER);
  const isOfThisData = (parseTime(difference?.since) ?? 0) >=
    (parseTime(status.bootstrap?.at) ?? Infinity);
  return isOfThisData ? "DataDiffers" : undefined;
}

function describeCost(
  { archive }: ClusterSpec,
  { errant, source, state }: ReplicaReport,
  hash: string,
): string {
  const transactions = errant
    ? `the transactions ${describeGtidSet(errant)}, which the source lacks; `
    : state === "ReplicaDiverged"
    ? "the transactions that status.replica.message names; "
    : "";
  return [
    `Approve only if ${source} has the data that applications need.`,
    "All members stop, and serve no reads until the copy is complete.",
    `The standby loses ${transactions}every row that differs from the source's; and accounts ` +
    "that were created here without a User.",
    "It keeps its name, Services, passwords, CA, Users and Backups.",
    `Each member's previous data stays in ${previousDataDirectory(POD_PATHS.volume, hash)} until ` +
    "you delete it, so each volume needs space for both.",
    ...archive === undefined ? [] : ["Recovery to a time after the copy needs a new Backup."],
  ].join(" ");
}
