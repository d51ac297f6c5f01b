// `backup undo`: runs undo.ts on a restored backup, the archived logs and the Cluster's primary.

import { readFile, rm, writeFile } from "node:fs/promises";
import { describeDistrust } from "../../api/backup/distrust.ts";
import { isClusterFolder } from "../../api/backup/log-archive.ts";
import { LATEST_RECOVERY_TARGET } from "../../api/backup/recovery-target.ts";
import { undoFilesOn, type UndoReport } from "../../api/backup/undo-report.ts";
import { admitBackup } from "../../archive/distrust.ts";
import { pollUntil } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { confirmLoad } from "../../mysql/dump/load.ts";
import type { Session } from "../../mysql/session.ts";
import { choosePrimary, podOf } from "../create/donor.ts";
import {
  dumpSessionsOn,
  findMember,
  type GroupConnectionOptions,
  withMemberSession,
} from "../group.ts";
import type { Manifest } from "../manifest.ts";
import { fetchManifest } from "../restore.ts";
import { stopTemporaryServer, waitForTemporaryServer } from "../scratch-server.ts";
import { openBackupStore } from "../storage.ts";
import type { LogBatch } from "../archive/download-logs.ts";
import { prepareRecovery } from "../archive/open-recovery.ts";
import {
  openRestoredData,
  readChosenFolder,
  type ReplayOptions,
  verifySystemZone,
} from "../archive/replay.ts";
import { BeyondArchiveError } from "../archive/target.ts";
import { type PublishOptions, publishReport } from "./publish.ts";
import { undoTransactions } from "./undo.ts";

export type UndoJobOptions = ReplayOptions & GroupConnectionOptions & PublishOptions & {
  readonly gtids: string;
  readonly skipConflicts?: boolean;
  readonly acceptRepaired?: boolean;
  readonly saveSkipped?: boolean;
  readonly answerFile: string;
  readonly unfitMembers: readonly string[];
};

const ANSWER_POLL = { intervalMs: 250, timeoutMs: 3_600_000 };
const STORAGE_RETRY_TIMEOUT_MS = 60_000;

/** Returns the result's message. @throws TerminalError with that message, unless all went well */
export async function runUndoJob(options: UndoJobOptions, signal: AbortSignal): Promise<string> {
  const { log, undoMode } = options;
  const session = await waitForTemporaryServer(options, signal);
  try {
    const { member: primary } = await findMember(options, choosePrimary);
    if (options.unfitMembers.includes(podOf(primary))) {
      throw new TerminalError(
        "Nothing was written: the primary's data is in doubt; see the Cluster's conditions",
      );
    }
    const backup = await openBackup(options, session, signal);
    // An interrupted Job starts over, so it needs no crash recovery.
    await session.query("ALTER INSTANCE DISABLE INNODB REDO_LOG");
    const warnings: string[] = [];
    if (options.snapshot && options.snapshot !== backup.path) {
      warnings.push(
        `the volume snapshot was unsuitable, so the upload ${backup.path} was restored`,
      );
    }
    const print = (report: UndoReport): Promise<void> =>
      publishReport(options, { ...report, warnings: [...warnings, ...report.warnings] }, signal);
    const files = undoFilesOn(options.volumeDirectory);
    const report = await undoTransactions({
      ...options,
      scratch: dumpSessionsOn(options, options.server),
      live: dumpSessionsOn(options, primary),
      onSkipped: options.saveSkipped ? (lines) => writeFile(files.skipped, lines) : undefined,
      async readLogs(visit) {
        warnings.push(...await readArchive(options, { ...backup, visit }, signal));
      },
      async confirm(plan) {
        if (undoMode === "DryRun") return false;
        await print(plan);
        return undoMode === "Apply" || await waitForAnswer(options, signal);
      },
    }, signal);
    const isApplied = report.outcome === "Applied" || report.outcome === "AppliedInPart";
    if (isApplied) warnings.push(...await confirmOnMembers(options, signal));
    await print(report);
    if (isApplied || report.outcome === "Planned") return report.message;
    if (report.isBeyondArchive) throw new BeyondArchiveError(report.message);
    throw new TerminalError(report.message);
  } finally {
    await stopTemporaryServer(session, options, signal).catch((err: unknown) =>
      log.warn("cannot stop the temporary mysqld", { err })
    );
    session.close();
  }
}

type RestoredBackup = { session: Session; path: string; manifest: Manifest };

async function openBackup(
  options: UndoJobOptions,
  session: Session,
  signal: AbortSignal,
): Promise<RestoredBackup> {
  const { volumeDirectory: volume } = options;
  const path = isClusterFolder(options.path) ? await readChosenFolder(volume) : options.path;
  const store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const doubt = await admitBackup(store, path, signal).finally(() => store.close());
  if (doubt !== undefined) throw new TerminalError(describeDistrust(doubt));
  const { manifest } = await fetchManifest({ ...options, path }, signal);
  await openRestoredData(session, manifest, options);
  return { session, path, manifest };
}

/** Keeps one log at a time on the volume. Returns the recovery's warnings. */
async function readArchive(
  options: UndoJobOptions,
  { manifest, path, session, visit }: RestoredBackup & { visit: (file: string) => Promise<void> },
  signal: AbortSignal,
): Promise<string[]> {
  const { volumeDirectory: volume } = options;
  const file = `${volume}/archived-log`;
  const apply = async ({ count, usesSystemZone }: LogBatch): Promise<void> => {
    if (count === 0) return;
    if (usesSystemZone) await verifySystemZone(session, manifest.systemZone);
    await visit(file);
    await rm(file);
  };
  const logs = await prepareRecovery({
    ...options,
    path,
    until: LATEST_RECOVERY_TARGET,
    fileOf: () => file,
    batches: { bytes: 0, apply },
  }, signal);
  await apply(logs);
  return logs.warning ? [logs.warning] : [];
}

async function waitForAnswer(
  { answerFile, clock }: UndoJobOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const read = async (): Promise<string> =>
    (await readFile(answerFile, "utf8").catch(() => "")).trim();
  await pollUntil(async () => await read() !== "", { ...ANSWER_POLL, clock, signal });
  if (await read() === "") throw new TerminalError("the plan was not confirmed within an hour");
  return await read() === "yes";
}

/** Returns a warning unless every online member has applied the result. */
async function confirmOnMembers(options: UndoJobOptions, signal: AbortSignal): Promise<string[]> {
  try {
    const { member, online } = await findMember(options, choosePrimary);
    const members = online.map((one) => ({ name: podOf(one), open: dumpSessionsOn(options, one) }));
    await confirmLoad(members, await withMemberSession(options, member, readExecutedGtids), signal);
    return [];
  } catch (err) {
    options.log.warn("the result is not confirmed", { err });
    return ["not every member has confirmed the result; see the Cluster's conditions"];
  }
}
