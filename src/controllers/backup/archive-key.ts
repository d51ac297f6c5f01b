// Keeps a Cluster's backups and its binary log archive equally protected, because both hold every
// row. A Backup beside an encrypted archive gets its key. Encrypted backups and a clear archive are
// refused, unless they already run together.

import { findInheritedRecord } from "../../api/agent/recreation.ts";
import type { Backup } from "../../api/backup/backup.ts";
import { isRecreated } from "../../api/backup/record.ts";
import { mayBeSameStorage } from "../../api/backup/storage-provider.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseLastValidSpec } from "../../api/cluster/last-valid-spec.ts";
import { backups, backupSchedules } from "../../api/group.ts";
import type { SpecIssue } from "../../api/parse-spec.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeWrite } from "../write/apply.ts";
import { hasEncryptedData, isBackupOfCluster } from "./archive-match.ts";
import { meansDisabled } from "./availability.ts";

const hasClearArchive = (spec: Cluster["spec"]): boolean =>
  spec?.archive !== undefined && spec.archive.encryptionKeySecret === undefined;

/** Writes the archive's key into the spec, where every later reader of the Backup looks. Pure. */
export function planKeyInheritance(backup: Backup, cluster: Cluster): KubeWrite | undefined {
  const { spec, status } = backup;
  if (spec === undefined || spec.encryptionKeySecret || status?.path) return undefined;
  // While the Cluster's spec is refused, the agents keep the archive of the last valid one.
  const { encryptionKeySecret } = [cluster.spec?.archive, parseLastValidSpec(cluster)?.archive]
    .find((archive) =>
      archive?.encryptionKeySecret &&
      mayBeSameStorage(spec.storageProvider, archive.storageProvider)
    ) ?? {};
  const body = { spec: { encryptionKeySecret } };
  const reason = "the archive in the same storage is encrypted";
  return encryptionKeySecret && { type: "patch", resource: backups, object: backup, body, reason };
}

/** Why `spec` may not start. An encrypted one among the `earlier` Backups permits it. Pure. */
export function describeNewClearArchivePairing(
  spec: Backup["spec"],
  cluster: Cluster | undefined,
  earlier: readonly Backup[],
): string | undefined {
  if (spec?.encryptionKeySecret === undefined || !hasClearArchive(cluster?.spec)) return undefined;
  const isRunning = earlier.some((one) =>
    one.spec?.cluster.name === spec.cluster.name && one.spec.encryptionKeySecret &&
    (one.status?.path !== undefined || isRecreated(one))
  );
  if (isRunning) return undefined;
  return `The backup would be encrypted, but Cluster ${spec.cluster.name} archives every written ` +
    "row in clear text. Set spec.archive.encryptionKeySecret in the Cluster";
}

/** The issue of a Cluster whose clear archive is new, while its backups are encrypted. */
export async function fetchClearArchiveIssues(
  client: KubeClient,
  cluster: Cluster,
  signal: AbortSignal,
): Promise<SpecIssue[]> {
  const { metadata: { name, namespace }, spec, status } = cluster;
  if (!hasClearArchive(spec) || cluster.metadata.deletionTimestamp !== undefined) return [];
  const last = parseLastValidSpec(cluster);
  const hasRun = status?.bootstrap !== undefined || findInheritedRecord(cluster) !== undefined;
  if (last === undefined ? hasRun : hasClearArchive(last)) return [];
  // The caches may be empty after a start, and a spec that passes once stays accepted.
  const none = (error: unknown) => meansDisabled(error) ? { items: [] } : Promise.reject(error);
  const schedules = await client.of(backupSchedules).list({ namespace }, signal).catch(none);
  const stored = await client.of(backups).list({ namespace }, signal).catch(none);
  const schedule = schedules.items.find(({ spec }) =>
    spec?.backupTemplate.cluster.name === name && hasEncryptedData(spec.backupTemplate)
  );
  // If the archive had a key, the Backups may only have inherited it.
  const newest = stored.items.filter((one) => !last?.archive && isBackupOfCluster(one, cluster))
    .filter(({ spec }) => snapshotClassOf(spec) === undefined)
    .toSorted((a, b) => String(a.status?.path) < String(b.status?.path) ? -1 : 1).at(-1);
  const encrypted = schedule ?? (newest?.spec?.encryptionKeySecret && newest);
  if (encrypted === undefined) return [];
  return [{
    path: "spec.archive",
    message: `${encrypted.kind} ${encrypted.metadata.name} is encrypted, but the archive would ` +
      "hold every written row in clear text",
    remedy: "set spec.archive.encryptionKeySecret",
  }];
}
