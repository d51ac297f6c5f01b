// Finds transactions that a reboot from complete outage has discarded, but that a server still has.
// The rebooted group reuses their GTIDs for new transactions, so comparing GTID sets does not
// reveal them. The server would then rejoin with rows that no other member has.
//
// The check relies on marker transactions. Before a reboot, MySQL Shell creates an account on the
// member that reboots the group, and the resulting transactions are the markers. Their GTIDs
// contain that member's server_uuid instead of the group's UUID, so they cannot be confused with
// the reused GTIDs. If a server missed the reboot and has no marker, its data is from before the
// reboot.

import type { GroupRebootRecord } from "../../api/cluster/cluster.ts";
import {
  countTransactions,
  filterGtidsBySource,
  unionGtidSets,
} from "../../mysql/replication/gtid.ts";
import { subtractGtids } from "../../mysql/queries.ts";
import { withoutRebootRecords } from "../../mysql/replication/reboot-record.ts";
import type { Session } from "../../mysql/session.ts";
import type { Facts } from "../decide/facts.ts";

/** One server's server_uuid, Pod and GTID set (`mine`), and the group's GTID set (`theirs`). */
export type GtidSetsToCompare = {
  readonly uuid: string;
  readonly pod: string;
  readonly mine: string;
  readonly theirs: string;
};

/**
 * Lists the group's forced reboots, oldest first. A Cluster that was recreated on its volumes has
 * lost them from its status, so the servers' metadata counts too.
 */
export function listForcedReboots(
  { cluster, local, peers }: Pick<Facts, "cluster" | "local" | "peers">,
): GroupRebootRecord[] {
  const inStatus = cluster?.restarts ?? [];
  const onServers = [
    local.server === "up" ? local.data?.metadata : undefined,
    ...peers.map((peer) => peer.reachable ? peer.data.metadata : undefined),
  ].flatMap((metadata) =>
    metadata?.clusters[0]?.groupName === cluster?.bootstrap.groupName ? metadata?.reboots ?? [] : []
  );
  const keyOf = ({ at, gtids, serverUuid }: GroupRebootRecord): string => at + serverUuid + gtids;
  const forgotten = new Map(onServers.map((reboot) => [keyOf(reboot), reboot]));
  for (const reboot of inStatus) forgotten.delete(keyOf(reboot));
  return [...[...forgotten.values()].toSorted((a, b) => a.at < b.at ? -1 : 1), ...inStatus];
}

/**
 * Returns the GTIDs of the transactions that the server still has, although a reboot of the group
 * discarded them. Returns "" if there are none.
 * @throws SqlError
 */
export async function findDiscardedGtids(
  session: Session,
  { mine, pod, theirs, uuid }: GtidSetsToCompare,
  restarts: readonly GroupRebootRecord[],
): Promise<string> {
  const parts: string[] = [];
  for (const { gtids, serverUuid, without } of restarts) {
    // Check only servers that missed this reboot (listed in `without`). The code below treats a
    // server as outdated if it lacks the transactions written at the reboot (`markers`). That could
    // be a false alarm for other servers, because a joining server can receive the group's newer
    // transactions before the markers.
    if (!without.includes(uuid) && !without.includes(pod)) continue;
    const markers = filterGtidsBySource(await subtractGtids(session, theirs, gtids), serverUuid);
    const missingMarkers = await subtractGtids(session, markers, mine);
    const predatesReboot = markers !== "" &&
      countTransactions(missingMarkers) === countTransactions(markers);
    if (predatesReboot) parts.push(await subtractGtids(session, mine, gtids));
  }
  // A joining server receives the record of the reboot before the markers.
  return withoutRebootRecords(unionGtidSets(...parts));
}

/**
 * Returns each server's discarded GTIDs in a complete outage, when the group's GTID set is unknown.
 * The newest reboot is checked first, and a server that it left out is no evidence for older ones.
 * Otherwise, after a reboot from a server that was itself left out, each side would exclude the
 * other.
 * @throws SqlError
 */
export async function findDiscardedGtidsInOutage(
  session: Session,
  servers: readonly Omit<GtidSetsToCompare, "theirs">[],
  restarts: readonly GroupRebootRecord[],
): Promise<string[]> {
  const discarded = servers.map(() => "");
  for (const restart of restarts.toReversed()) {
    const kept = servers.filter((_, index) => discarded[index] === "");
    const theirs = unionGtidSets(...kept.map(({ mine }) => mine));
    for (const [index, server] of servers.entries()) {
      const found = await findDiscardedGtids(session, { ...server, theirs }, [restart]);
      discarded[index] = unionGtidSets(discarded[index] ?? "", found);
    }
  }
  return discarded;
}
