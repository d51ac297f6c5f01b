// `backup replay`: replays binary logs on a restored backup up to the recovery target, and verifies
// the resulting GTID set. A temporary mysqld applies the logs.

import { readFile, rename } from "node:fs/promises";
import {
  dataDirectoryOn,
  RESTORED_BACKUP_INFO_FILE,
  restoredDataDirectory,
} from "../../api/agent/pod-paths.ts";
import { isClusterFolder } from "../../api/backup/log-archive.ts";
import { parseRecoveryPoint, type RecoveryPoint } from "../../api/backup/recovery-point.ts";
import { formatExactTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import { type Logger, silentLogger } from "../../base/log.ts";
import {
  readScheduledEventStates,
  restoreScheduledEventStates,
} from "../../mysql/archive/event-states.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { describeGtidSet, GtidSet } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import {
  describeZoneDifference,
  readSystemZoneRules,
  type ZoneRules,
} from "../../mysql/backup/time-zones.ts";
import { exists, syncFolder } from "../../objectstore/folder.ts";
import { checkSnapshotPages, readCopiedTablespaces } from "../create/check-pages.ts";
import { readFreeBytes } from "../download.ts";
import type { Manifest } from "../manifest.ts";
import { writeJsonFile } from "../restore.ts";
import {
  assertFilesExist,
  keepOnlyData,
  removeOrphanedFolders,
} from "../volume-snapshot/volume.ts";
import { applyBinaryLogs, relayLogName } from "./apply-logs.ts";
import type { DownloadedLogs, LogBatch } from "./download-logs.ts";
import { MAX_BATCH_BYTES, prepareRecovery, type RecoveryTargetOptions } from "./open-recovery.ts";
import {
  removeGroupReplicationState,
  stopTemporaryServer,
  type TemporaryServer,
  waitForTemporaryServer,
} from "../scratch-server.ts";

export type ReplayOptions = RecoveryTargetOptions & TemporaryServer & {
  /**
   * For an in-place restore, the UID of the Restore object; otherwise "". An in-place restore
   * downloads the backup into a separate directory, next to the Cluster's existing data.
   */
  readonly beside?: string;
  readonly volumeDirectory: string;
  /** The temporary mysqld's data directory, inside `volumeDirectory`. */
  readonly dataDirectory: string;
  /** Set if the volume was created from a snapshot. */
  readonly snapshot?: string;
  /** Whether to read every page of the result. */
  readonly checksPages?: boolean;
};

/** Enabling the redo log first writes the whole buffer pool. */
const FLUSH_TIMEOUT_MS = 3_600_000;

/**
 * Replays the archived logs up to the target `until`. If `until` is "", only verifies the backup.
 * @throws on any failure; for an unreachable target the error names the last restorable time
 */
export async function replayLogs(
  options: ReplayOptions,
  signal: AbortSignal,
): Promise<RecoveryPoint> {
  const { beside = "", dataDirectory, log, volumeDirectory: volume } = options;
  const isInUse = beside === "" && await exists(dataDirectoryOn(volume));
  if (isInUse || await exists(restoredDataDirectory(volume))) {
    log.info("the binary logs are already replayed");
    return await readRecordedPoint(volume);
  }
  using session = await waitForTemporaryServer(options, signal);
  const path = isClusterFolder(options.path) ? await readChosenFolder(volume) : options.path;
  const stored = await readScheduledEventStates(session);
  const plan = await downloadAndApply(session, { ...options, path }, signal);
  const { instance, volumeSnapshot } = plan.backup;
  const before = volumeSnapshot?.events ?? stored;
  await removeGroupReplicationState(session);
  const unknown = await restoreScheduledEventStates(session, { ...plan, before });
  if (unknown.length > 0) {
    log.warn("these scheduled events stay disabled, because their original status is unknown", {
      events: unknown,
    });
  }
  const remedy = volumeSnapshot &&
    ". If an earlier Job had a later target, delete the volume claim, to get a new copy";
  const gtidExecuted = await verifyGtids(session, plan.target, "the recovery target", remedy);
  const warning = [plan.warning, await describePreparedXa(session)].filter(Boolean).join("; ");
  const point = { time: formatExactTime(plan.time), gtidExecuted, ...(warning && { warning }) };
  log.info("replayed", { bytes: plan.bytes, ...point });
  const copy = options.snapshot ? await readCopiedTablespaces(session, instance) : undefined;
  await stopTemporaryServer(session, options, signal);
  if (copy !== undefined) {
    await assertFilesExist(dataDirectory, copy.files);
    if (options.checksPages) await checkSnapshotPages(dataDirectory, copy, path);
    await keepOnlyData(dataDirectory, copy.files);
  }
  await writeJsonFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, { folder: path, ...point, beside });
  await rename(dataDirectory, restoredDataDirectory(volume));
  await syncFolder(volume);
  return point;
}

async function downloadAndApply(
  session: Session,
  options: ReplayOptions,
  signal: AbortSignal,
): Promise<DownloadedLogs & { readonly backup: Manifest }> {
  const { dataDirectory } = options;
  let zone: ZoneRules | undefined;
  let canStartOver = true;
  let isRedoLogOff = false;
  const apply = async (batch: LogBatch, log: Logger): Promise<void> => {
    if (batch.count === 0) return;
    if (batch.usesSystemZone) await verifySystemZone(session, zone);
    // A restore that starts over after an interruption needs no crash recovery.
    if (canStartOver && !isRedoLogOff) {
      await session.query("ALTER INSTANCE DISABLE INNODB REDO_LOG");
      isRedoLogOff = true;
    }
    await applyBinaryLogs(session, batch, { ...options, log }, signal);
  };
  const plan = await prepareRecovery({
    ...options,
    fileOf: (number) => `${dataDirectory}/${relayLogName(number)}`,
    async onManifest(manifest) {
      zone = manifest.systemZone;
      canStartOver = manifest.volumeSnapshot === undefined;
      await openRestoredData(session, manifest, { dataDirectory, mayBeAhead: !canStartOver });
    },
    batches: {
      bytes: Math.min(MAX_BATCH_BYTES, await readFreeBytes(dataDirectory) / 8),
      // The download logs the progress of the whole replay.
      apply: (batch) => apply(batch, silentLogger),
    },
  }, signal);
  await apply(plan, options.log);
  if (isRedoLogOff) {
    await session.query("ALTER INSTANCE ENABLE INNODB REDO_LOG", [], FLUSH_TIMEOUT_MS);
  }
  return plan;
}

/**
 * Checks the restored server against the manifest. A snapshot's copy also gets what an uploaded
 * backup had before its upload. `mayBeAhead` allows the transactions of an interrupted replay.
 */
export async function openRestoredData(
  session: Session,
  { gtidExecuted, volumeSnapshot }: Manifest,
  { dataDirectory, mayBeAhead }: { readonly dataDirectory: string; readonly mayBeAhead?: boolean },
): Promise<void> {
  const expected = new GtidSet(gtidExecuted);
  if (mayBeAhead) expected.addAll(new GtidSet(await readExecutedGtids(session)));
  if (volumeSnapshot !== undefined) {
    await removeOrphanedFolders(session, dataDirectory);
    await removeGroupReplicationState(session);
    const history = { before: volumeSnapshot.events, eventChanges: [], time: 0 };
    await restoreScheduledEventStates(session, history);
    await session.query("SET SESSION sql_log_bin = 1");
  }
  await verifyGtids(session, expected, "the backup's manifest");
}

/** XA PREPARE and XA COMMIT are separate transactions, so a backup or a target can lie between them. */
async function describePreparedXa(session: Session): Promise<string | undefined> {
  const { length } = await session.query("XA RECOVER CONVERT XID");
  if (length === 0) return undefined;
  return `prepared XA transactions (${length}) still lock their rows: list them with XA RECOVER ` +
    "on the primary, and end each with XA COMMIT or XA ROLLBACK";
}

export async function readChosenFolder(volume: string): Promise<string> {
  return JSON.parse(await readFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, "utf8")).folder;
}

/** @throws if the server's system time zone differs from the one that the backup records */
export async function verifySystemZone(
  session: Session,
  original: ZoneRules | undefined,
): Promise<void> {
  const difference = original &&
    describeZoneDifference(original, await readSystemZoneRules(session));
  if (difference === undefined) return;
  throw new TerminalError(
    "the archived logs have schema changes that depend on the original server's system time zone, " +
      `and this Cluster's differs, which would shift times. ${difference}`,
  );
}

/** Returns the server's gtid_executed. @throws if it differs from `expected` */
export async function verifyGtids(
  session: Session,
  expected: GtidSet,
  source: string,
  remedy = "",
): Promise<string> {
  const text = await readExecutedGtids(session);
  const executed = new GtidSet(text);
  const missing = expected.minus(executed);
  const extra = executed.minus(expected);
  if (missing.size === 0 && extra.size === 0) return text;
  throw new TerminalError(
    `the restored server differs from ${source}: ` +
      `missing transactions ${describeGtidSet(String(missing))}, ` +
      `extra transactions ${describeGtidSet(String(extra))}${remedy}`,
  );
}

export async function readRecordedPoint(volume: string): Promise<RecoveryPoint> {
  const point = parseRecoveryPoint(
    await readFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, "utf8"),
  );
  if (point !== undefined) return point;
  throw new TerminalError(
    "an earlier operator release restored the data on this volume and did not verify it. To start with that data, remove spec.initFrom",
  );
}
