// `backup copy`: checks a running server and copies it to the volume of a new Cluster's first
// member. The result looks like a restored backup. It counts only after the last step, an atomic
// rename; an interrupted attempt starts over with an empty temporary mysqld.

import { rename, rm } from "node:fs/promises";
import {
  binlogReplayDirectory,
  dataDirectoryOn,
  RESTORE_REQUEST_FILE,
  RESTORED_BACKUP_INFO_FILE,
  restoredDataDirectory,
} from "../api/agent/pod-paths.ts";
import type { SourceRequest } from "../api/backup/initial-copy.ts";
import type { RecoveryPoint } from "../api/backup/recovery-point.ts";
import { formatTime } from "../base/clock.ts";
import { describeError, TerminalError } from "../base/errors.ts";
import { sameJson } from "../base/json.ts";
import { GtidSet, normaliseGtidSet } from "../mysql/replication/gtid.ts";
import { enableScheduledEvents } from "../mysql/scheduled-events.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { exists, syncFolder } from "../objectstore/folder.ts";
import { findCaughtUpDonor } from "../backup/create/catch-up.ts";
import { assertCopyable, readScheduledEventsFromPrimary } from "../backup/create/clone.ts";
import {
  readScheduledEventVersions,
  selectScheduledEventsToEnable,
} from "../backup/create/copied-events.ts";
import { readFreeBytes } from "../backup/download.ts";
import { readRecordedPoint } from "../backup/archive/replay.ts";
import { readLastRestoreRequest, VOLUME_IN_USE_MESSAGE, writeJsonFile } from "../backup/restore.ts";
import { stopTemporaryServer, waitForTemporaryServer } from "../backup/scratch-server.ts";
import { CloneRefusedError, copyByClone } from "./by-clone.ts";
import { copyByDump } from "./by-dump.ts";
import { assertNoObstacles, donorOf, readSourceFacts } from "./check.ts";
import { accessToSource, type CopyContext, withCopySession } from "./context.ts";
import { type CopyFacts, readServerFacts } from "./facts.ts";
import { classifyClusterClone, decideSourceCopy } from "./obstacles.ts";
import { classifyTables } from "./schema-obstacles.ts";
import { defaultZoneOf } from "./time-obstacles.ts";
import { classifyWarnings } from "./warnings.ts";

type ClusterRequest = { readonly members: readonly Endpoint[] };
type TargetFacts = Omit<CopyFacts, "donor">;

export type CopyOptions = CopyContext & {
  readonly request: SourceRequest | ClusterRequest;
  /** Identifies the Cluster and its settings. A complete copy with the same ID is reused. */
  readonly requestId: string;
  readonly volumeDirectory: string;
};

/** @throws ObstaclesError if the check fails */
export async function copyServer(
  options: CopyOptions,
  signal: AbortSignal,
): Promise<RecoveryPoint> {
  const { clock, log, request, requestId, volumeDirectory: volume } = options;
  const beside = "replica" in request ? request.beside : undefined;
  if (beside === undefined && await exists(dataDirectoryOn(volume))) {
    throw new TerminalError(VOLUME_IN_USE_MESSAGE);
  }
  const restored = restoredDataDirectory(volume);
  if (sameJson(await readLastRestoreRequest(volume), { requestId }) && await exists(restored)) {
    log.info("the copy is already complete");
    return await readRecordedPoint(volume);
  }
  // Remove the request first, so that a partly deleted copy is never taken for a complete one.
  await rm(`${volume}/${RESTORE_REQUEST_FILE}`, { force: true });
  await rm(restored, { recursive: true, force: true });

  (await waitForTemporaryServer(options, signal)).close();
  const time = formatTime(clock.now());
  const target = await withCopySession(options, readServerFacts, signal);
  const facts = { target, freeBytes: await readFreeBytes(volume) };
  const expected = "members" in request
    ? await copyCluster(options, { ...request, ...facts }, signal)
    : await copySource(options, { ...request, ...facts }, signal);
  const copy = await withCopySession(options, readServerFacts, signal);
  if (!new GtidSet(copy.executed).contains(new GtidSet(expected))) {
    throw new Error("the copy lacks transactions that the source had before it was copied");
  }
  // A table may have been created since the check.
  if ("replica" in request) assertNoObstacles(classifyTables(copy, target, true).flat());
  await withCopySession(
    options,
    (session) => stopTemporaryServer(session, options, signal),
    signal,
  );

  const point = { time, gtidExecuted: normaliseGtidSet(copy.executed) };
  await writeJsonFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, { ...point, beside });
  await writeJsonFile(`${volume}/${RESTORE_REQUEST_FILE}`, { requestId });
  await rename(binlogReplayDirectory(volume), restored);
  await syncFolder(volume);
  log.info("copied", { gtids: point.gtidExecuted });
  return point;
}

/** `initFrom.source`. Returns GTIDs that the copy must have. */
async function copySource(
  context: CopyContext,
  request: SourceRequest & TargetFacts,
  signal: AbortSignal,
): Promise<string> {
  const facts = { ...request, ...await readSourceFacts(context, request, signal) };
  const { method, obstacles } = decideSourceCopy(facts);
  for (const warning of classifyWarnings(facts)) context.warn(warning);
  assertNoObstacles(obstacles);
  const donor = donorOf(request);
  context.log.info("copying", { from: donor.host, method });
  if (method === "Dump") {
    const zones = {
      timeZone: defaultZoneOf(facts.source),
      hasZoneTables: facts.donor.zoneNames.length > 0,
    };
    const { allowInexact = false } = request.from;
    return await copyByDump({ ...context, ...zones, allowInexact }, donor, signal);
  }
  try {
    await copyByClone(context, donor, signal);
    return facts.donor.executed;
  } catch (error) {
    if (!(error instanceof CloneRefusedError) || request.from.method !== "Auto") throw error;
    context.warn(`The method is Dump, because ${describeError(error)}`);
    const from = { ...request.from, method: "Dump" } as const;
    return await copySource(context, { ...request, from }, signal);
  }
}

/** `initFrom.clone`, from a secondary if possible. Returns GTIDs that the copy must have. */
async function copyCluster(
  context: CopyContext,
  request: ClusterRequest & TargetFacts,
  signal: AbortSignal,
): Promise<string> {
  const group = { ...context, login: context.sourceLogin, members: request.members };
  const { donor, primary } = await findCaughtUpDonor(group);
  const facts = await withCopySession(accessToSource(context, donor), readServerFacts, signal);
  assertNoObstacles(classifyClusterClone({ ...request, donor: facts }));
  await withCopySession(context, (own) => assertCopyable(group, own, { donor, primary }), signal);
  const before = await readScheduledEventsFromPrimary(group, primary, signal);
  context.log.info("copying", { from: donor.host, role: donor.role });
  await copyByClone(context, donor, signal);
  const after = await readScheduledEventsFromPrimary(group, primary, signal);
  await withCopySession(context, async (session) => {
    const copy = await readScheduledEventVersions(session);
    await enableScheduledEvents(session, selectScheduledEventsToEnable({ before, after, copy }));
  }, signal);
  return facts.executed;
}
