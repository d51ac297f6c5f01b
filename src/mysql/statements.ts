// The statements with which the agent changes its local server without MySQL Shell. They fence the
// server, start and stop Group Replication, and undo an interrupted group
// creation. Nothing here connects to another member.

import { suspendEventScheduler } from "./event-scheduler.ts";
import { randomInt } from "node:crypto";
import { ADD_FENCE_MARKER_SQL, REMOVE_FENCE_MARKER_SQL } from "./clients/fencing.ts";
import { CREATE_CLUSTER_MARKER_CHANNEL, METADATA_SCHEMA } from "./queries.ts";
import { ifChannelExists } from "./replication/channel.ts";
import type { Session } from "./session.ts";

/**
 * The timeout is long, because START GROUP_REPLICATION takes a minute to fail if the other members
 * reject this server's recovery password.
 */
const START_TIMEOUT_MS = 180_000;
const STOP_TIMEOUT_MS = 120_000;
const CATCH_UP_TIMEOUT_MS = 24 * 60 * 60_000;

/** Makes the server reject all writes, including root's. @throws SqlError */
export async function enableSuperReadOnly(session: Session): Promise<void> {
  await session.query("SET GLOBAL super_read_only = ON");
}

/** Makes the server writable again. Run it on a primary only. @throws SqlError */
export async function disableReadOnly(session: Session): Promise<void> {
  await session.query("SET GLOBAL read_only = OFF");
}

/** Disconnects and rejects all clients except those with CONNECTION_ADMIN. @throws SqlError */
export async function enterOfflineMode(session: Session): Promise<void> {
  await session.query(`SET ${ADD_FENCE_MARKER_SQL}, GLOBAL offline_mode = ON`);
}

/**
 * Stops clients and scheduled events. A commit that begins while the server leaves the group would
 * delay the shutdown by a minute.
 * @throws SqlError
 */
export async function prepareForShutdown(session: Session): Promise<void> {
  await enterOfflineMode(session);
  await suspendEventScheduler(session);
}

/** Accepts clients again. @throws SqlError */
export async function leaveOfflineMode(session: Session): Promise<void> {
  await session.query(`SET ${REMOVE_FENCE_MARKER_SQL}, GLOBAL offline_mode = OFF`);
}

/**
 * Makes the server reject new clients through `init_connect`, which works even if offline_mode is
 * off. It is safe to call in any state of Group Replication.
 * @throws SqlError
 */
export async function rejectNewClients(session: Session): Promise<void> {
  await session.query(`SET ${ADD_FENCE_MARKER_SQL}`);
}

/**
 * Waits until the server has applied every transaction that the group has agreed on so far. This is
 * needed because a member reports ONLINE slightly before it has applied them all. The server must
 * be part of the group's majority. The wait grows with the length of its applier queue.
 * @throws SqlError
 */
export async function waitUntilCaughtUpWithGroup(
  session: Session,
  timeoutMs = CATCH_UP_TIMEOUT_MS,
): Promise<void> {
  await session.query(
    `SET SESSION group_replication_consistency = 'BEFORE', wait_timeout = ${timeoutMs / 1000}`,
  );
  // This query does the waiting. It reads an arbitrary table, because consistency level BEFORE
  // delays only statements that read a table.
  await session.query(
    "SELECT COUNT(*) FROM mysql_innodb_cluster_metadata.clusters",
    [],
    timeoutMs,
  );
}

/**
 * The values of group_replication_member_weight for members that should not become the primary. They
 * also act as markers, because users are unlikely to choose them. An agent that finds one after a
 * restart assumes that it lowered the weight earlier, and may restore the normal weight.
 */
export const LOWERED_WEIGHTS = { unfit: 1, stale: 2, behind: 3 } as const;
const DEFAULT_WEIGHT = 50;

const ELECTION_WEIGHT_SQL = `SELECT @@global.group_replication_member_weight weight,
  (SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables
    WHERE VARIABLE_NAME = 'group_replication_member_weight') persisted`;

/**
 * Sets the election weight to `lowered`, but not above the member's own weight. Without `lowered`,
 * restores the own weight. Returns the own weight, to be passed as `known` next time. If that is
 * lost, the persisted weight or the default counts.
 * @throws SqlError
 */
export async function adjustElectionWeight(
  session: Session,
  lowered?: number,
  known?: number,
): Promise<number> {
  const [row] = await session.query(ELECTION_WEIGHT_SQL);
  const current = Number(row?.weight);
  const isLowered = Object.values<number>(LOWERED_WEIGHTS).includes(current);
  const own = isLowered ? known ?? Number(row?.persisted ?? DEFAULT_WEIGHT) : current;
  const wanted = Math.min(own, lowered ?? own);
  if (wanted !== current) {
    await session.query(`SET GLOBAL group_replication_member_weight = ${wanted}`);
  }
  return own;
}

/**
 * Starts Group Replication with the persisted settings, and waits for the join.
 * @throws SqlError
 */
export async function startGroupReplication(session: Session): Promise<void> {
  await session.query("START GROUP_REPLICATION", [], START_TIMEOUT_MS);
}

/**
 * Starts Group Replication on an expelled member. It first changes the letter case of
 * group_replication_local_address, without persisting the change.
 *
 * The new spelling prevents a write stall. The other members keep trying to reconnect to the
 * expelled member's address, and their delay between attempts grows by a second each time. If the
 * member rejoined with the same spelling, writes would stall until their next attempt. They treat a
 * new spelling as a new address, and connect to it at once.
 * @throws SqlError
 */
export async function startGroupReplicationWithRandomAddressCase(session: Session): Promise<void> {
  const [row] = await session.query("SELECT @@group_replication_local_address address");
  const address = randomizeLetterCase(String(row?.address), () => randomInt(2) === 1);
  await session.query("SET GLOBAL group_replication_local_address = ?", [address]);
  await startGroupReplication(session);
}

/**
 * Returns the address with the case of its letters changed at random. The result still names the
 * same host, because DNS is case-insensitive.
 */
export function randomizeLetterCase(address: string, isUpper: () => boolean): string {
  const changed = address.replace(
    /[a-z]/gi,
    (letter) => isUpper() ? letter.toUpperCase() : letter.toLowerCase(),
  );
  return changed === address && /[a-z]/i.test(address)
    ? randomizeLetterCase(address, isUpper)
    : changed;
}

/**
 * Reloads the TLS certificates. Open connections are not affected.
 * @throws SqlError if the certificates are unusable
 */
export async function reloadTls(session: Session): Promise<void> {
  await session.query("ALTER INSTANCE RELOAD TLS");
}

/**
 * Makes the password of the session's account never expire. Run it on the primary only.
 * @throws SqlError
 */
export async function disablePasswordExpiry(session: Session): Promise<void> {
  await session.query("ALTER USER CURRENT_USER() PASSWORD EXPIRE NEVER");
}

/**
 * Commits a transaction that changes no data but uses up the group's next GTID. Run it on a primary
 * only. On a server outside the group it would create an errant transaction, because
 * super_read_only does not block this statement.
 * @throws SqlError
 */
export async function writeEmptyTransaction(session: Session): Promise<void> {
  await session.query("FLUSH OPTIMIZER_COSTS");
}

/**
 * Runs STOP GROUP_REPLICATION. This makes the server leave the group. It also clears the ERROR
 * state and cancels an automatic rejoin.
 * @throws SqlError
 */
export async function stopGroupReplication(
  session: Session,
  timeoutMs = STOP_TIMEOUT_MS,
): Promise<void> {
  await session.query("STOP GROUP_REPLICATION", [], timeoutMs);
}

/**
 * Starts applying the relay log of a server outside the group. Does nothing if the applier is
 * already running.
 * @throws SqlError
 */
export async function startApplier(session: Session): Promise<void> {
  const sql = "START REPLICA SQL_THREAD FOR CHANNEL 'group_replication_applier'";
  await session.query(sql, [], START_TIMEOUT_MS);
}

/** Stops the applier thread that `startApplier` started. @throws SqlError */
export async function stopApplier(session: Session): Promise<void> {
  const sql = "STOP REPLICA SQL_THREAD FOR CHANNEL 'group_replication_applier'";
  await session.query(sql, [], STOP_TIMEOUT_MS);
}

/**
 * Deletes the relay log of a stopped member if the server has executed all of it. A joining server
 * reads that log before it asks for a donor, and skips a transaction no faster than it applies one.
 * @throws SqlError
 */
export async function purgeAppliedRelayLog(session: Session): Promise<void> {
  const [row] = await session.query(
    `SELECT GTID_SUBSET(RECEIVED_TRANSACTION_SET, @@global.gtid_executed) isApplied
       FROM performance_schema.replication_connection_status
      WHERE CHANNEL_NAME = 'group_replication_applier' AND RECEIVED_TRANSACTION_SET <> ''`,
  );
  if (Number(row?.isApplied) !== 1) return;
  await session.query("RESET REPLICA FOR CHANNEL 'group_replication_applier'", [], STOP_TIMEOUT_MS);
}

const RESET_APPLIER_SQL = "RESET REPLICA ALL FOR CHANNEL 'group_replication_applier'";

/**
 * Discards the unapplied transactions and the applier error of a stopped member.
 * @throws SqlError
 */
export async function discardRelayLog(session: Session): Promise<void> {
  await session.query(RESET_APPLIER_SQL, [], STOP_TIMEOUT_MS);
}

/**
 * Undoes an interrupted `dba.createCluster()`, so that the call can run again. It also resets
 * gtid_executed to the empty set. On a server restored from a backup, it resets gtid_executed to
 * the backup's GTID set, `restored`, instead.
 *
 * Call this only while the Cluster's status.bootstrap.at is unset. Once that field is set, clients
 * may have written to the group, and the reset would erase the GTIDs of their transactions.
 * @throws SqlError
 */
export async function undoCreateCluster(
  session: Session,
  server: { serverId: number; version: string },
  restored?: string,
): Promise<void> {
  await stopGroupReplication(session);
  await eraseGroupState(session, server.version, [
    `DROP USER IF EXISTS 'mysql_innodb_cluster_${server.serverId}'@'%'`,
    `RESET REPLICA ALL FOR CHANNEL '${CREATE_CLUSTER_MARKER_CHANNEL}'`,
    "RESET REPLICA ALL FOR CHANNEL 'group_replication_recovery'",
    ...restored === undefined ? [] : [`SET GLOBAL gtid_purged = '${restored}'`],
  ]);
}

/**
 * Removes the metadata, the relay log, the binary logs and the GTID set of a server outside the
 * group, so that nothing takes it for a member. `more` runs last, also without the binary log.
 * @throws SqlError
 */
export async function eraseGroupState(
  session: Session,
  version: string,
  more: readonly string[] = [],
): Promise<void> {
  // DROP SCHEMA IF EXISTS fails if only the directory exists, as it does after an interrupted clone.
  const schemas = await session.query(`SHOW SCHEMAS LIKE '${METADATA_SCHEMA}'`);
  for (
    const statement of [
      "SET SESSION sql_log_bin = 0",
      "SET GLOBAL super_read_only = OFF",
      ...schemas.length > 0 ? [`DROP SCHEMA IF EXISTS ${METADATA_SCHEMA}`] : [],
      RESET_APPLIER_SQL,
      /^8\.(0|1)\./.test(version) ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS",
      ...more,
      "SET GLOBAL super_read_only = ON",
      "SET SESSION sql_log_bin = 1",
    ]
  ) {
    await ifChannelExists(session.query(statement, [], STOP_TIMEOUT_MS));
  }
}

/** Drops the metadata on all members. Run it on the primary only. @throws SqlError */
export async function dropMetadata(session: Session): Promise<void> {
  await session.query(`DROP SCHEMA IF EXISTS ${METADATA_SCHEMA}`, [], STOP_TIMEOUT_MS);
}
