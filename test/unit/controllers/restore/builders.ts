// A Restore with everything around it, for tables of situations.

import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import { parseRestoreSpec, type Restore } from "../../../../src/api/backup/restore.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { aCluster, bootstrapped, DATA_VOLUME, liveObjects } from "../cluster/builders.ts";

export const cluster = aCluster(DATA_VOLUME, bootstrapped({ onlineMembers: 3 }));
export const statefulSet = liveObjects(cluster).find(({ kind }) =>
  kind === "StatefulSet"
) as StatefulSet;
export const MADE = "2026-01-02T03:04:05Z";
const apiVersion = "mysql.oracle.com/v1alpha1";

export const holds = (type: string, message = "") => ({
  conditions: [{ type, status: "True", reason: "", message, lastTransitionTime: "" } as const],
});

export function aRestore(spec: object = {}, status?: Restore["status"]): Restore {
  return {
    ...{ apiVersion, kind: "Restore" },
    metadata: { name: "back", namespace: "db", uid: "33333333", creationTimestamp: MADE },
    spec: { cluster: { name: "main" }, backup: { name: "nightly" }, ...spec },
    ...(status !== undefined && { status }),
  };
}

/** As the original operator wrote it. */
export function aBackup(status: object = holds("Complete"), more: object = {}): Backup {
  return {
    ...{ apiVersion, kind: "Backup", metadata: { name: "nightly", namespace: "db" } },
    spec: {
      executor: { mysqldump: { databases: [{ name: "test" }] } },
      storageProvider: {
        s3: {
          ...{ endpoint: "minio:9000", region: "us-ashburn-1", bucket: "b" },
          credentialsSecret: { name: "keys" },
        },
      },
      cluster: { name: "main" },
      ...more,
    },
    status: { outcome: { location: "main-nightly.20180101000000.sql.gz" }, ...status },
  };
}

export function snapshot(changes: Partial<RestoreReconcileInput> = {}): RestoreReconcileInput {
  const restore = changes.restore ?? aRestore();
  const parsed = parseRestoreSpec(restore.spec);
  const none = { missing: [], jobs: [], pods: [], members: [] };
  return { cluster, statefulSet, backup: aBackup(), ...none, restore, parsed, ...changes };
}
