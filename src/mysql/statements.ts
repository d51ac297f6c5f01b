// The few statements by which the agent changes a server itself, without MySQL Shell: its own server's
// read-only switches, starting and stopping its own member, ending client connections, and undoing a
// group that was never recorded. Nothing here touches another member.

import { randomInt } from "node:crypto";
import { ADMIT, REFUSE } from "./client-fencing.ts";
import { CREATING_CHANNEL } from "./queries.ts";
import { type Session, sqlErrno } from "./session.ts";

/** Longest that START GROUP_REPLICATION was seen to take is a minute: peers that refuse the login. */
const START_LIMIT_MS = 180_000;
const STOP_LIMIT_MS = 120_000;
const CATCH_UP_LIMIT_MS = 24 * 60 * 60_000;

/** Makes the server refuse writes of everybody, also of root. @throws SqlError */
export async function fence(session: Session): Promise<void> {
  await session.query("SET GLOBAL super_read_only = ON");
}

/** Takes writes again. Only for a primary: nothing else may be written to. @throws SqlError */
export async function liftFence(session: Session): Promise<void> {
  await session.query("SET GLOBAL read_only = OFF");
}

/** Lets administrators in only (CONNECTION_ADMIN), and ends everybody else's connections. @throws SqlError */
export async function enterOfflineMode(session: Session): Promise<void> {
  await session.query(`SET ${REFUSE}, GLOBAL offline_mode = ON`);
}

/** Lets clients in. @throws SqlError */
export async function leaveOfflineMode(session: Session): Promise<void> {
  await session.query(`SET ${ADMIT}, GLOBAL offline_mode = OFF`);
}

/** Lets no more clients in, whoever ends offline_mode; harmless at any moment. @throws SqlError */
export async function refuseClients(session: Session): Promise<void> {
  await session.query(`SET ${REFUSE}`);
}

/**
 * Returns when the server, which must be in the majority, has applied all that the group had agreed on by now: it calls
 * itself ONLINE a little earlier. Takes as long as its queue. @throws SqlError
 */
export async function catchUp(session: Session): Promise<void> {
  await session.query(
    `SET SESSION group_replication_consistency = 'BEFORE', wait_timeout = ${
      CATCH_UP_LIMIT_MS / 1000
    }`,
  );
  // Reads of tables wait, of anything else they do not.
  await session.query(
    "SELECT COUNT(*) FROM mysql_innodb_cluster_metadata.clusters",
    [],
    CATCH_UP_LIMIT_MS,
  );
}

/** The agent's mark: nobody else sets it, so that an agent that comes after knows that it may take it back. */
const LEAST_WEIGHT = 1;

/** Another member is elected, if there is one. @throws SqlError */
export async function weighLeast(session: Session): Promise<void> {
  await session.query(`SET GLOBAL group_replication_member_weight = ${LEAST_WEIGHT}`);
}

/** Takes that back: the weight is again what the AdminAPI has persisted, or the default. @throws SqlError */
export async function weighAgain(session: Session): Promise<void> {
  const [row] = await session.query(
    `SELECT @@global.group_replication_member_weight weight,
      (SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables
        WHERE VARIABLE_NAME = 'group_replication_member_weight') persisted`,
  );
  if (Number(row?.weight) !== LEAST_WEIGHT) return;
  const weight = row?.persisted === null ? "DEFAULT" : Number(row?.persisted);
  await session.query(`SET GLOBAL group_replication_member_weight = ${weight}`);
}

/** Starts the member with the settings that the AdminAPI persisted. Returns when it joined. @throws SqlError */
export async function startGroupReplication(session: Session): Promise<void> {
  await session.query("START GROUP_REPLICATION", [], START_LIMIT_MS);
}

/**
 * The same for a member that its group no longer has. The others go on trying to connect to the address that it had, each
 * time a second later, and writes wait for that when it joins. An address that is spelt in another way is new to them, and
 * they connect at once. It is not persisted. @throws SqlError
 */
export async function startUnderNewAddress(session: Session): Promise<void> {
  const [row] = await session.query("SELECT @@group_replication_local_address address");
  const address = respell(String(row?.address), () => randomInt(2) === 1);
  await session.query("SET GLOBAL group_replication_local_address = ?", [address]);
  await startGroupReplication(session);
}

/** Host names are the same in upper and lower case. */
export function respell(address: string, isUpper: () => boolean): string {
  const changed = address.replace(
    /[a-z]/gi,
    (letter) => isUpper() ? letter.toUpperCase() : letter.toLowerCase(),
  );
  return changed === address && /[a-z]/i.test(address) ? respell(address, isUpper) : changed;
}

/** Reads the certificates anew; open connections stay as they are. @throws SqlError if they cannot be used */
export async function reloadTls(session: Session): Promise<void> {
  await session.query("ALTER INSTANCE RELOAD TLS");
}

/** The password of the account that asks never expires, at any member. Only for a primary. @throws SqlError */
export async function expireNever(session: Session): Promise<void> {
  await session.query("ALTER USER CURRENT_USER() PASSWORD EXPIRE NEVER");
}

/** Writes a transaction that changes nothing to the binary log, with the next GTID of the group. @throws SqlError */
export async function writeNothing(session: Session): Promise<void> {
  await session.query("FLUSH OPTIMIZER_COSTS");
}

/** Leaves the group, or ends an ERROR state or an automatic rejoin. @throws SqlError */
export async function stopGroupReplication(
  session: Session,
  limitMs = STOP_LIMIT_MS,
): Promise<void> {
  await session.query("STOP GROUP_REPLICATION", [], limitMs);
}

/** Starts applying the relay log of a server outside any group; it may be running. @throws SqlError */
export async function startApplier(session: Session): Promise<void> {
  const sql = "START REPLICA SQL_THREAD FOR CHANNEL 'group_replication_applier'";
  await session.query(sql, [], START_LIMIT_MS);
}

/** Stops what `startApplier` started. @throws SqlError */
export async function stopApplier(session: Session): Promise<void> {
  const sql = "STOP REPLICA SQL_THREAD FOR CHANNEL 'group_replication_applier'";
  await session.query(sql, [], STOP_LIMIT_MS);
}

const FORGET_RECEIVED = "RESET REPLICA ALL FOR CHANNEL 'group_replication_applier'";

/** Throws away what a stopped member received and has not applied, and with it what it failed at. @throws SqlError */
export async function forgetReceived(session: Session): Promise<void> {
  await session.query(FORGET_RECEIVED, [], STOP_LIMIT_MS);
}

/**
 * Takes back what an interrupted create-cluster did, so that it can run again on an empty server, or on one with the data of
 * a backup, which has exactly the transactions `restored`. Only for a group whose creation was never recorded: no client was
 * ever sent to it. @throws SqlError
 */
export async function undoCreate(
  session: Session,
  server: { serverId: number; version: string },
  restored?: string,
): Promise<void> {
  const before82 = /^8\.(0|1)\./.test(server.version);
  await stopGroupReplication(session);
  for (
    const statement of [
      "SET SESSION sql_log_bin = 0",
      "SET GLOBAL super_read_only = OFF",
      "SET GLOBAL read_only = OFF",
      "DROP SCHEMA IF EXISTS mysql_innodb_cluster_metadata",
      `DROP USER IF EXISTS 'mysql_innodb_cluster_${server.serverId}'@'%'`,
      `RESET REPLICA ALL FOR CHANNEL '${CREATING_CHANNEL}'`,
      FORGET_RECEIVED,
      "RESET REPLICA ALL FOR CHANNEL 'group_replication_recovery'",
      before82 ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS",
      ...restored === undefined ? [] : [`SET GLOBAL gtid_purged = '${restored}'`],
      "SET GLOBAL super_read_only = ON",
      "SET SESSION sql_log_bin = 1",
    ]
  ) {
    await session.query(statement, [], STOP_LIMIT_MS).catch((error: unknown) => {
      if (sqlErrno(error) !== NO_SUCH_CHANNEL) throw error;
    });
  }
}

const NO_SUCH_CHANNEL = 3074;
const GONE = 1094; // the connection ended by itself
const NOT_OURS_TO_END = [1095, 1227]; // a system account

/**
 * Ends the connections of applications; not those of the server, the group, the agent and administrators such as root,
 * nor one that is still logging in: it may be the agent's or MySQL Shell's. @throws SqlError
 */
export async function endClientConnections(session: Session, agentUser: string): Promise<number> {
  const rows = await session.query(
    `SELECT PROCESSLIST_ID id FROM performance_schema.threads
      WHERE TYPE = 'FOREGROUND' AND PROCESSLIST_ID <> CONNECTION_ID() AND PROCESSLIST_USER IS NOT NULL
        AND PROCESSLIST_USER NOT IN (?, 'event_scheduler', 'system user', 'unauthenticated user')
        AND PROCESSLIST_USER NOT IN (SELECT USER FROM mysql.global_grants WHERE PRIV = 'SYSTEM_USER')
        AND PROCESSLIST_USER NOT LIKE 'mysql.%'
        AND PROCESSLIST_USER NOT LIKE 'mysql\\_innodb\\_cluster\\_%'`,
    [agentUser],
  );
  let ended = 0;
  for (const { id } of rows) {
    try {
      await session.query(`KILL CONNECTION ${Number(id)}`);
      ended++;
    } catch (error) {
      if (![GONE, ...NOT_OURS_TO_END].includes(sqlErrno(error) ?? 0)) throw error;
    }
  }
  return ended;
}
