// Finds out whether the local copy of the InnoDB Cluster metadata has been dropped, or has been
// replaced by another Cluster's metadata. Group Replication keeps running without valid metadata,
// but joins, rejoins and switchovers fail.

import { MAX_MEMBERS } from "../../api/names.ts";
import type { AdminApiMetadata, DataFacts } from "../../mysql/queries.ts";
import { type Facts, stateOf } from "../decide/facts.ts";
import { addressOfOrdinal, type Identity } from "../settings.ts";

type MetadataCheckInput = Pick<Facts, "cluster" | "local">;

/** Describes how the metadata is damaged. Undefined if it is intact or need not exist yet. */
export function describeMetadataDamage(
  { cluster, local }: MetadataCheckInput,
  { executed, groupName, metadata, userSchemas }: DataFacts,
  identity: Identity,
): string | undefined {
  if (local.server !== "up" || cluster?.bootstrap.at === undefined) return undefined;
  // Do not report damaged metadata in two cases. A server that belongs to another group is reported
  // as "ForeignData" instead. A joining server may not have received the metadata yet.
  const state = stateOf(local.member);
  if (groupName !== cluster.bootstrap.groupName || state === "RECOVERING") return undefined;
  const isMissing = metadata === undefined || metadata.clusters.length === 0;
  // An unfinished clone may have left some databases, but no GTIDs.
  if (isMissing && state !== "ONLINE" && (userSchemas === 0 || executed === "")) return undefined;
  const damage = isMissing
    ? "was dropped or emptied"
    : describeForeignMetadata(metadata, groupName, identity);
  if (damage === undefined) return undefined;
  return `mysql_innodb_cluster_metadata ${damage}. Switchovers fail and a restarted member cannot ` +
    "rejoin, so do not restart any member. Approve the plan RebuildMetadata in status.plans. If there " +
    "is none, end any pause, or follow deploy/docs/troubleshooting.md";
}

/** Whether `host:port` is the address of one of the Cluster's possible members. */
export function isMemberAddress(identity: Identity, address: string): boolean {
  return Array.from({ length: MAX_MEMBERS }, (_, n) => addressOfOrdinal(identity, n)).includes(
    address,
  );
}

/**
 * Describes the part of the metadata that belongs to another Cluster, or returns undefined if there
 * is none. If `groupName` is "", only the member addresses are checked.
 */
export function describeForeignMetadata(
  { clusters, instances }: AdminApiMetadata,
  groupName: string,
  identity: Identity,
): string | undefined {
  const outside = instances.find(({ address }) => !isMemberAddress(identity, address));
  const isOtherGroup = groupName !== "" && clusters.length > 0 &&
    clusters.every((one) => one.groupName !== groupName);
  if (isOtherGroup) return "was overwritten by that of another Cluster";
  return outside && `names ${outside.address.slice(0, 300)}, which is not a member of this Cluster`;
}
