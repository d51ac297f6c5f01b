// What the steps of a copy share: the temporary mysqld, the report, and sessions to the source.

import type { InitialCopyStatus } from "../../api/backup/initial-copy.ts";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { type Login, openSession, type Session, sqlErrno } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { SESSION_TIMEOUTS, type TemporaryServer } from "../scratch-server.ts";

export type CopyProgress = Pick<InitialCopyStatus, "method" | "copiedBytes" | "totalBytes">;

export type CopyContext = TemporaryServer & {
  readonly sourceLogin: Login;
  /** The directory that is shared with the temporary mysqld. It holds that server's init file. */
  readonly runDirectory: string;
  readonly log: Logger;
  readonly progress: (progress: CopyProgress) => void;
  /** Reports a difference from the source. `changedColumn` is given if values differ. */
  readonly warn: (message: string, changedColumn?: string) => void;
};

/** Listing the tables of a large server, or checking one large table, can take this long. */
export const LONG_QUERY_TIMEOUT_MS = 6 * 3_600_000;
const QUERY_TIMEOUT_MS = 900_000;
const ER_UNKNOWN_SYSTEM_VARIABLE = 1193;

/** These settings keep a server's own defaults from changing or limiting what a session reads. */
const SESSION_SETTINGS = [
  "time_zone = '+00:00'",
  "sql_quote_show_create = ON",
  "wait_timeout = 172800",
  "net_write_timeout = 3600",
  "lock_wait_timeout = 60",
  "show_gipk_in_create_table_and_information_schema = ON",
  "print_identified_with_as_hex = ON",
];

/** Sets session variables, except those that the server's version lacks. @throws SqlError */
export async function setSessionVariables(
  session: Session,
  assignments: readonly string[],
): Promise<void> {
  for (const assignment of assignments) {
    await session.query(`SET SESSION ${assignment}`).catch((error: unknown) => {
      if (sqlErrno(error) !== ER_UNKNOWN_SYSTEM_VARIABLE) throw error;
    });
  }
}

export type ServerAccess = {
  readonly server: Endpoint;
  readonly login: Login;
  readonly clock: Clock;
};

/** Runs `work` in a new session, which is closed afterwards or when `signal` is aborted. */
export async function withCopySession<T>(
  { clock, login, server }: ServerAccess,
  work: (session: Session) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const timeouts = { ...SESSION_TIMEOUTS, queryTimeoutMs: QUERY_TIMEOUT_MS };
  const session = await openSession({ clock, login, server, ...timeouts });
  const close = (): void => session.close();
  signal.addEventListener("abort", close);
  try {
    signal.throwIfAborted();
    await setSessionVariables(session, SESSION_SETTINGS);
    return await work(session);
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

export function accessToSource(
  { clock, sourceLogin }: CopyContext,
  server: Endpoint,
): ServerAccess {
  return { clock, login: sourceLogin, server };
}
