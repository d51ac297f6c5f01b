// Runs CHECK TABLE on every table of a backup's copy, several at a time and the largest first. The
// check of a large table can take days, so it has no time limit while the server reads pages.

import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { runInParallel } from "../../base/parallel.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import { type TemporaryServer, waitForTemporaryServer } from "../scratch-server.ts";
import { checkAllPages, type CopiedTablespaces, DamagedCopyError } from "./check-pages.ts";
import { withoutValues } from "../../mysql/error-text.ts";

type CheckOptions = TemporaryServer & {
  readonly log: Logger;
  readonly dataDirectory: string;
  readonly copy: CopiedTablespaces;
};

const LISTING_TIMEOUT_MS = 86_400_000;
const STALL_TIMEOUT_MS = 3_600_000;
const POLL_INTERVAL_MS = 30_000;
const PARALLEL_CHECKS = 4;

const USER_TABLES_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, DATA_LENGTH + INDEX_LENGTH bytes
  FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE = 'InnoDB'
    AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
     ORDER BY bytes DESC`;
const PAGE_REQUESTS_SQL = `SELECT VARIABLE_VALUE count FROM performance_schema.global_status
  WHERE VARIABLE_NAME = 'Innodb_buffer_pool_read_requests'`;

/** @throws if a table is damaged, or if its check makes no progress */
export async function checkTables(
  session: Session,
  options: CheckOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, copy, dataDirectory, log } = options;
  const tables = await session.query(USER_TABLES_SQL, [], LISTING_TIMEOUT_MS);
  const total = tables.reduce((sum, { bytes }) => sum + Number(bytes), 0);
  const activity = "checking tables";
  const report = createProgressLogger({ clock, log, activity, unit: "bytes", total });
  log.info(activity, { tables: tables.length });
  const sessions: Session[] = [];
  const running = new Set<string>();
  let done = 0;
  const checked = runInParallel(tables.length, PARALLEL_CHECKS, async (index, worker) => {
    const { bytes, name, schema } = tables[index] ?? {};
    const table = quoteIdentifier(schema, name);
    const own = sessions[worker] ??= await waitForTemporaryServer(options, signal);
    running.add(table);
    const damage = await checkTable(own, table);
    if (damage !== undefined) {
      throw new DamagedCopyError(copy.donor, `CHECK TABLE ${table} reports ${damage}`);
    }
    running.delete(table);
    done += Number(bytes);
  });
  const finished = new AbortController();
  const watching = AbortSignal.any([signal, finished.signal]);
  const onPoll = (requests: number): void => report(done, requests);
  const stalled = waitForStall(session, { clock, onPoll }, watching).then(() => {
    throw new Error(
      `CHECK TABLE ${[...running].join(", ")} has read no page for an hour: check the Job's ` +
        "volume, and the log of its container mysql",
    );
  });
  try {
    await Promise.race([checked, stalled]);
  } catch (error) {
    // mysqld crashes when it reads a damaged page, and its log does not name the file.
    if (error instanceof SqlError && error.errno === undefined) {
      log.info("searching for damaged pages, because the temporary mysqld has stopped");
      await checkAllPages(dataDirectory, copy);
    }
    throw error;
  } finally {
    finished.abort();
    sessions.forEach((one) => one.close());
  }
  log.info("tables checked", { tables: tables.length });
}

/** Resolves once the server has requested no page for an hour. */
export async function waitForStall(
  session: Session,
  { clock, onPoll }: { readonly clock: Clock; readonly onPoll: (requests: number) => void },
  signal: AbortSignal,
): Promise<void> {
  let last = { requests: -1, at: 0 };
  do {
    const [row] = await session.query(PAGE_REQUESTS_SQL, [], STALL_TIMEOUT_MS);
    const requests = Number(row?.count);
    if (requests !== last.requests) last = { requests, at: clock.monotonic() };
    onPoll(requests);
    await clock.sleep(POLL_INTERVAL_MS, signal);
  } while (clock.monotonic() - last.at < STALL_TIMEOUT_MS);
}

/** Returns what MySQL reports about a damaged table. */
async function checkTable(session: Session, table: string): Promise<string | undefined> {
  const rows = await session.query(`CHECK TABLE ${table}`, [], Infinity);
  const failure = rows.find(({ Msg_type: type, Msg_text: text }) =>
    type === "error" || type === "status" && text !== "OK"
  );
  return failure && withoutValues(String(failure.Msg_text));
}
