// Runs CHECK TABLE on every table of a backup's copy, several at a time and the largest first.

import type { Logger } from "../../base/log.ts";
import { runInParallel } from "../../base/parallel.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import type { Session } from "../../mysql/session.ts";
import { type TemporaryServer, waitForTemporaryServer } from "../scratch-server.ts";

const CHECK_TIMEOUT_MS = 86_400_000;
const PARALLEL_CHECKS = 4;

const USER_TABLES_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, DATA_LENGTH + INDEX_LENGTH bytes
  FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE = 'InnoDB'
    AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
     ORDER BY bytes DESC`;

/** @throws if a table is damaged */
export async function checkTables(
  session: Session,
  options: TemporaryServer & { readonly log: Logger },
  signal: AbortSignal,
): Promise<void> {
  const { clock, log } = options;
  const tables = await session.query(USER_TABLES_SQL, [], CHECK_TIMEOUT_MS);
  const total = tables.reduce((sum, { bytes }) => sum + Number(bytes), 0);
  const report = createProgressLogger({
    clock,
    log,
    activity: "checking tables",
    unit: "bytes",
    total,
  });
  const sessions: Session[] = [];
  let done = 0;
  await runInParallel(tables.length, PARALLEL_CHECKS, async (index, worker) => {
    const { bytes, name, schema } = tables[index] ?? {};
    await checkTable(
      sessions[worker] ??= await waitForTemporaryServer(options, signal),
      quoteIdentifier(schema, name),
    );
    report(done += Number(bytes));
  }).finally(() => sessions.forEach((one) => one.close()));
  log.info("tables checked", { tables: tables.length });
}

async function checkTable(session: Session, table: string): Promise<void> {
  const rows = await session.query(`CHECK TABLE ${table}`, [], CHECK_TIMEOUT_MS);
  const failure = rows.find(({ Msg_type: type, Msg_text: text }) =>
    type === "error" || type === "status" && text !== "OK"
  );
  if (failure === undefined) return;
  throw new Error(
    `the copy is damaged, and the donor may be too: CHECK TABLE ${table} reports ${failure.Msg_text}`,
  );
}
