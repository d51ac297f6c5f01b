// Reconciles a finished Backup: records a verdict against its data in the status and the storage,
// and lost objects in the status.

import { type Backup, type BackupStatus, parseBackupSpec } from "../../api/backup/backup.ts";
import type { BackupDistrust } from "../../api/backup/distrust.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { differingServersOf, tieOf } from "../../api/cluster/verification.ts";
import { findCondition, setCondition } from "../../api/conditions.ts";
import { backups, backupSchedules, clusters, restores } from "../../api/group.ts";
import { jobs } from "../../api/kinds.ts";
import { backupMarkJobName } from "../../api/names.ts";
import { isControlledBy } from "../../api/owner.ts";
import { describeError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import type { ReconcileResult, WatchSource } from "../../runtime/controller.ts";
import type { Stores } from "../../runtime/stores.ts";
import { describeForbiddenAccess } from "../jobs/job-access.ts";
import { type JobReconcileContext, lookUpClusterAndStatefulSet } from "../jobs/job-controller.ts";
import { snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { listPodsOfJobs } from "../jobs/storage-job.ts";
import { backupStorageReferences, describeMissingReferences } from "../references.ts";
import { performWrites } from "../write/apply.ts";
import { writeStatus } from "../write/status.ts";
import {
  type BackupReaders,
  deriveDamage,
  deriveDamagedStatus,
  listDamageEvidence,
  SNAPSHOT_LOST,
} from "./damage.ts";
import { distrustOf, inheritedDistrustOf } from "./distrust.ts";
import { isMarkQueued, type MarkingPlan, pendingMark, planMarking } from "./marking.ts";
import { hasForeignData } from "./stored-data.ts";
import { followVolumeSnapshot, SNAPSHOT_POLL_INTERVAL_MS } from "./volume-snapshot/finished.ts";

const RECHECK_INTERVAL_MS = 10_000;

/** Queues the Backups that a Cluster's comparison has newly put in doubt. */
export function comparisonSource(stores: Stores): WatchSource<Cluster> {
  return {
    type: clusters,
    keys(cluster) {
      if (differingServersOf(cluster.status).length === 0 && !tieOf(cluster.status)) return [];
      return stores.of(backups).list().filter((backup) =>
        backup.metadata.namespace === cluster.metadata.namespace && !backup.status?.distrust &&
        distrustOf(backup, cluster)
      ).map(keyOf);
    },
  };
}

/**
 * Calls `enqueue` for each Backup whose damage may have changed. These are no `sources` of the
 * controller, which would then not start while the watch of Restores or BackupSchedules fails.
 */
export function followReaders(stores: Stores, enqueue: (key: string) => void): void {
  const follow = (type: ResourceType<KubeObject>, field: keyof BackupReaders): void =>
    stores.follow(type, ({ after, before }) => {
      if (after === undefined) return;
      const known = listDamageEvidence({ [field]: before ? [before] : [] });
      if (sameJson(known, listDamageEvidence({ [field]: [after] }))) return;
      for (const backup of inNamespaceOf(after, stores.of(backups).list())) enqueue(keyOf(backup));
    });
  follow(backups, "backups");
  follow(clusters, "clusters");
  follow(restores, "restores");
  follow(backupSchedules, "schedules");
}

export async function reconcileFinishedBackup(
  reconciler: JobReconcileContext,
  backup: Backup,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { clock, recorder, stores } = reconciler;
  const { metadata, status: before = {} } = backup;
  if (metadata.deletionTimestamp !== undefined) return {};
  const isSnapshotLost = await followVolumeSnapshot(reconciler, backup, signal);
  const damage = isSnapshotLost ? SNAPSHOT_LOST : deriveDamage(backup, {
    backups: inNamespaceOf(backup, stores.of(backups).list()),
    clusters: inNamespaceOf(backup, stores.of(clusters).list()),
    restores: inNamespaceOf(backup, stores.of(restores).list()),
    schedules: inNamespaceOf(backup, stores.of(backupSchedules).list()),
  });
  const judged = await advanceDistrust(reconciler, backup, signal);
  // Deployment tools wait until an edit of a Secret's name is observed.
  const isEdited = (before.observedGeneration ?? 1) < (metadata.generation ?? 1);
  const status = {
    ...deriveDamagedStatus(judged, damage, clock.now()),
    ...(isEdited && { observedGeneration: metadata.generation }),
  };
  if (!sameJson(before, status)) {
    await writeStatus(reconciler, { type: backups, object: backup, status }, signal);
    const warning = findCondition(judged.conditions, "Warning");
    if (warning && !sameJson(before, judged)) {
      recorder.emit(backup, { type: "Warning", reason: warning.reason, message: warning.message });
    }
    const { message = "", reason } = findCondition(status.conditions, "Complete") ?? {};
    if (reason === "Damaged" && message !== findCondition(before.conditions, "Complete")?.message) {
      recorder.emit(backup, { type: "Warning", reason, message });
    }
  }
  const needsMark = status.distrust && !status.distrust.marked && !hasForeignData(backup);
  if (needsMark) return { requeueAfterMs: RECHECK_INTERVAL_MS };
  return snapshotSourceOf(backup) ? { requeueAfterMs: SNAPSHOT_POLL_INTERVAL_MS } : {};
}

function inNamespaceOf<T extends KubeObject>({ metadata }: KubeObject, all: readonly T[]): T[] {
  return all.filter((one) => one.metadata.namespace === metadata.namespace);
}

/** Returns the Backup's status with the current verdict, and the state of its mark. */
async function advanceDistrust(
  reconciler: JobReconcileContext,
  backup: Backup,
  signal: AbortSignal,
): Promise<BackupStatus> {
  const { clock, stores } = reconciler;
  const { metadata, spec, status: before = {} } = backup;
  const cluster = stores.of(clusters).get(`${metadata.namespace}/${spec?.cluster.name}`);
  const found = distrustOf(backup, cluster) ??
    inheritedDistrustOf(backup, inNamespaceOf(backup, stores.of(backups).list()));
  if (found === undefined || found.marked || hasForeignData(backup)) return before;
  const { distrust, message, reason } = isMarkQueued(backup, stores.of(backups).list())
    ? pendingMark(found, "The Job that writes the mark is queued")
    : await advanceMarking(reconciler, { backup, distrust: found }, signal);
  const warning = { type: "Warning", status: "True", reason, message } as const;
  const conditions = setCondition(before.conditions ?? [], warning, clock.now());
  return { ...before, conditions, distrust };
}

async function advanceMarking(
  reconciler: JobReconcileContext,
  { backup, distrust }: { readonly backup: Backup; readonly distrust: BackupDistrust },
  signal: AbortSignal,
): Promise<MarkingPlan> {
  const { client, stores } = reconciler;
  const { namespace } = backup.metadata;
  const parsed = parseBackupSpec(backup.spec);
  const job = stores.of(jobs).get(`${namespace}/${backupMarkJobName(backup.metadata)}`);
  if (job !== undefined && !isControlledBy(job, backup)) {
    return pendingMark(distrust, `Job ${job.metadata.name} has another owner: delete that Job`);
  }
  const own = job === undefined ? [] : [job];
  const storage = parsed.ok && job === undefined ? parsed.spec.storageProvider : undefined;
  const references = storage ? backupStorageReferences({ storageProvider: storage }, "spec") : [];
  const plan = planMarking({
    ...lookUpClusterAndStatefulSet(reconciler, backup, backup.spec?.cluster.name ?? ""),
    backup,
    parsed,
    jobs: own,
    pods: await listPodsOfJobs(client, own, signal),
    missing: [
      ...await describeMissingReferences(client, { namespace, references }, signal),
      ...await describeForbiddenAccess(reconciler, { namespace, storage }, signal),
    ],
  }, distrust);
  if (plan.create === undefined) return plan;
  const reason = `the Backup is ${distrust.level}`;
  const write = {
    type: "create",
    resource: jobs,
    object: plan.create,
    mayExist: true,
    reason,
  } as const;
  const { failure } = await performWrites([write], reconciler, signal);
  return failure === undefined ? plan : pendingMark(distrust, describeError(failure.error));
}
