// The throw-away server of a Pod that makes or restores a backup. It runs beside the program and is of no group.

import type { Clock } from "../base/clock.ts";
import { isRecoveryAccount } from "../mysql/binlog/logged-statements.ts";
import {
  ACCESS_DENIED,
  type Login,
  openSession,
  type Session,
  sqlErrno,
} from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";

export type ScratchServer = {
  readonly login: Login;
  readonly server: Endpoint;
  /** Once it runs no more. */
  readonly exitCode: () => Promise<string | undefined>;
  readonly clock: Clock;
};

/** Also after crash recovery of a large database. */
const START_MS = 3_600_000;
const LOOK_MS = 1_000;
export const LIMITS = { connectTimeoutMs: 10_000, queryTimeoutMs: 60_000 };

/** @throws when it has ended, or lets nobody in */
export async function whenUp(
  { clock, exitCode, login, server }: ScratchServer,
  signal: AbortSignal,
): Promise<Session> {
  const end = clock.monotonic() + START_MS;
  for (;;) {
    try {
      const session = await openSession({ server, login, ...LIMITS, clock });
      // One that is about to restart still answers.
      await session.query("DO 0");
      return session;
    } catch (error) {
      if (clock.monotonic() > end || sqlErrno(error) === ACCESS_DENIED) throw error;
    }
    const code = await exitCode();
    if (code !== undefined) {
      throw new Error(
        `the throw-away server has ended with ${code}; the log of its container says why`,
      );
    }
    await clock.sleep(LOOK_MS, signal);
  }
}

/** Only a server that was shut down in order leaves files that may be copied. */
export async function stop(
  session: Session,
  { clock, exitCode }: ScratchServer,
  signal: AbortSignal,
): Promise<void> {
  await session.query("SHUTDOWN");
  session.close();
  const end = clock.monotonic() + START_MS;
  let code = await exitCode();
  while (code === undefined && clock.monotonic() < end) {
    await clock.sleep(LOOK_MS, signal);
    code = await exitCode();
  }
  if (code !== "0") throw new Error(`the throw-away server did not stop in order: ${code}`);
}

/** What a server of a group has and one that is restored must not have. No transaction is made of it. */
export async function leaveGroup(session: Session): Promise<void> {
  await session.query("SET SESSION sql_log_bin = 0");
  for (const { name } of await session.query(METADATA_SQL)) {
    await session.query(`DROP SCHEMA \`${name}\``);
  }
  const accounts = await session.query(RECOVERY_ACCOUNTS_SQL);
  for (const { user, host } of accounts.filter(({ user }) => isRecoveryAccount(String(user)))) {
    await session.query("DROP USER ?@?", [String(user), String(host)]);
  }
  await session.query("RESET REPLICA ALL");
}

const METADATA_SQL = `SELECT SCHEMA_NAME name FROM information_schema.SCHEMATA
  WHERE SCHEMA_NAME LIKE 'mysql\\_innodb\\_cluster\\_metadata%' ORDER BY name`;
const RECOVERY_ACCOUNTS_SQL =
  "SELECT user, host FROM mysql.user WHERE user LIKE 'mysql\\_innodb\\_cluster\\_%'";
