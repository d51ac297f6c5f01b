// Connects to and stops the temporary mysqld that runs in the Pod of a backup or restore Job. That
// server belongs to no replication group.

import { type Clock, pollUntil } from "../base/clock.ts";
import { isRecoveryAccount } from "../mysql/archive/logged-statements.ts";
import {
  ACCESS_DENIED,
  type Login,
  openSession,
  type Session,
  sqlErrno,
} from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";

export type TemporaryServer = {
  readonly login: Login;
  readonly server: Endpoint;
  /** Returns the server's exit code, or undefined while it runs. */
  readonly exitCode: () => Promise<string | undefined>;
  readonly clock: Clock;
};

/**
 * How long the temporary mysqld may take to start or stop. It must cover the crash recovery of a
 * large database.
 */
const START_STOP_TIMEOUT_MS = 3_600_000;
const POLL_INTERVAL_MS = 250;
/** A Job's session is idle while the Job waits for the storage or for another server. */
export const KEEP_IDLE_SESSION_SQL = "SET SESSION wait_timeout = 172800";
export const SESSION_TIMEOUTS = { connectTimeoutMs: 10_000, queryTimeoutMs: 60_000 };

/** Waits until the server accepts a session. @throws if it exits or rejects the login */
export async function waitForTemporaryServer(
  { clock, exitCode, login, server }: TemporaryServer,
  signal: AbortSignal,
): Promise<Session> {
  const deadline = clock.monotonic() + START_STOP_TIMEOUT_MS;
  for (;;) {
    try {
      const session = await openSession({ server, login, ...SESSION_TIMEOUTS, clock });
      // A server that is about to restart may still accept a login, so test the session.
      await session.query(KEEP_IDLE_SESSION_SQL);
      return session;
    } catch (error) {
      if (clock.monotonic() > deadline || sqlErrno(error) === ACCESS_DENIED) throw error;
    }
    const code = await exitCode();
    if (code !== undefined) {
      throw new Error(
        `the Job's temporary mysqld exited with code ${code}: see the log of its container`,
      );
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

/** Shuts the server down. Its files are safe to copy only after a clean shutdown. */
export async function stopTemporaryServer(
  session: Session,
  { clock, exitCode }: TemporaryServer,
  signal: AbortSignal,
): Promise<void> {
  await session.query("SHUTDOWN");
  session.close();
  const poll = { clock, signal, intervalMs: POLL_INTERVAL_MS, timeoutMs: START_STOP_TIMEOUT_MS };
  await pollUntil(async () => await exitCode() !== undefined, poll);
  const code = await exitCode();
  if (code !== "0") {
    throw new Error(
      `the Job's temporary mysqld did not shut down cleanly (exit code ${code ?? "unknown"})`,
    );
  }
}

/**
 * Drops the AdminAPI metadata, recovery accounts and replication channels of the group that the
 * data came from. A restored server must not have them. The statements are not written to the
 * binary log, so they get no GTIDs.
 */
export async function removeGroupReplicationState(session: Session): Promise<void> {
  await session.query("SET SESSION sql_log_bin = 0");
  for (const { name } of await session.query(METADATA_SCHEMAS_SQL)) {
    await session.query(`DROP SCHEMA \`${name}\``);
  }
  const accounts = await session.query(RECOVERY_ACCOUNTS_SQL);
  for (const { user, host } of accounts.filter(({ user }) => isRecoveryAccount(String(user)))) {
    await session.query("DROP USER ?@?", [String(user), String(host)]);
  }
  await session.query("RESET REPLICA ALL");
}

const METADATA_SCHEMAS_SQL = `SELECT SCHEMA_NAME name FROM information_schema.SCHEMATA
  WHERE SCHEMA_NAME LIKE 'mysql\\_innodb\\_cluster\\_metadata%' ORDER BY name`;
const RECOVERY_ACCOUNTS_SQL =
  "SELECT user, host FROM mysql.user WHERE user LIKE 'mysql\\_innodb\\_cluster\\_%'";
