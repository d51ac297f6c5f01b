// `kubectl mysql verify`: requests a comparison of the data, follows it, and prints its result. The
// comparison runs in a Job, so it continues if this command is interrupted.

import type { Cluster } from "../api/cluster/cluster.ts";
import {
  parseLoadPercent,
  type Verification,
  verificationOf,
} from "../api/cluster/verification.ts";
import { VERIFY_ANNOTATION, VERIFY_LOAD_ANNOTATION } from "../api/labels.ts";
import { type Clock, formatMicroTime } from "../base/clock.ts";
import { KubectlError } from "./kubectl.ts";
import { columns, describeVerification } from "./status-text.ts";

export type VerifyIo = {
  readonly read: () => Cluster;
  readonly annotate: (...annotations: string[]) => void;
  readonly progress: (line: string) => void;
  readonly clock: Clock;
};

const POLL_INTERVAL_MS = 2_000;
/** How long the operator may take to answer, and the API server may be unreachable. */
const TIMEOUT_MS = 120_000;
const EXIT_CODES = { Equal: 0, Different: 1, Undecided: 3, Running: 3 } as const;

/** `load` is a percentage. @throws KubectlError */
export async function verifyCluster(
  io: VerifyIo,
  load: string | undefined,
): Promise<{ text: string; code: number; isResult?: true }> {
  const { annotate, clock, progress, read } = io;
  if (load !== undefined && parseLoadPercent(load) === undefined) {
    return { text: "--load must be a whole number from 1 to 100\n", code: 2 };
  }
  const before = verificationOf(read().status);
  const isRunning = before?.state === "Running";
  if (isRunning) {
    const note = load === undefined ? "" : "; --load is ignored";
    progress(`Following the comparison that started at ${before.startedAt}${note}\n`);
  } else {
    annotate(
      `${VERIFY_ANNOTATION}=${formatMicroTime(clock.now())}`,
      ...load === undefined ? [] : [`${VERIFY_LOAD_ANNOTATION}=${load}`],
    );
  }
  // The comparison that answers another user's later request serves as well.
  const result = await follow(io, ({ request }) => isRunning || request !== before?.request);
  if (result === undefined) {
    const text = "The operator has not started the comparison. Check that it runs, and that it " +
      "and the CRDs are of this plugin's release\n";
    return { text, code: EXIT_CODES.Undecided };
  }
  return { text: renderResult(result), code: EXIT_CODES[result.state], isResult: true };
}

async function follow(
  { clock, progress, read }: VerifyIo,
  isAnswer: (verification: Verification) => boolean,
): Promise<Verification | undefined> {
  let answeredAt = clock.monotonic();
  let shown = "";
  for (;;) {
    await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
    const isLate = clock.monotonic() - answeredAt > TIMEOUT_MS;
    let current: Verification | undefined;
    try {
      current = verificationOf(read().status);
    } catch (error) {
      if (isLate || !(error instanceof KubectlError)) throw error;
    }
    if (current?.state === "Running") {
      answeredAt = clock.monotonic();
      const line = describeVerification(current);
      if (line !== shown) progress(`${line}\n`);
      shown = line;
    } else if (current !== undefined && isAnswer(current)) return current;
    else if (isLate) return undefined;
  }
}

function renderResult({ job, message, report, state }: Verification): string {
  const { differences = [], omitted = 0, undecided = [] } = report ?? {};
  const rows = differences.map(({ detail, differFrom, object, server }) => [
    object,
    server,
    differFrom.join(","),
    detail,
  ]);
  const parts = [
    rows.length === 0 ? "" : columns([["OBJECT", "ON", "DIFFERS FROM", "DETAIL"], ...rows]),
    omitted === 0 ? "" : `${omitted} more differences: kubectl logs job/${job}`,
    undecided.map((why) => `Not compared: ${why}`).join("\n"),
    `${state}: ${message}`,
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}
