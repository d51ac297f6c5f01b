// Finds transactions on a server that an approved reboot of the group discarded. The group has
// since reused their GTIDs for other transactions, so a plain GTID comparison would miss them, and
// the member would rejoin with rows that no other member has.
//
// Before a reboot, MySQL Shell creates an account on the seed with binary logging on. That leaves
// marker transactions under the seed's own server_uuid. A member that was left out of the reboot
// and has none of these markers still has the old history.

import type { GroupRebootRecord } from "../../api/cluster/cluster.ts";
import {
  countTransactions,
  filterGtidsBySource,
  unionGtidSets,
} from "../../mysql/replication/gtid.ts";
import { subtractGtids } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";

/** `mine` is the GTID set of the server with this UUID. `theirs` is the other members' GTID set. */
export type GtidComparison = {
  readonly uuid: string;
  readonly mine: string;
  readonly theirs: string;
};

/**
 * Returns the server's transactions that a reboot of the group discarded, or "". @throws SqlError
 */
export async function findDiscardedGtids(
  session: Session,
  { mine, theirs, uuid }: GtidComparison,
  restarts: readonly GroupRebootRecord[],
): Promise<string> {
  const parts: string[] = [];
  for (const { gtids, serverUuid, without } of restarts) {
    // Check only members that were left out of this reboot. A server that joins after the reboot
    // can briefly have new transactions but no marker transactions, so the check would wrongly
    // report its transactions as discarded.
    if (!without.includes(uuid)) continue;
    const markers = filterGtidsBySource(await subtractGtids(session, theirs, gtids), serverUuid);
    const missingMarkers = await subtractGtids(session, markers, mine);
    const predatesReboot = markers !== "" &&
      countTransactions(missingMarkers) === countTransactions(markers);
    if (predatesReboot) parts.push(await subtractGtids(session, mine, gtids));
  }
  return unionGtidSets(...parts);
}
