// What the steps of a copy share: the temporary mysqld, the report, and sessions to the source.

import type { InitialCopyStatus } from "../api/backup/initial-copy.ts";
import type { Logger } from "../base/log.ts";
import { withDumpSession } from "../mysql/dump/session.ts";
import {
  type Login,
  openSession,
  type Session,
  type SessionOptions,
  setSessionVariables,
} from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { SESSION_TIMEOUTS, type TemporaryServer } from "../backup/scratch-server.ts";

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
const SESSION_SETTINGS = [
  "time_zone = '+00:00', lock_wait_timeout = 60",
  "print_identified_with_as_hex = ON",
];

export type ServerAccess = Pick<SessionOptions, "server" | "login" | "clock" | "isBinary"> & {
  readonly queryTimeoutMs?: number;
};

/** Runs `work` in a new session, which is closed afterwards or when `signal` is aborted. */
export async function withCopySession<T>(
  { clock, isBinary, login, queryTimeoutMs = QUERY_TIMEOUT_MS, server }: ServerAccess,
  work: (session: Session) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const options = { clock, login, server, isBinary, ...SESSION_TIMEOUTS, queryTimeoutMs };
  return await withDumpSession(() => openSession(options), async (session) => {
    await setSessionVariables(session, SESSION_SETTINGS);
    return await work(session);
  }, signal);
}

export function accessToSource(
  { clock, sourceLogin }: CopyContext,
  server: Endpoint,
): ServerAccess {
  return { clock, login: sourceLogin, server };
}
