// Publishes a copy's progress, obstacles and warnings. The Cluster's status gets as many messages as
// fit, and the Job's log gets all of them. A failure to publish does not fail the copy.

import type { InitialCopyStatus } from "../api/backup/initial-copy.ts";
import type { Clock } from "../base/clock.ts";
import { sameJson } from "../base/json.ts";
import type { Logger } from "../base/log.ts";
import { ObstaclesError } from "./check.ts";
import type { CopyContext, CopyProgress } from "./context.ts";

export type CopyReport = Omit<InitialCopyStatus, "podUid">;
type ReportOptions = {
  readonly publish: (report: CopyReport) => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
};

const PUBLISH_INTERVAL_MS = 5_000;
/** Both lists together must fit into a condition's message. */
const MAX_LIST_LENGTH = 12_000;

export function truncateMessages(messages: readonly string[]): string[] {
  let length = 0;
  const kept = messages.filter((message) => (length += message.length) <= MAX_LIST_LENGTH);
  const more = messages.length - kept.length;
  return more === 0 ? kept : [...kept, `The Job's log lists ${more} more.`];
}

/** Runs `work`, and publishes its report periodically and once more at its end. */
export async function withCopyReport<T>(
  { clock, log, publish }: ReportOptions,
  work: (reporter: Pick<CopyContext, "progress" | "warn">) => Promise<T>,
): Promise<T> {
  let progress: CopyProgress = { copiedBytes: 0, totalBytes: 0 };
  let obstacles: string[] = [];
  // The check runs twice if a refused clone is followed by a dump.
  const warnings = new Set<string>();
  const changedColumns: string[] = [];
  let published: CopyReport | undefined;
  const publishChange = async (): Promise<void> => {
    const report = {
      ...progress,
      obstacles,
      warnings: truncateMessages([...warnings]),
      changedColumns: truncateMessages(changedColumns),
    };
    if (sameJson(report, published)) return;
    try {
      await publish(report);
      published = report;
    } catch (error) {
      log.warn("cannot write the progress to the Cluster's status", { ...progress, err: error });
    }
  };
  const ended = new AbortController();
  const publishing = (async (): Promise<void> => {
    while (!ended.signal.aborted) {
      await publishChange();
      await clock.sleep(PUBLISH_INTERVAL_MS, ended.signal).catch(() => {}); // aborted at the end
    }
    await publishChange();
  })();
  const warn = (warning: string, changedColumn?: string): void => {
    log.warn("the copy has a warning", { warning });
    warnings.add(warning);
    if (changedColumn !== undefined) changedColumns.push(changedColumn);
  };
  try {
    return await work({ progress: (latest) => progress = latest, warn });
  } catch (error) {
    if (error instanceof ObstaclesError) {
      for (const obstacle of error.obstacles) log.error("the source has an obstacle", { obstacle });
      obstacles = truncateMessages(error.obstacles);
    }
    throw error;
  } finally {
    ended.abort();
    await publishing;
  }
}
