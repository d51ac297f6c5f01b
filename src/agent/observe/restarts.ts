// Finds transactions that a server still has, although a reboot of the group has discarded them.
// The rebooted group reuses their GTIDs for new transactions, so comparing GTID sets does not
// reveal them. The server would then rejoin with rows that no other member has.
//
// The check relies on marker transactions. Before a reboot, MySQL Shell creates an account on the
// member that reboots the group. This writes transactions (the markers) under that member's own
// server_uuid. A server that was left out of the reboot and has none of the markers still has the
// data from before the reboot.

import type { GroupRebootRecord } from "../../api/cluster/cluster.ts";
import {
  countTransactions,
  filterGtidsBySource,
  unionGtidSets,
} from "../../mysql/replication/gtid.ts";
import { subtractGtids } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";

/** One server's GTID set (`mine`) and server_uuid (`uuid`), and the group's GTID set (`theirs`). */
export type GtidSetsToCompare = {
  readonly uuid: string;
  readonly mine: string;
  readonly theirs: string;
};

/**
 * Returns the GTIDs of the transactions that the server still has, although a reboot of the group
 * discarded them. Returns "" if there are none.
 * @throws SqlError
 */
export async function findDiscardedGtids(
  session: Session,
  { mine, theirs, uuid }: GtidSetsToCompare,
  restarts: readonly GroupRebootRecord[],
): Promise<string> {
  const parts: string[] = [];
  for (const { gtids, serverUuid, without } of restarts) {
    // Skip this reboot unless the server was left out of it. Checking other servers could give a
    // false alarm. A joining server can briefly have the group's new transactions but not yet the
    // reboot's marker transactions (see the top of this file).
    if (!without.includes(uuid)) continue;
    const markers = filterGtidsBySource(await subtractGtids(session, theirs, gtids), serverUuid);
    const missingMarkers = await subtractGtids(session, markers, mine);
    const predatesReboot = markers !== "" &&
      countTransactions(missingMarkers) === countTransactions(markers);
    if (predatesReboot) parts.push(await subtractGtids(session, mine, gtids));
  }
  return unionGtidSets(...parts);
}
