// Reverts transactions in a live Cluster, and keeps every other write:
//
//   1. mistake.ts replays them on a scratch server, and records each row before and after.
//   2. plan.ts orders the rows.
//   3. revert.ts checks all of them against the live data, and then writes them in batches.

import type { UndoReport } from "../../api/backup/undo-report.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError, TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { readScheduledEventStates } from "../../mysql/archive/event-states.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { type OpenSession, withDumpSession } from "../../mysql/dump/session.ts";
import { keyOf, readTarget, type Target } from "../../mysql/dump/target.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { describeGtidSet, GtidSet } from "../../mysql/replication/gtid.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { BeyondArchiveError } from "../archive/target.ts";
import { removeReverted } from "./earlier-runs.ts";
import { Mistake } from "./mistake.ts";
import type { ObjectChanges } from "./object-changes.ts";
import {
  createObject,
  describeObject,
  findDefinition,
  LOCK_TIMEOUTS,
  sortForCreation,
} from "./objects.ts";
import { type BatchLimits, writePlan } from "./plan.ts";
import { assertTakesWrites, ER_LOCK_WAIT_TIMEOUT, Revert } from "./revert.ts";
import { planCreations } from "./staging.ts";
import { readForeignKeys } from "./tables.ts";
import { createWorkspace, prepareSession, type Workspace } from "./workspace.ts";
import { chooseZones } from "./zones.ts";

export type UndoOptions = {
  readonly gtids: string;
  /** A server with a binary log, and with the data of any time before the first transaction. */
  readonly scratch: OpenSession;
  readonly dataDirectory: string;
  readonly live: OpenSession;
  /** Visits the binary logs that follow the scratch server's data, in order. */
  readonly readLogs: (visit: (file: string) => Promise<void>) => Promise<void>;
  /** Gets a plan without conflicts. Nothing is written if it returns false. */
  readonly confirm?: (plan: UndoReport) => Promise<boolean>;
  readonly skipConflicts?: boolean;
  /** Counts the rows that have their old values at the time of the plan as undone. */
  readonly acceptRepaired?: boolean;
  /** Gets the values of the skipped rows before `confirm`, and again after the last write. */
  readonly onSkipped?: ((lines: AsyncIterable<string>) => Promise<void>) | undefined;
  readonly batchRows?: number;
  /** Called before each write to the live Cluster, and after each batch. */
  readonly onStep?: (step: string) => Promise<void> | void;
  readonly clock: Clock;
  readonly log: Logger;
};

const BATCH_ROWS = 2_000;
const BATCH_BYTES = 2 << 20;
const MAX_PACKET_BYTES = 1 << 30;

/** Every failure is returned as a report, which tells what was written. */
export async function undoTransactions(
  options: UndoOptions,
  signal: AbortSignal,
): Promise<UndoReport> {
  const report: UndoReport = {
    outcome: "Planned",
    message: "Nothing was written",
    tables: [],
    objects: [],
    conflicts: [],
    conflictCount: 0,
    warnings: [],
  };
  let failure: string | undefined;
  try {
    // The limit holds for later sessions, which load row events of any size.
    await withDumpSession(
      options.scratch,
      (one) => one.query(`SET GLOBAL max_allowed_packet = ${MAX_PACKET_BYTES}`),
      signal,
    );
    await withDumpSession(
      options.scratch,
      (scratch) =>
        withDumpSession(
          options.live,
          (live) => run(options, { scratch, live, signal }, report),
          signal,
        ),
      signal,
    );
  } catch (error) {
    if (report.outcome === "Planned") delete report.skipped;
    if (error instanceof BeyondArchiveError) report.isBeyondArchive = true;
    failure = signal.aborted ? "the Job was stopped" : describeFailure(error);
  }
  delete report.repaired;
  return { ...report, ...deriveEnd(report, failure) };
}

/** A restore's remedy does not help an undo. */
function describeFailure(error: unknown): string {
  const text = describeError(error).replace(/\. To restore later writes, use a later backup/, "");
  const errno = sqlErrno(error);
  if (errno === ER_LOCK_WAIT_TIMEOUT) {
    return "another client holds a lock that the undo needs. Find its transaction with " +
      "kubectl mysql top, and end it";
  }
  return errno === undefined ? text : `MySQL error ${errno}: ${text}`;
}

function deriveEnd(
  { conflictCount, message, outcome, skipped, tables }: UndoReport,
  failure: string | undefined,
): Pick<UndoReport, "message" | "outcome"> {
  const rows = (count: number): string => count === 1 ? "1 row" : `${count} rows`;
  const applied = rows(tables.reduce((sum, table) => sum + table.applied, 0));
  const cause = failure ??
    (conflictCount > 0 && `other writes conflict with ${rows(conflictCount)}`);
  if (outcome === "Planned") {
    return cause
      ? { outcome: failure ? "Refused" : "Conflicts", message: `${message}: ${cause}` }
      : { outcome, message };
  }
  if (!cause) {
    const done = `Reverted and read back ${applied}`;
    if (skipped === undefined) return { outcome: "Applied", message: done };
    return { outcome: "AppliedInPart", message: `${done}, and skipped ${rows(skipped.length)}` };
  }
  // The answer to the last commit may have been lost.
  return {
    outcome: "Stopped",
    message: `Stopped after ${failure ? "at least " : ""}${applied}: ${cause}`,
  };
}

/** Base64 adds a third to a statement. */
function deriveLimits({ maxAllowedPacket, transactionLimit }: Target, rows: number): BatchLimits {
  const maxBytes = Math.min(maxAllowedPacket * 0.7, transactionLimit * 0.9 || Infinity);
  return { rows, maxBytes, bytes: Math.min(BATCH_BYTES, maxBytes / 4) };
}

async function run(
  options: UndoOptions,
  sessions: { scratch: Session; live: Session; signal: AbortSignal },
  report: UndoReport,
): Promise<void> {
  const { batchRows = BATCH_ROWS, confirm, onStep } = options;
  const { live, scratch } = sessions;
  for (const session of [live, scratch]) await prepareSession(session);
  // Gap locks keep new children away from a parent that is about to be removed.
  await live.query(`SET transaction_isolation = 'REPEATABLE-READ', ${LOCK_TIMEOUTS}`);
  const target = await readTarget(live);
  if (target.isMultiPrimary) {
    throw new TerminalError(
      "the Cluster is multi-primary, and a row lock holds on only one member",
    );
  }
  await assertTakesWrites(live);
  const work = {
    ...options,
    ...sessions,
    openLive: options.live,
    keyOf: (...names: string[]) => keyOf(target, quoteIdentifier(...names)),
  };
  const mistake = await readMistake(options, work, live);
  report.warnings = mistake.objects.warnings;
  await rehearseObjects(options, work, mistake.objects);
  const reverted = await removeReverted(work);
  const foreignKeys = [...await readForeignKeys(live), ...mistake.droppedKeys];
  const total = await writePlan(work, mistake, foreignKeys);
  await chooseZones(work, live, mistake.tables.values());
  report.warnings.push(
    ...await mistake.laterWrites.listWarnings(
      foreignKeys.filter(({ child }) => mistake.find(child)),
    ),
  );
  const limits = deriveLimits(target, batchRows);
  const revert = new Revert({
    ...work,
    mistake,
    limits,
    total,
    reverted,
    report,
    onStep,
  });
  const checked = await readExecutedGtids(live);
  await revert.check().finally(() => {
    if (!mistake.hasEarlierRun || report.conflictCount === 0 && !report.skipped) return;
    report.warnings.push(
      "an earlier undo has written to these tables. If it undid only some of these transactions, " +
        "leave those out and repeat the command, before you change any row",
    );
  });
  if (report.conflictCount > 0) return;
  const saveSkipped = async (): Promise<void> => {
    if (report.skipped) await options.onSkipped?.(revert.skipped.readValues(live));
  };
  await saveSkipped();
  if (await confirm?.(structuredClone(report)) === false) return;
  if (confirm && await readExecutedGtids(live) !== checked) await revert.check();
  if (report.conflictCount > 0) return;
  report.outcome = "Stopped";
  await revert.write();
  await saveSkipped();
}

async function readMistake(
  options: UndoOptions,
  work: Workspace & { readonly openLive: OpenSession },
  live: Session,
): Promise<Mistake> {
  const { log, scratch } = work;
  const refuseAny = (gtids: GtidSet, cause: string): void => {
    if (gtids.size > 0) throw new TerminalError(`${cause} ${describeGtidSet(String(gtids))}`);
  };
  const named = new GtidSet(options.gtids.toLowerCase());
  if (named.size === 0) throw new TerminalError("no transaction is named");
  refuseAny(
    named.minus(new GtidSet(await readExecutedGtids(live))),
    "the Cluster has not executed",
  );
  const gtids = new GtidSet(await readExecutedGtids(scratch));
  refuseAny(named.intersect(gtids), "the restored backup already contains");
  await createWorkspace(work);
  const mistake = new Mistake(work, named, {
    gtids,
    events: await readScheduledEventStates(scratch),
  });
  log.info("finding the changed rows");
  await options.readLogs((file) => mistake.readLog(file));
  const unseen = named.minus(mistake.seen);
  if (unseen.size > 0) {
    throw new BeyondArchiveError(
      `the archive has no transaction ${describeGtidSet(String(unseen))}`,
    );
  }
  mistake.objects.reportNewObjects();
  mistake.objects.reportIndexChanges(mistake.tables.size > 0);
  await mistake.readLiveLogs();
  return mistake;
}

/** Creates the dropped objects on the scratch server, so that a failure precedes all live writes. */
async function rehearseObjects(
  options: UndoOptions,
  { scratch, signal }: Workspace,
  objects: ObjectChanges,
): Promise<void> {
  const { dropped, warnings } = objects;
  await objects.clearScratch();
  const missing = [];
  for (const object of sortForCreation(dropped)) {
    if (await findDefinition(scratch, object) === undefined) missing.push(object);
  }
  for (const step of planCreations(missing).flatMap(({ steps }) => steps)) {
    await createObject(options.scratch, step, signal).catch((cause: unknown) => {
      throw new TerminalError(`${describeObject(step)} cannot be created again`, { cause });
    });
  }
  for (const object of missing) {
    object.recreated = await findDefinition(scratch, object);
    if (object.recreated !== undefined) continue;
    // MySQL drops such an event as soon as it is created.
    warnings.push(`${describeObject(object)} is not created, because its schedule has ended`);
    dropped.splice(dropped.indexOf(object), 1);
  }
}
