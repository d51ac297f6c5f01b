// Plans the Job that looks for the bases of a schedule's differentials, and reads its result. Pure.
// A bucket's expiry rule removes a base before its differentials, and tells no one.

import { z } from "zod";
import type { ScheduleSpec, ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import { damageOf } from "../../api/backup/damage.ts";
import { isSameStorage } from "../../api/backup/storage-provider.ts";
import type { Job } from "../../api/kinds.ts";
import { baseCheckJobName, isBaseCheckJobName } from "../../api/names.ts";
import { parseJson } from "../../base/json.ts";
import { withJobResources } from "../jobs/job-resources.ts";
import { renderSingleContainerJob } from "../jobs/plain-job.ts";
import { completionTimeOf, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import { type PeriodicJob, planPeriodicJob } from "./periodic.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";

const CONTAINER = "find-lost";
const PERIOD_MS = 12 * 3_600_000;
/** Their paths must fit into one argument. Expiry reaches the oldest first. */
const MAX_BASES = 400;

export function planBaseCheck(
  { backups, cluster, schedule, statefulSet }: ScheduleReconcileInput,
  { backupTemplate: { cluster: { name }, storageProvider } }: ScheduleSpec,
  now: number,
): PeriodicJob {
  const intact = backups.filter((one) =>
    one.spec && isSameStorage(one.spec.storageProvider, storageProvider) && !damageOf(one)
  );
  const bases = [...new Set(intact.flatMap(({ status }) => status?.base ?? []))].toSorted();
  if (bases.length === 0) return {};
  const times = { due: schedule.status?.nextBaseCheck, now, periodMs: PERIOD_MS };
  return planPeriodicJob(schedule, times, (at) => {
    if (statefulSet === undefined) return undefined;
    const metadata = jobMetadata(baseCheckJobName(schedule.metadata, at), schedule, name);
    const job = renderSingleContainerJob(metadata, statefulSet.spec.template, {
      name: CONTAINER,
      args: ["backup", "find-lost", "--path", bases.slice(0, MAX_BASES).join()],
      storage: { storageProvider },
    });
    return withJobResources(job, cluster);
  });
}

export function latestBaseCheckJob(jobs: readonly Job[]): Job | undefined {
  return jobs.filter(({ metadata }) => isBaseCheckJobName(metadata.name))
    .toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1).at(-1);
}

/** `problem` says why the last check has no result. A finding stays until a check has a new one. */
export function deriveBaseCheck(
  { jobs, pods, schedule: { status } }: ScheduleReconcileInput,
): Pick<ScheduleStatus, "lostBases"> & { readonly problem?: string | undefined } {
  const known = { lostBases: status?.lostBases };
  const job = latestBaseCheckJob(jobs);
  if (job === undefined) return known;
  const outcome = jobOutcome(job, pods, CONTAINER);
  if (outcome.state !== "succeeded") {
    return { ...known, problem: outcome.state === "failed" ? outcome.failure : outcome.obstacle };
  }
  // The Job reports positions in its list, because the paths may not fit into its result.
  const lost = z.array(z.int()).safeParse(parseJson(outcome.message ?? "")).data ?? [];
  const bases = job.spec.template.spec?.containers[0]?.args?.[3]?.split(",") ?? [];
  const locations = bases.filter((_, index) => lost.includes(index));
  const at = completionTimeOf(job);
  return at !== undefined && locations.length > 0 ? { lostBases: { at, locations } } : known;
}
