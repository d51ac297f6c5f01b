// What backups add to the reconcile of a Cluster: `spec.initFrom` with a backup, the end of an
// in-place restore, and the exclusion of its volumes from file copies.

import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import { isRecreated } from "../../api/backup/record.ts";
import type { Restore } from "../../api/backup/restore.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { backups, backupSchedules, clusters, restores } from "../../api/group.ts";
import { RESTORE_ANNOTATION } from "../../api/labels.ts";
import { keyOf } from "../../kube/store.ts";
import { fetchClearArchiveIssues } from "../backup/archive-key.ts";
import { clusterOfBackupPath } from "../backup/archive-match.ts";
import { findBackup } from "../backup/availability.ts";
import { describeUnmarkedBackups } from "../backup/distrust.ts";
import type { FeatureSteps } from "../cluster/feature-steps.ts";
import type { ClusterSnapshotSources } from "../cluster/observe/observe.ts";
import { fetchInitialDataJob } from "../jobs/initial-data/observe.ts";
import { observeSkippedRestore } from "../jobs/initial-data/skipped.ts";
import { isFinishedOrDeleting } from "../jobs/job-controller.ts";
import {
  archiveKeySecretReferences,
  backupStorageReferences,
  describeMissingReferences,
} from "../references.ts";
import { awaitsInitialData, type InitFromBackupObjects } from "../cluster/model/snapshot.ts";
import { keysOfProtectedCluster, planFileCopyExclusion } from "./file-copies.ts";
import { findBackupLocation, planInitFromBackup, startsFromBackup } from "./init-from-backup.ts";
import { observeInitialSnapshot } from "./init-from-snapshot.ts";
import { observeSeeding, withSeeding } from "./seeding.ts";

export const RESTORE_STEPS: FeatureSteps = {
  async observe(sources, { snapshot, spec }, signal) {
    const { cluster } = snapshot;
    const { annotations, namespace } = cluster.metadata;
    const name = annotations?.[RESTORE_ANNOTATION];
    const hasRestoreEnded = name !== undefined &&
      !needsStoppedMembers(
        await sources.client.of(restores).get({ namespace, name }, signal),
        cluster,
      );
    const key = keyOf(cluster);
    const needsExclusion = planFileCopyExclusion(snapshot.pods).length > 0 &&
      sources.stores.of(backups).list().flatMap(keysOfProtectedCluster).includes(key);
    const seeding = await observeSeeding(sources.client, { snapshot, spec }, signal);
    const facts = { hasRestoreEnded, needsExclusion, ...seeding };
    if (awaitsInitialData(snapshot) && startsFromBackup(spec)) {
      return { ...facts, restore: await fetchObjectsForBackup(sources, cluster, spec, signal) };
    }
    if (!spec.initFrom?.until?.latest) return facts;
    return { ...facts, ...await observeSkippedRestore(sources.client, snapshot, signal) };
  },
  planInitialData: planInitFromBackup,
  amendPlan(snapshot, planned) {
    const { needsExclusion, pods } = snapshot;
    const plan = withSeeding(snapshot, planned);
    // The patch would make the Pods' other writes conflict, so it waits for a quiet reconcile.
    if (!needsExclusion || plan.actions.length > 0) return plan;
    return { ...plan, actions: planFileCopyExclusion(pods) };
  },
  fetchSpecIssues: fetchClearArchiveIssues,
  sources: [
    { type: backups, keys: keysOfProtectedCluster },
    {
      type: backupSchedules,
      keys: ({ metadata, spec }: BackupSchedule) => [
        `${metadata.namespace}/${spec?.backupTemplate.cluster.name}`,
      ],
    },
  ],
};

/** False once the Restore has replaced the data, has finished or has been deleted. */
export function needsStoppedMembers(restore: Restore | undefined, { status }: Cluster): boolean {
  return restore !== undefined && !isFinishedOrDeleting(restore) && !isRecreated(restore) &&
    status?.bootstrap?.restore?.uid !== restore.metadata.uid;
}

async function fetchObjectsForBackup(
  { client, stores }: Pick<ClusterSnapshotSources, "client" | "stores">,
  cluster: Cluster,
  spec: ClusterSpec,
  signal: AbortSignal,
): Promise<InitFromBackupObjects> {
  const { initFrom } = spec;
  const { namespace } = cluster.metadata;
  const of = (name: string) => ({ name, namespace });
  const [named, found] = await Promise.all([
    initFrom?.backup && findBackup(client, of(initFrom.backup.name), signal),
    fetchInitialDataJob(client, cluster, spec, signal),
  ]);
  const { areBackupsDisabled, backup } = named ?? {};
  const sourceName = initFrom?.cluster?.name ??
    (initFrom?.until?.latest && backup?.spec?.cluster.name);
  // A location's Cluster may be in a namespace that the operator cannot read, so use the cache.
  const located = initFrom?.location && clusterOfBackupPath(initFrom.location.path);
  const sourceCluster = sourceName
    ? await client.of(clusters).get(of(sourceName), signal)
    : located && stores.of(clusters).get(`${located.namespace}/${located.name}`);
  const source = findBackupLocation(spec, backup, sourceCluster);
  const references = source === undefined ? [] : [
    ...backupStorageReferences(
      source,
      initFrom?.location ? "spec.initFrom.location" : "its Backup's spec",
    ),
    ...archiveKeySecretReferences(initFrom?.until, "spec.initFrom.until"),
  ];
  const subject = { ...found, backup, cluster, sourceCluster, spec };
  return {
    ...found,
    ...await observeInitialSnapshot({ client, stores }, subject, signal),
    sourceCluster,
    backup,
    areBackupsDisabled,
    missing: [
      ...await describeMissingReferences(client, { namespace, references }, signal),
      // The operator itself reports the doubt about a Backup that the spec names.
      ...backup ? [] : describeUnmarkedBackups(stores.of(backups).list(), source?.path),
    ],
  };
}
