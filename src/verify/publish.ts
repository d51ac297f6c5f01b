// Publishes a comparison's report while it runs, and once more at its end. Without the final report
// the comparison is lost, so that one is retried until the API server has been away for long.

import type { VerificationReport } from "../api/cluster/verification.ts";
import type { Clock } from "../base/clock.ts";
import { sameJson } from "../base/json.ts";
import type { Logger } from "../base/log.ts";
import { ApiError } from "../kube/api-error.ts";
import type { Findings } from "./findings.ts";

export type PublishOptions = {
  readonly findings: Pick<Findings, "report">;
  /** Fails with the status 422 unless the Cluster's status names this Job as the running one. */
  readonly publish: (report: VerificationReport) => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly signal: AbortSignal;
};

const INTERVAL_MS = 5_000;
const RETRY_MS = 1_000;
/** The operator names the Job in the status just after it has created it. */
const START_TIMEOUT_MS = 120_000;
const END_TIMEOUT_MS = 3_600_000;

/** Runs `work`, and aborts it if its report is no longer wanted. */
export async function withPublishedReport(
  options: PublishOptions,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { clock, findings, log, publish, signal } = options;
  const ended = new AbortController();
  const running = AbortSignal.any([signal, ended.signal]);
  let published = await publishWithin(options, START_TIMEOUT_MS);
  const publishing = (async (): Promise<void> => {
    while (await clock.sleep(INTERVAL_MS, running).then(() => true, () => false)) {
      const { report } = findings;
      if (sameJson(report, published)) continue;
      try {
        await publish(report);
        published = report;
      } catch (cause) {
        log.warn("cannot write the progress to the Cluster's status", { err: cause });
        if (isUnwanted(cause)) ended.abort(new Error("the comparison was superseded", { cause }));
      }
    }
  })();
  try {
    await work(running);
  } finally {
    ended.abort();
    await publishing;
  }
  if (!published.isComplete) await publishWithin(options, END_TIMEOUT_MS);
}

const isUnwanted = (error: unknown): boolean =>
  error instanceof ApiError && error.httpStatus === 422;

async function publishWithin(
  { clock, findings: { report }, log, publish, signal }: PublishOptions,
  timeoutMs: number,
): Promise<VerificationReport> {
  const deadline = clock.monotonic() + timeoutMs;
  for (;;) {
    try {
      await publish(report);
      return report;
    } catch (cause) {
      if (clock.monotonic() >= deadline || report.isComplete && isUnwanted(cause)) {
        throw new Error("cannot write the report to the Cluster's status", { cause });
      }
      log.warn("cannot write the report to the Cluster's status", { err: cause });
    }
    await clock.sleep(RETRY_MS, signal);
  }
}
