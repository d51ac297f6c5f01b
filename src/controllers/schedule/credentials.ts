// Lets a schedule's earlier Backups follow when the storage's keys move to another Secret. Pure.
// They keep their encryption key's Secret, because the template's may hold another key.

import type { Backup } from "../../api/backup/backup.ts";
import type { ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import { isSameStorage } from "../../api/backup/storage-provider.ts";
import { backups as backupType } from "../../api/group.ts";
import type { KubeWrite } from "../write/apply.ts";

export function planCredentialUpdates(
  backups: readonly Backup[],
  { backupTemplate: { storageProvider: wanted } }: ScheduleSpec,
): KubeWrite[] {
  const service = wanted.azure ? "azure" : "s3";
  const credentialsSecret = wanted[service]?.credentialsSecret;
  if (credentialsSecret === undefined) return [];
  const outdated = backups.filter(({ spec }) => {
    const given = spec?.storageProvider[service];
    if (spec === undefined || given?.credentialsSecret === undefined) return false;
    // The keys must not be sent anywhere that the template does not send them.
    const isSameRoute = given.endpoint === wanted[service]?.endpoint &&
      given.proxy === wanted[service]?.proxy;
    return isSameRoute && isSameStorage(spec.storageProvider, wanted) &&
      given.credentialsSecret.name !== credentialsSecret.name;
  });
  return outdated.map((object) => ({
    type: "patch",
    resource: backupType,
    object,
    body: { spec: { storageProvider: { [service]: { credentialsSecret } } } },
    reason: "the schedule names another Secret for the same storage",
  }));
}
