// Replays downloaded binary logs as relay logs. The server applies them in parallel, and skips the
// transactions whose GTIDs it already has.

import { writeFile } from "node:fs/promises";
import type { Clock } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { describeGtidSet, formatGtid, type Gtid, GtidSet } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import type { LogBatch } from "./download-logs.ts";
import { withoutValues } from "../../mysql/error-text.ts";

const CHANNEL = "restore";
const POLL_INTERVAL_MS = 250;
const STOP_TIMEOUT_MS = 3_600_000;
/**
 * The replay fails if the applier is idle and commits no transaction for this long. The timeout is
 * generous, because the applier also looks idle while it skips transactions that the server already
 * has.
 */
const IDLE_APPLIER_TIMEOUT_MS = 600_000;

export const relayLogName = (number: number): string =>
  `relay-bin-${CHANNEL}.${String(number).padStart(6, "0")}`;

/** A restore runs these statements, and `backup extract` prints them. */
export function renderReplayStart(skipped: readonly Gtid[]): string[] {
  return [
    ...skipped.flatMap((gtid) => [`SET gtid_next = '${formatGtid(gtid)}'`, "BEGIN", "COMMIT"]),
    "SET gtid_next = 'AUTOMATIC'",
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '-', RELAY_LOG_FILE = '${relayLogName(1)}', ` +
    `RELAY_LOG_POS = 4 FOR CHANNEL '${CHANNEL}'`,
    `START REPLICA SQL_THREAD FOR CHANNEL '${CHANNEL}'`,
  ];
}

type ApplyOptions = {
  readonly dataDirectory: string;
  readonly clock: Clock;
  readonly log: Logger;
  readonly pollIntervalMs?: number;
};

/** Returns when the server has executed the target GTID set. @throws with the applier's error */
export async function applyBinaryLogs(
  session: Session,
  { count, skipped, target }: LogBatch,
  options: ApplyOptions,
  signal: AbortSignal,
): Promise<void> {
  if (count === 0) return;
  const files = Array.from({ length: count }, (_, index) => `./${relayLogName(index + 1)}\n`);
  await writeFile(`${options.dataDirectory}/relay-bin-${CHANNEL}.index`, files.join(""));
  const executed = new GtidSet(await readExecutedGtids(session));
  for (const statement of renderReplayStart(skipped.filter((gtid) => !executed.has(gtid)))) {
    await session.query(statement);
  }
  await waitForTarget(session, target, options, signal);
  await session.query(`STOP REPLICA FOR CHANNEL '${CHANNEL}'`, [], STOP_TIMEOUT_MS);
  // This deletes the logs.
  await session.query(`RESET REPLICA ALL FOR CHANNEL '${CHANNEL}'`);
}

/**
 * Queries whether the applier is busy, and why it has failed. When one worker thread fails, the
 * other workers stop with error 3030, which the query ignores. The coordinator thread's message is
 * used only if no worker has an error of its own.
 */
const APPLIER_STATE_SQL = `
  SELECT MAX(APPLYING_TRANSACTION <> '') isBusy, MAX(NULLIF(LAST_ERROR_NUMBER, 3030)) errno,
    COALESCE(NULLIF(MAX(IF(LAST_ERROR_NUMBER = 3030, '', LAST_ERROR_MESSAGE)), ''),
    (SELECT MAX(LAST_ERROR_MESSAGE) FROM performance_schema.replication_applier_status_by_coordinator
      WHERE CHANNEL_NAME = '${CHANNEL}')) error
  FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = '${CHANNEL}'`;

async function waitForTarget(
  session: Session,
  target: GtidSet,
  { clock, log, pollIntervalMs = POLL_INTERVAL_MS }: ApplyOptions,
  signal: AbortSignal,
): Promise<void> {
  const readMissing = async (): Promise<GtidSet> =>
    target.minus(new GtidSet(await readExecutedGtids(session)));
  let missing = await readMissing();
  let progressAt = clock.monotonic();
  const total = missing.size;
  const report = createProgressLogger({
    clock,
    log,
    activity: "replaying the last logs",
    unit: "transactions",
    total,
  });
  while (missing.size > 0) {
    const [{ errno, error, isBusy } = {}] = await session.query(APPLIER_STATE_SQL);
    if (error) throw applierError(Number(errno), String(error));
    // One ALTER TABLE can take hours, so only the Job's deadline limits a busy applier.
    if (Number(isBusy) === 1) progressAt = clock.monotonic();
    if (clock.monotonic() - progressAt > IDLE_APPLIER_TIMEOUT_MS) {
      throw new Error(
        `the binary log replay has stalled and has not applied the transactions ${
          describeGtidSet(String(missing))
        }`,
      );
    }
    await clock.sleep(pollIntervalMs, signal);
    const before = missing.size;
    missing = await readMissing();
    if (missing.size < before) progressAt = clock.monotonic();
    report(total - missing.size);
  }
}

/**
 * The MySQL errors for a missing row, database, table, account, event, tablespace or role, and for a
 * violated foreign key. A retry would fail in the same way.
 */
const PERMANENT_ERRORS = [1032, 1049, 1051, 1146, 1396, 1451, 1452, 1539, 1812, 1824, 3523];
const MAX_QUOTED_LENGTH = 270;

function applierError(errno: number, text: string): Error {
  const cause = withoutValues(text).replace(/\.? Query: '.*/, "");
  const message = `the archived logs cannot be applied: ${cause}`;
  const gtid = /executing transaction '([^']+)'/.exec(text)?.[1];
  if (gtid === undefined || !PERMANENT_ERRORS.includes(errno)) {
    return new Error(`${message}. If this recurs, give the Cluster the original's spec.mysqld`);
  }
  // A condition quotes only the start of a Job's error, so leave out the worker and log positions.
  const brief = message.replace(/Worker \d+ failed .*?end_log_pos \d+; |; handler error .*/g, "")
    .slice(0, MAX_QUOTED_LENGTH);
  return new TerminalError(
    `${brief}. The failing transaction is ${gtid}. Setting until.gtid ${gtid} restores everything before it. To restore later writes, use a later backup`,
  );
}
