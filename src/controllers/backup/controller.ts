// The Backup controller. This file defines what it watches, which objects a reconcile reads, and
// which condition becomes True for each status reason.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import { type Backup, parseBackupSpec } from "../../api/backup/backup.ts";
import { isRecreated } from "../../api/backup/record.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { listDisabledFeatures } from "../../api/disabled-features.ts";
import { backups, clusters } from "../../api/group.ts";
import { type Job, jobs, pods, type StatefulSet, statefulSets } from "../../api/kinds.ts";
import { SCHEDULE_LABEL } from "../../api/labels.ts";
import { isControlledBy } from "../../api/owner.ts";
import { keyOf } from "../../kube/store.ts";
import type { Controller } from "../../runtime/controller.ts";
import type { Stores, WatchedKind } from "../../runtime/stores.ts";
import { describeForbiddenAccess } from "../jobs/job-access.ts";
import {
  createBackupOrRestoreController,
  isFinishedOrDeleting,
  JOBS_BY_OWNER_INDEX,
  lookUpClusterAndStatefulSet,
} from "../jobs/job-controller.ts";
import type { ControllerOptions } from "../options.ts";
import { backupStorageReferences, describeMissingReferences } from "../references.ts";
import { listPodsOfJobs } from "../jobs/storage-job.ts";
import { findBackupArchiveMismatches } from "./archive-match.ts";
import { comparisonSource, followReaders, reconcileFinishedBackup } from "./finished.ts";
import { isQueued } from "./marking.ts";
import { deriveBackupStatus, planBackup } from "./plan.ts";
import { storedLocationOf } from "./stored-data.ts";
import type { BackupReconcileInput } from "./snapshot.ts";
import { observeVolumeSnapshot } from "./volume-snapshot/observe.ts";

/** The watch is optional, because the Backup CRD is missing beside Oracle's operator. */
export function kindsWatchedForBackups(
  namespaces: readonly string[],
  served: Promise<void>,
): WatchedKind[] {
  return [{ namespaces, isOptional: true, type: backups, after: served }];
}

export function createBackupController(options: ControllerOptions): Controller {
  const controller = createBackupOrRestoreController(
    {
      name: "backup",
      type: backups,
      verdicts: {
        ClusterNotReady: ["waits", "Warning"],
        BackupsDisabled: ["waits", "Warning"],
        ReferenceMissing: ["waits", "Warning"],
        Running: ["Running", "Normal"],
        Retrying: ["Running", "Warning"],
        Stored: ["Complete", "Normal"],
        InvalidSpec: ["Failed", "Warning"],
        Refused: ["Failed", "Warning"],
        JobFailed: ["Failed", "Warning"],
        ReconcileFailed: ["waits", "Warning"],
      },
      plan: planBackup,
      recordedStatus: ({ status }) => storedLocationOf(status) === undefined ? undefined : status,
      reconcileFinished: reconcileFinishedBackup,
      sources: [comparisonSource(options.stores)],
      deriveStatus: deriveBackupStatus,
      async observe(reconciler, backup, signal) {
        const parsed = parseBackupSpec(backup.spec);
        const clusterName = parsed.ok ? parsed.spec.cluster.name : "";
        const { client, stores } = reconciler;
        const indexed = stores.of(jobs).byIndex(
          JOBS_BY_OWNER_INDEX,
          `${backups.kind} ${keyOf(backup)}`,
        );
        const own = (indexed as readonly Job[]).filter((job) => isControlledBy(job, backup))
          .toSorted((a, b) => a.metadata.name.length - b.metadata.name.length);
        const references = parsed.ok && own.length === 0
          ? backupStorageReferences(parsed.spec, "spec")
          : [];
        const { namespace } = backup.metadata;
        const found = lookUpClusterAndStatefulSet(reconciler, backup, clusterName);
        const reports = (found.cluster?.status?.instances ?? []).map(({ name }) => {
          return [name, readInstanceReport(stores.of(pods).get(`${namespace}/${name}`))] as const;
        });
        const isSnapshot = snapshotClassOf(backup.spec) !== undefined && !isRecreated(backup);
        const input = {
          ...found,
          ...(isRecreated(backup) && observeRecreated(stores, backup, found.statefulSet)),
          disabledFeatures: listDisabledFeatures(options.features),
          reports: new Map(reports),
          backup,
          parsed,
          jobs: own,
          atomicDrivers: options.atomicSnapshotDrivers,
          others: own.length > 0 && !isSnapshot
            ? []
            : stores.of(backups).list().filter(({ metadata }) => metadata.namespace === namespace),
          pods: await listPodsOfJobs(client, own.slice(-1), signal),
          missing: [
            ...await describeMissingReferences(client, { namespace, references }, signal),
            ...await describeForbiddenAccess(reconciler, {
              namespace,
              storage: parsed.ok ? parsed.spec.storageProvider : undefined,
            }, signal),
          ],
        };
        if (!isSnapshot) return input;
        return { ...input, ...await observeVolumeSnapshot(client, input, signal) };
      },
    },
    { ...options, recorder: withArchiveMismatchEvents(options) },
  );
  followReaders(options.stores, (key) => controller.enqueue(key, "a backup was read or checked"));
  return controller;
}

/** The check only reads the storage, so the Pod template of any Cluster serves. */
function observeRecreated(
  stores: Stores,
  backup: Backup,
  own: StatefulSet | undefined,
): Pick<BackupReconcileInput, "isQueued" | "statefulSet"> {
  const isUnchecked = (other: Backup): boolean =>
    !isFinishedOrDeleting(other) && isRecreated(other);
  return {
    isQueued: isQueued(backup, stores.of(backups).list(), isUnchecked),
    statefulSet: own ?? stores.of(statefulSets).list()
      .find(({ metadata }) => metadata.namespace === backup.metadata.namespace),
  };
}

/**
 * Returns an Event recorder that adds a Warning when a Backup completes (the "Stored" Event) and
 * its storage or encryption does not match the binary log archive. Scheduled Backups get no such
 * Warning, because their BackupSchedule emits one for all of them.
 */
export function withArchiveMismatchEvents(
  { recorder, stores }: Pick<ControllerOptions, "recorder" | "stores">,
): ControllerOptions["recorder"] {
  return {
    emit(object, event): void {
      recorder.emit(object, event);
      const { metadata: { labels, namespace }, spec } = object as Backup;
      if (event.reason !== "Stored" || labels?.[SCHEDULE_LABEL] !== undefined) return;
      const cluster = stores.of(clusters).get(`${namespace}/${spec?.cluster.name}`);
      for (const mismatch of findBackupArchiveMismatches(spec, cluster)) {
        recorder.emit(object, { type: "Warning", ...mismatch });
      }
    },
  };
}
