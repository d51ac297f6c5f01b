// Reads what a checkpoint of the archive may claim about the server's log.

import {
  readBinlogPosition,
  readExecutedGtidsIfCaughtUp,
} from "../../../mysql/binlog/binary-logs.ts";
import { isTimeout } from "../../../mysql/dictionary/pace.ts";
import { waitForOtherPrimaries } from "../../../mysql/backup/barrier.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { type LocalServerState, primariesOf } from "../../decide/facts.ts";
import type { TaskView } from "../task.ts";

/** The server's binary log position and executed GTID set at one point in time. */
export type BinlogPositionSample = {
  /** The Unix time in milliseconds, recorded just before the GTID set and position were read. */
  readonly at: number;
  /** As in a checkpoint. */
  readonly completeUntil?: number | undefined;
  /** The executed GTID set; undefined if the server still had transactions to apply. */
  readonly gtids: string | undefined;
  /**
   * `number` is the sequence number of the current binary log file, and `position` is its size in
   * bytes. Both are read from the server after `gtids`.
   */
  readonly number: number;
  readonly position: number;
};

export type SampleOptions = ContextFields<"clock"> & {
  readonly openSession: () => Promise<Session>;
  readonly site?: { readonly sourceAppliedUntil: number | undefined };
};

const BARRIER_TIMEOUT_MS = 2_000;

/** @throws SqlError */
export async function readLogSample(
  session: Session,
  local: LocalServerState | undefined,
  { clock, openSession, site }: SampleOptions,
): Promise<BinlogPositionSample> {
  const at = clock.now();
  const hasOtherWriters = local?.server === "up" && primariesOf(local.member).length > 1;
  const completeUntil = hasOtherWriters ? at : site?.sourceAppliedUntil;
  const hasReceivedAll = !hasOtherWriters || await passBarrier(openSession);
  const gtids = hasReceivedAll ? await readExecutedGtidsIfCaughtUp(session) : undefined;
  const { number, position } = await readBinlogPosition(session);
  return { at, completeUntil, gtids, number, position };
}

/** Returns false after a timeout. */
async function passBarrier(openSession: () => Promise<Session>): Promise<boolean> {
  using session = await openSession();
  try {
    await waitForOtherPrimaries(session, BARRIER_TIMEOUT_MS);
    return true;
  } catch (error) {
    if (isTimeout(error)) return false;
    throw error;
  }
}

type Numbering = "right" | "wrong" | "unchecked";

/** The result of this member's GTID numbering check (drift/gtid-numbering.ts). */
export function numberingOf(local: TaskView["local"] | undefined): Numbering {
  if (local?.server !== "up") return "right";
  if (local.data?.isMisnumbered) return "wrong";
  return local.drift?.isNumberingUnchecked ? "unchecked" : "right";
}
