// Prepares and queries the binary sessions (../session.ts) that dumps and loads use.

import { type Session, setSessionVariables } from "../session.ts";

/** Opens a binary session. Every call connects to the same server. */
export type OpenSession = () => Promise<Session>;

/** One statement of a dump, such as the creation of an index, can take this long. */
export const STATEMENT_TIMEOUT_MS: number = 48 * 3_600_000;

/** These settings keep a server's own defaults from changing or limiting what a session reads. */
const SETTINGS = [
  "sql_quote_show_create = ON, wait_timeout = 172800, net_read_timeout = 3600, " +
  "net_write_timeout = 3600, lock_wait_timeout = 600, group_concat_max_len = 4294967295, " +
  "@mysql_operator_dump = 1", // for hasDumpSession
  "show_gipk_in_create_table_and_information_schema = ON",
];

/** Runs `work` in a new session, which is closed afterwards or when `signal` is aborted. */
export async function withDumpSession<T>(
  open: OpenSession,
  work: (session: Session) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const session = await open();
  const close = (): void => session.close();
  signal?.addEventListener("abort", close);
  try {
    signal?.throwIfAborted();
    await setSessionVariables(session, SETTINGS);
    return await work(session);
  } finally {
    signal?.removeEventListener("abort", close);
    close();
  }
}

/** Callers up to 0.6.0: an import sets no variable, but holds a lock that is named by a hash. */
const DUMP_SESSION_SQL = `SELECT 1 FROM performance_schema.threads
  WHERE PROCESSLIST_USER = 'root' AND THREAD_ID IN (
    SELECT THREAD_ID FROM performance_schema.user_variables_by_thread
      WHERE VARIABLE_NAME = 'mysql_operator_dump'
    UNION SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks
      WHERE OBJECT_TYPE = 'USER LEVEL LOCK' AND OBJECT_NAME REGEXP '^[0-9a-f]{64}$')`;

/** Whether an import, an export or an undo is connected to the server. @throws SqlError */
export async function hasDumpSession(session: Session): Promise<boolean> {
  return (await session.query(DUMP_SESSION_SQL)).length > 0;
}

export type TextRow = Readonly<Record<string, string | undefined>>;

/** Runs statements with a small result. They and the values are binary text. @throws SqlError */
export async function queryText(session: Session, sql: string): Promise<TextRow[]> {
  const all: TextRow[] = [];
  for await (const { columns, rows } of session.stream(sql)) {
    for (const row of rows) {
      all.push(Object.fromEntries(columns.map((name, at) => [name, row[at]?.toString("latin1")])));
    }
  }
  return all;
}
