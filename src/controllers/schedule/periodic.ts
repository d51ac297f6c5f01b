// Times the Jobs that a schedule runs without being asked. Pure. Each schedule has its own offset
// within the period, so that they do not all start together, also after an upgrade.

import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import type { Job } from "../../api/kinds.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { nextSpreadTime } from "../jobs/times.ts";

/** A finished Job counts against a ResourceQuota, and so does its volume. Backups need that room. */
const TTL_SECONDS = 900;

export type PeriodicJob = {
  readonly job?: Job;
  /** The due time for the status, once `job` has been created. */
  readonly next?: string;
};

/** `due` is the time in the status. `render` returns undefined while the Job cannot start. */
export function planPeriodicJob(
  { metadata }: BackupSchedule,
  { due, now, periodMs }: {
    readonly due: string | undefined;
    readonly now: number;
    readonly periodMs: number;
  },
  render: (at: string) => Job | undefined,
): PeriodicJob {
  const next = formatTime(nextSpreadTime(metadata.uid, periodMs, now));
  if (due === undefined) return { next };
  const job = (parseTime(due) ?? 0) <= now ? render(due) : undefined;
  if (job === undefined) return { next: due };
  return { job: { ...job, spec: { ...job.spec, ttlSecondsAfterFinished: TTL_SECONDS } }, next };
}
