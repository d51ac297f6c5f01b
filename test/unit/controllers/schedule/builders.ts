// A BackupSchedule, its Backups and its Cluster, and one reconcile over them.

import type { Backup } from "../../../../src/api/backup/backup.ts";
import {
  type BackupSchedule,
  parseScheduleSpec,
} from "../../../../src/api/backup/backup-schedule.ts";
import type { Cluster, ClusterStatus } from "../../../../src/api/cluster/cluster.ts";
import { findCondition } from "../../../../src/api/conditions.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import type { Restore } from "../../../../src/api/backup/restore.ts";
import { eventsForConditionChanges } from "../../../../src/controllers/schedule/events.ts";
import { planSchedule } from "../../../../src/controllers/schedule/plan.ts";
import type { ScheduleReconcileInput } from "../../../../src/controllers/schedule/snapshot.ts";
import { deriveScheduleStatus } from "../../../../src/controllers/schedule/status.ts";
import { aCluster, bootstrapped, DATA_VOLUME, liveObjects } from "../cluster/builders.ts";

export const ROOT = "db.main.uid-of-m";
export const NOW = Date.parse("2026-01-10T12:00:00Z");
export const cluster = aCluster(DATA_VOLUME, bootstrapped({ onlineMembers: 3 }));
export const statefulSet = liveObjects(cluster).find(({ kind }) =>
  kind === "StatefulSet"
) as StatefulSet;
export const backupTemplate = {
  cluster: { name: "main" },
  storageProvider: { s3: { bucket: "b", credentialsSecret: { name: "keys" } } },
  encryptionKeySecret: { name: "key" },
};

export function aSchedule(spec: object, status?: BackupSchedule["status"]): BackupSchedule {
  return {
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "BackupSchedule",
    metadata: {
      name: "nightly",
      namespace: "db",
      uid: "u",
      creationTimestamp: "2026-01-01T10:00:00Z",
    },
    spec: { schedule: "0 3 * * *", backupTemplate, ...spec },
    ...(status && { status }),
  };
}

export function aBackup(day: string, type?: "Complete" | "Failed", message = ""): Backup {
  const time = `2026-01-${day}T03:00:00Z`;
  const condition = { reason: "", message, lastTransitionTime: "" };
  const conditions = ["Complete", "Failed"].map((one) => (
    { type: one, status: one === type ? "True" as const : "False" as const, ...condition }
  ));
  return {
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Backup",
    metadata: { name: `nightly-202601${day}030000`, namespace: "db", creationTimestamp: time },
    spec: backupTemplate,
    status: {
      conditions,
      path: `${ROOT}/backups/p-${day}`,
      ...(type === "Complete" &&
        { timeCompleted: time, outcome: { location: `${ROOT}/backups/p-${day}-1` } }),
    },
  };
}

export const snapshotTemplate = {
  cluster: backupTemplate.cluster,
  storageProvider: backupTemplate.storageProvider,
  executor: { physical: { volumeSnapshotClassName: "local" } },
};

/** A complete snapshot Backup. `damage` is the message of a damaged one. */
export function aSnapshotBackup(day: string, damage?: string): Backup {
  const backup = aBackup(day, "Complete", damage);
  if (damage) backup.status!.conditions![0]!.reason = "Damaged";
  const volumeSnapshot = { name: `snapshot-${day}`, size: "1Gi" };
  return { ...backup, spec: snapshotTemplate, status: { ...backup.status, volumeSnapshot } };
}

export type Given = Partial<ScheduleReconcileInput> & {
  spec?: object;
  last?: string;
  lastDrill?: string;
  /** What an earlier reconcile has written. */
  status?: BackupSchedule["status"];
  now?: number;
};

export function pass(given: Given) {
  const {
    spec = {},
    last = "2026-01-10T03:00:00Z",
    lastDrill,
    now = NOW,
    status: before,
    ...changes
  } = given;
  const schedule = aSchedule(spec, {
    lastBackup: last,
    ...(lastDrill && { lastDrill }),
    ...before,
  });
  const snapshot: ScheduleReconcileInput = {
    ...{ schedule, parsed: parseScheduleSpec(schedule.spec), backups: [], jobs: [], pods: [] },
    ...{ cluster, clusters: [cluster], restores: [], allBackups: changes.backups ?? [] },
    ...{ areRestoresSynced: true, statefulSet, ...changes },
  };
  const plan = planSchedule(snapshot, now);
  const status = deriveScheduleStatus(snapshot, plan, now);
  const [healthy, verified, pruned, matches] =
    (["Healthy", "Verified", "Pruned", "MatchesArchive"] as const)
      .map((type) => findCondition(status.conditions, type));
  const made = plan.actions.map(({ type, object }) => `${type} ${object.metadata.name}`);
  const warnings = eventsForConditionChanges(snapshot.schedule.status, status)
    .filter(({ type }) => type === "Warning").map(({ reason }) => reason);
  return { healthy, made, matches, plan, pruned, status, verified, warnings };
}

/** A Cluster that archives beside the schedule's backups, with this reason of Archiving. */
export function archiving(
  reason: string,
  status: ClusterStatus = {},
  archive: object = {},
): Cluster {
  const { encryptionKeySecret, storageProvider } = backupTemplate;
  const condition = {
    ...{ type: "Archiving", reason, message: "", lastTransitionTime: "" },
    status: reason === "Archived" ? "True" as const : "False" as const,
  };
  return aCluster(
    { ...DATA_VOLUME, archive: { storageProvider, encryptionKeySecret, ...archive } },
    bootstrapped({ primary: "main-0", conditions: [condition], ...status }),
  );
}

export function aRestore(type: "Running" | "Complete"): Restore {
  const condition = { status: "True" as const, reason: "", message: "", lastTransitionTime: "" };
  return {
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Restore",
    metadata: { name: "undo", namespace: "db" },
    spec: { cluster: { name: "main" }, backup: { name: "nightly-20260108030000" } },
    status: { conditions: [{ type, ...condition }] },
  };
}
