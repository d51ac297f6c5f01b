// The Restore controller. This file defines what it watches, which objects a reconcile reads, and
// which condition becomes True for each status reason.

import { isConditionTrue } from "../../api/conditions.ts";
import { listDisabledFeatures } from "../../api/disabled-features.ts";
import { backups, clusters, restores } from "../../api/group.ts";
import { isLogicalDump, parseBackupSpec } from "../../api/backup/backup.ts";
import { jobs } from "../../api/kinds.ts";
import { RESTORE_ANNOTATION } from "../../api/labels.ts";
import { backupChoiceJobName, jobNameForRestore } from "../../api/names.ts";
import { isControlledBy } from "../../api/owner.ts";
import { parseRestoreSpec } from "../../api/backup/restore.ts";
import type { Controller } from "../../runtime/controller.ts";
import type { WatchedKind } from "../../runtime/stores.ts";
import { findBackup } from "../backup/availability.ts";
import { describeUnmarkedBackups } from "../backup/distrust.ts";
import { fetchFirstClaim } from "../cluster/observe/claims.ts";
import { fetchRestartObstacle } from "../cluster/observe/replacement.ts";
import { describeForbiddenAccess } from "../jobs/job-access.ts";
import {
  createBackupOrRestoreController,
  lookUpClusterAndStatefulSet,
} from "../jobs/job-controller.ts";
import { archiveSourceOf } from "../jobs/restore-job.ts";
import { listMemberPods } from "../jobs/member-pods.ts";
import type { ControllerOptions } from "../options.ts";
import {
  archiveKeySecretReferences,
  backupStorageReferences,
  describeMissingReferences,
} from "../references.ts";
import { listPodsOfJobs } from "../jobs/storage-job.ts";
import { performWrites } from "../write/apply.ts";
import { recoveryTargetWithDefaults } from "./in-place.ts";
import { deriveRestoreStatus, planRestore } from "./plan.ts";
import { planCompletionRecord } from "./repeats.ts";

const RECORD_CHECK_INTERVAL_MS = 3_600_000;

export function kindsWatchedForRestores(namespaces: readonly string[]): WatchedKind[] {
  return [{ namespaces, type: restores }];
}

export function createRestoreController(options: ControllerOptions): Controller {
  return createBackupOrRestoreController({
    name: "restore",
    type: restores,
    verdicts: {
      ClusterNotReady: ["waits", "Warning"],
      BackupNotReady: ["waits", "Warning"],
      BackupsDisabled: ["waits", "Warning"],
      ReferenceMissing: ["waits", "Warning"],
      Running: ["Running", "Normal"],
      Loaded: ["Complete", "Normal"],
      Restored: ["Complete", "Normal"],
      Refused: ["Failed", "Warning"],
      JobFailed: ["Failed", "Warning"],
      ReconcileFailed: ["waits", "Warning"],
    },
    plan: planRestore,
    deriveStatus: deriveRestoreStatus,
    // This renews the record on a replaced claim. Stored data up to 0.6.0: it has no record yet.
    async reconcileFinished(reconciler, restore, signal) {
      if (!isConditionTrue(restore.status?.conditions, "Complete")) return {};
      const name = restore.spec?.cluster.name ?? "";
      const { cluster, statefulSet } = lookUpClusterAndStatefulSet(reconciler, restore, name);
      const firstClaim = await fetchFirstClaim(reconciler.client, statefulSet, signal);
      const writes = planCompletionRecord({
        restore,
        cluster: cluster && reconciler.recent.latest(cluster),
        firstClaim,
      });
      const { failure } = await performWrites(writes, reconciler, signal);
      if (failure !== undefined) throw failure.error;
      return { requeueAfterMs: RECORD_CHECK_INTERVAL_MS };
    },
    async observe(reconciler, restore, signal) {
      const { client } = reconciler;
      const { metadata } = restore;
      const { namespace } = metadata;
      const parsed = parseRestoreSpec(restore.spec);
      const none = { restore, parsed, jobs: [], pods: [], missing: [], members: [] };
      if (!parsed.ok) return none;
      const { spec } = parsed;
      const of = (name: string) => ({ namespace, name });
      // Read the Job and the member Pods from the API server, because the watch cache may be stale.
      // With a stale cache, the operator could load a dump twice, or replace the data of a running
      // member.
      const [cluster, job, named, choosing, members] = await Promise.all([
        client.of(clusters).get(of(spec.cluster.name), signal),
        client.of(jobs).get(of(jobNameForRestore(metadata)), signal),
        spec.backup && findBackup(client, of(spec.backup.name), signal),
        client.of(jobs).get(of(backupChoiceJobName(metadata)), signal),
        listMemberPods(client, { namespace, name: spec.cluster.name }, signal),
      ]);
      const { areBackupsDisabled, backup } = named ?? {};
      const own = job !== undefined && isControlledBy(job, restore) ? [job] : [];
      const backupSpec = parseBackupSpec(backup?.spec);
      const keyField = spec.until?.encryptionKeySecret
        ? "spec.until"
        : "its Cluster's spec.archive";
      const stored = backupSpec.ok ? backupSpec.spec : undefined;
      const storage = spec.backup ? stored : archiveSourceOf(cluster, spec.until);
      const references = own.length === 0 && storage
        ? [
          ...backupStorageReferences(storage, spec.backup ? "its Backup's spec" : keyField),
          ...archiveKeySecretReferences(recoveryTargetWithDefaults(spec, cluster), keyField),
        ]
        : [];
      const { statefulSet } = lookUpClusterAndStatefulSet(reconciler, restore, spec.cluster.name);
      const source = lookUpClusterAndStatefulSet(
        reconciler,
        restore,
        backup?.spec?.cluster.name ?? "",
      );
      const mayStopMembers = own.length === 0 && !(stored && isLogicalDump(stored)) &&
        cluster?.metadata.annotations?.[RESTORE_ANNOTATION] === undefined;
      const all = spec.backup || restore.status?.location
        ? []
        : reconciler.stores.of(backups).list();
      return {
        restartObstacle: mayStopMembers
          ? await fetchRestartObstacle(client, { members, statefulSet }, signal)
          : undefined,
        areBackupsDisabled,
        disabledFeatures: listDisabledFeatures(options.features),
        sourceCluster: source.cluster,
        restore,
        parsed,
        backup,
        backups: all,
        cluster,
        statefulSet,
        members,
        firstClaim: await fetchFirstClaim(client, statefulSet, signal),
        jobs: own,
        pods: await listPodsOfJobs(client, own, signal),
        choice: choosing && isControlledBy(choosing, restore)
          ? { job: choosing, pods: await listPodsOfJobs(client, [choosing], signal) }
          : undefined,
        missing: [
          ...describeUnmarkedBackups(all, archiveSourceOf(cluster)?.path),
          ...await describeMissingReferences(client, { namespace, references }, signal),
          ...await describeForbiddenAccess(reconciler, {
            namespace,
            storage: stored?.storageProvider,
          }, signal),
        ],
      };
    },
  }, options);
}
