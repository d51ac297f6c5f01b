// Prepares and queries the binary sessions (../session.ts) that dumps and loads use.

import { DUMP_VARIABLE } from "../clients/dump-sessions.ts";
import { type Session, setSessionVariables } from "../session.ts";

/** Opens a binary session. Every call connects to the same server. */
export type OpenSession = () => Promise<Session>;

/** One statement of a dump, such as the creation of an index, can take this long. */
export const STATEMENT_TIMEOUT_MS: number = 48 * 3_600_000;

/** These settings keep a server's own defaults from changing or limiting what a session reads. */
const SETTINGS = [
  "sql_quote_show_create = ON, wait_timeout = 172800, net_read_timeout = 3600, " +
  "net_write_timeout = 3600, lock_wait_timeout = 600, group_concat_max_len = 4294967295, " +
  `@${DUMP_VARIABLE} = 1`,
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
