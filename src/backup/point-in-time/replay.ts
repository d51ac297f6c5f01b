// `backup replay`: brings a restored backup to its recovery target, on a server that runs on the data, and verifies the result.

import { readFile, rename, writeFile } from "node:fs/promises";
import { dataDirectoryOn, RESTORED, restoredDirectory } from "../../api/agent/pod-paths.ts";
import { parseRecoveryPoint, type RecoveryPoint } from "../../api/backup/recovery-point.ts";
import { TerminalError } from "../../base/errors.ts";
import { executedGtids } from "../../mysql/binlog/binary-logs.ts";
import { readEventStates, restoreEventStates } from "../../mysql/scheduled-events.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { GtidSet } from "../../mysql/replication/gtid-set.ts";
import type { Session } from "../../mysql/session.ts";
import { exists, syncFolder } from "../../objectstore/folder.ts";
import { applyLogs, relayLogName } from "./apply-logs.ts";
import { prepareRecovery, type TargetOptions } from "./open-recovery.ts";
import { leaveGroup, type ScratchServer, stop, whenUp } from "../scratch-server.ts";
import { formatExactTime } from "./target.ts";

export type ReplayOptions = TargetOptions & ScratchServer & {
  /** "", or the Restore for which the volume may hold other data. */
  readonly beside?: string;
  readonly volumeDirectory: string;
  /** Of the server, on that volume. */
  readonly dataDirectory: string;
};

/** With an empty `until` it only verifies the backup. @throws with the cause; a refusal names the last restorable time */
export async function replayLogs(
  options: ReplayOptions,
  signal: AbortSignal,
): Promise<RecoveryPoint> {
  const { beside = "", dataDirectory, log, path, volumeDirectory: volume } = options;
  const isTakenUp = beside === "" && await exists(dataDirectoryOn(volume));
  if (isTakenUp || await exists(restoredDirectory(volume))) {
    log.info("replayed already");
    return await readRecordedPoint(volume);
  }
  const session = await whenUp(options, signal);
  try {
    const fileOf = (number: number): string => `${dataDirectory}/${relayLogName(number)}`;
    const plan = await prepareRecovery({ ...options, fileOf }, signal);
    await verifyGtids(session, new GtidSet(plan.backup.gtidExecuted), "the backup's manifest");
    const before = await readEventStates(session);
    await applyLogs(session, plan, options, signal);
    await leaveGroup(session);
    const unknown = await restoreEventStates(session, { ...plan, before });
    if (unknown.length > 0) log.warn("events of unknown status stay disabled", { events: unknown });
    const gtidExecuted = await verifyGtids(session, plan.target, "the recovery target");
    const point = { time: formatExactTime(plan.time), gtidExecuted };
    log.info("replayed", { logs: plan.count, ...point });
    await stop(session, options, signal);
    const record = JSON.stringify({ folder: path, ...point, beside });
    await writeFile(`${volume}/${RESTORED}`, `${record}\n`, { flush: true });
    await rename(dataDirectory, restoredDirectory(volume));
    await syncFolder(volume);
    return point;
  } finally {
    session.close();
  }
}

/** Returns the server's executed set. @throws if it is not exactly the expected one */
async function verifyGtids(session: Session, expected: GtidSet, source: string): Promise<string> {
  const text = await executedGtids(session);
  const executed = new GtidSet(text);
  const missing = expected.minus(executed);
  const extra = executed.minus(expected);
  if (missing.size === 0 && extra.size === 0) return text;
  throw new TerminalError(
    `the restored server differs from ${source}: ` +
      `missing transactions ${describeGtidSet(String(missing))}, ` +
      `extra transactions ${describeGtidSet(String(extra))}`,
  );
}

async function readRecordedPoint(volume: string): Promise<RecoveryPoint> {
  const point = parseRecoveryPoint(await readFile(`${volume}/${RESTORED}`, "utf8"));
  if (point !== undefined) return point;
  throw new TerminalError(
    "an earlier release restored the data on this volume and did not verify it. To start with that data, remove spec.initFrom",
  );
}
