// The BackupSchedule controller: its watches, and a reconcile that observes, plans, acts and writes
// the status.

import { type Backup, parseBackupSpec } from "../../api/backup/backup.ts";
import {
  type BackupSchedule,
  parseScheduleSpec,
  type ScheduleStatus,
} from "../../api/backup/backup-schedule.ts";
import {
  describeDisabledFeature,
  featureOfBackup,
  listDisabledFeatures,
} from "../../api/disabled-features.ts";
import { backups, backupSchedules, clusters, restores } from "../../api/group.ts";
import { jobs, persistentVolumeClaims, type StatefulSet, statefulSets } from "../../api/kinds.ts";
import { SCHEDULE_LABEL } from "../../api/labels.ts";
import { isRestoreTestJobName, statefulSetName } from "../../api/names.ts";
import { isControlledBy } from "../../api/owner.ts";
import { isRecreated } from "../../api/backup/record.ts";
import type { Restore } from "../../api/backup/restore.ts";
import { volumeSnapshots } from "../../api/backup/volume-snapshot.ts";
import { sameJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller, type ReconcileResult } from "../../runtime/controller.ts";
import type { WatchedKind } from "../../runtime/stores.ts";
import { createWriteCaches, performWrites, type WriteContext } from "../write/apply.ts";
import { hasForeignData } from "../backup/stored-data.ts";
import { fetchVolumeSnapshot } from "../backup/volume-snapshot/objects.ts";
import { describeForbiddenAccess } from "../jobs/job-access.ts";
import { isFinishedOrDeleting, JOBS_BY_OWNER_INDEX } from "../jobs/job-controller.ts";
import { backupStorageReferences, describeMissingReferences } from "../references.ts";
import { BACKUPS_DISABLED_MESSAGE } from "../../api/backup/disabled.ts";
import type { ControllerOptions } from "../options.ts";
import { writeStatus } from "../write/status.ts";
import { byAge, isRunningOrFailed, listPodsOfJobs } from "../jobs/storage-job.ts";
import { latestBaseCheckJob } from "./base-check.ts";
import { planCredentialUpdates } from "./credentials.ts";
import { deriveBackupsDisabledStatus } from "./disabled.ts";
import { isTestResultInStatus, latestRestoreTestJobs } from "./drills.ts";
import { eventsForConditionChanges } from "./events.ts";
import { planSchedule, withFailedWrite } from "./plan.ts";
import { listRemovedFromStorage } from "./removals.ts";
import { findExpiredBackups } from "./retention.ts";
import { findAwaitedClaim } from "./snapshot-drills.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";
import { deriveScheduleStatus } from "./status.ts";

/**
 * Every schedule is reconciled at least this often. This catches two changes that trigger no
 * reconcile: a jump of the system clock, and a change in a Job's Pod.
 */
const MAX_REQUEUE_DELAY_MS = 30_000;
const CACHE_SYNC_POLL_INTERVAL_MS = 500;

export function kindsWatchedForSchedules(namespaces: readonly string[]): WatchedKind[] {
  return [{ namespaces, type: backupSchedules }];
}

export function createScheduleController(options: ControllerOptions): Controller {
  const { availability, clock, stores } = options;
  const caches = createWriteCaches(clock);
  const controller = new Controller({
    ...options,
    name: "backupschedule",
    sources: [
      { type: backupSchedules, keys: (schedule) => [keyOf(schedule)] },
      { type: jobs, keys: schedulesOf },
      // The controller reads the Cluster and its StatefulSet to decide whether expired backups may
      // be deleted. Listing the two kinds here makes it wait until their caches are filled. Their
      // changes trigger no reconcile, because `keys` returns nothing.
      { type: clusters, keys: () => [] },
      { type: statefulSets, keys: () => [] },
    ],
    async reconcile(key, { log }, signal) {
      const stored = stores.of(backupSchedules).get(key);
      if (stored === undefined) return {};
      const schedule = caches.recent.latest(stored);
      const reconciler = { ...options, ...caches, log };
      const disabled = availability.isDisabled ? BACKUPS_DISABLED_MESSAGE : describeDisabledFeature(
        featureOfBackup(schedule.spec?.backupTemplate),
        listDisabledFeatures(options.features),
      );
      if (disabled !== undefined) {
        await publish(
          reconciler,
          schedule,
          deriveBackupsDisabledStatus(schedule, disabled, clock.now()),
          signal,
        );
        return { requeueAfterMs: MAX_REQUEUE_DELAY_MS };
      }
      // Wait until all Backups are listed. With an incomplete list, the wrong ones could be
      // deleted.
      if (!stores.of(backups).synced) return { requeueAfterMs: CACHE_SYNC_POLL_INTERVAL_MS };
      return await reconcileSchedule(reconciler, schedule, signal);
    },
  });
  // Backups are watched here and not in `sources`, because the Backup CRD may not be installed. The
  // controller starts only when the caches of all its sources are filled, which would then never
  // happen.
  stores.follow(backups, ({ after, before }) => {
    for (const key of [before, after].flatMap((backup) => backup ? schedulesOf(backup) : [])) {
      controller.enqueue(key, "Backup changed");
    }
  });
  availability.onChange(() => {
    for (const schedule of stores.of(backupSchedules).list()) {
      controller.enqueue(keyOf(schedule), "backups were turned on or off");
    }
  });
  return controller;
}

/**
 * Returns a list with the key ("namespace/name") of the BackupSchedule that created this object.
 * The list is empty if no schedule created it.
 */
function schedulesOf({ metadata }: KubeObject): string[] {
  const owner = metadata.ownerReferences?.find(({ kind }) => kind === backupSchedules.kind)?.name;
  const name = owner ?? metadata.labels?.[SCHEDULE_LABEL];
  return name === undefined ? [] : [`${metadata.namespace}/${name}`];
}

type Reconciler = ControllerOptions & WriteContext;

async function reconcileSchedule(
  reconciler: Reconciler,
  schedule: BackupSchedule,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const now = reconciler.clock.now();
  const snapshot = await observe(reconciler, schedule, signal);
  let plan = planSchedule(snapshot, now);
  for (const action of plan.actions) {
    const { failure } = await performWrites([action], reconciler, signal);
    if (failure !== undefined) plan = withFailedWrite(plan, schedule, failure);
  }
  await publish(reconciler, schedule, deriveScheduleStatus(snapshot, plan, now), signal);
  if (plan.error !== undefined) throw plan.error;
  // This comes last, so that a refused update holds up no backup. Pruned reports a missing Secret.
  if (snapshot.parsed.ok) {
    const all = listBackupsOf(schedule, snapshot.allBackups);
    const updates = planCredentialUpdates(all, snapshot.parsed.spec);
    const result = await performWrites(updates, reconciler, signal);
    if (result.failure !== undefined) throw result.failure.error;
  }
  // VolumeSnapshots are not watched, and a Backup is deleted only once its snapshot is seen to be gone.
  const hasDeletedSnapshot = plan.actions.some(({ resource }) => resource === volumeSnapshots);
  const nextMs = hasDeletedSnapshot ? 0 : (plan.nextBackup ?? Infinity) - now;
  return { requeueAfterMs: Math.min(MAX_REQUEUE_DELAY_MS, Math.max(1000, nextMs)) };
}

async function publish(
  reconciler: Reconciler,
  schedule: BackupSchedule,
  status: ScheduleStatus,
  signal: AbortSignal,
): Promise<void> {
  if (sameJson(schedule.status ?? {}, status)) return;
  await writeStatus(reconciler, { type: backupSchedules, object: schedule, status }, signal);
  for (const event of eventsForConditionChanges(schedule.status, status)) {
    reconciler.recorder.emit(schedule, event);
  }
}

/**
 * The maximum number of backup removal Jobs whose Pods are read to find the cause of a failure. A
 * few of the newest Jobs are enough, because they usually all fail for the same reason.
 */
const MAX_INSPECTED_REMOVAL_JOBS = 3;

async function observe(
  reconciler: Reconciler,
  schedule: BackupSchedule,
  signal: AbortSignal,
): Promise<ScheduleReconcileInput> {
  const { client, clock, stores } = reconciler;
  const parsed = parseScheduleSpec(schedule.spec);
  const { namespace } = schedule.metadata;
  const own = stores.of(jobs).byIndex(
    JOBS_BY_OWNER_INDEX,
    `${backupSchedules.kind} ${keyOf(schedule)}`,
  )
    .filter((job) => isControlledBy(job, schedule));
  const cluster = parsed.ok ? parsed.spec.backupTemplate.cluster.name : "";
  const allBackups = stores.of(backups).list() as readonly Backup[];
  const { finished, running } = latestRestoreTestJobs(own);
  const reported = [
    ...own.filter((job) => !isRestoreTestJobName(job.metadata.name) && isRunningOrFailed(job))
      .toSorted(byAge).slice(-MAX_INSPECTED_REMOVAL_JOBS),
    ...finished === undefined || isTestResultInStatus(finished, schedule.status) ? [] : [finished],
    ...[running, latestBaseCheckJob(own)].filter((job) => job !== undefined),
  ];
  const pods = await listPodsOfJobs(client, [...new Set(reported)], signal);
  const claimName = findAwaitedClaim(running, pods);
  const testClaim = claimName === undefined
    ? undefined
    : await client.of(persistentVolumeClaims).get({ namespace, name: claimName }, signal);
  const labelled = listBackupsOf(schedule, allBackups);
  const usable = labelled.filter((one) =>
    !hasForeignData(one) && (isFinishedOrDeleting(one) || !isRecreated(one))
  );
  const clusterObject = stores.of(clusters).get(`${namespace}/${cluster}`);
  const expired = findExpiredBackups(usable, {
    cluster: clusterObject,
    retention: parsed.ok ? parsed.spec.retention : undefined,
    now: clock.now(),
  });
  const left = await Promise.all(
    listRemovedFromStorage(usable, own).flatMap(({ status }) => status?.volumeSnapshot ?? [])
      .map(({ name }) => fetchVolumeSnapshot(client, { namespace, name }, signal)),
  );
  return {
    schedule,
    parsed,
    jobs: own,
    allJobs: stores.of(jobs).list().filter(({ metadata }) => metadata.namespace === namespace),
    leftSnapshots: left.filter((one) => one !== undefined),
    pods,
    testClaim,
    allBackups,
    backups: usable,
    foreign: labelled.filter(hasForeignData),
    missing: await findMissingAccess(reconciler, expired, signal),
    clusters: stores.of(clusters).list(),
    restores: stores.of(restores).list() as readonly Restore[],
    areRestoresSynced: stores.of(restores).synced,
    cluster: clusterObject,
    statefulSet: stores.of(statefulSets).get(`${namespace}/${statefulSetName(cluster)}`) as
      | StatefulSet
      | undefined,
  };
}

function listBackupsOf({ metadata }: BackupSchedule, all: readonly Backup[]): Backup[] {
  return all.filter(({ metadata: { labels, namespace } }) =>
    labels?.[SCHEDULE_LABEL] === metadata.name && namespace === metadata.namespace
  );
}

/** Checks each distinct storage once. A removal needs no encryption key. */
async function findMissingAccess(
  reconciler: Reconciler,
  expired: readonly Backup[],
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const missing = new Map<string, string>();
  const byStorage = Map.groupBy(expired, ({ spec }) => JSON.stringify(spec?.storageProvider));
  for (const group of byStorage.values()) {
    const parsed = parseBackupSpec(group[0]?.spec);
    if (!parsed.ok) continue;
    const { storageProvider: storage } = parsed.spec;
    const namespace = group[0]?.metadata.namespace;
    const references = backupStorageReferences({ storageProvider: storage }, "its spec");
    const [problem] = [
      ...await describeMissingReferences(reconciler.client, { namespace, references }, signal),
      ...await describeForbiddenAccess(reconciler, { namespace, storage }, signal),
    ];
    if (problem !== undefined) group.forEach(({ metadata }) => missing.set(metadata.name, problem));
  }
  return missing;
}
