// The volumes and mounts that give a container access to a backup storage. Pure. The kubelet mounts
// the credentials, so the operator never sees them. The volume names have a prefix to avoid clashes
// with the user's volumes.

import type { Container, Volume } from "../api/kinds.ts";
import { POD_PATHS } from "../api/agent/pod-paths.ts";
import { cloudStorageOf, type StorageProvider } from "../api/backup/storage-provider.ts";

export type Mount = NonNullable<Container["volumeMounts"]>[number];

export type BackupStorageSettings = {
  readonly storageProvider: StorageProvider;
  readonly encryptionKeySecret?: { readonly name: string } | undefined;
  /** True if the Pod may start without the encryption key's Secret. */
  readonly isKeyOptional?: boolean;
  /** A Secret with additional encryption keys, for decrypting the archived binary logs. */
  readonly archiveKeySecret?: { readonly name: string } | undefined;
};

export function backupStorageVolumes(
  { archiveKeySecret, encryptionKeySecret, isKeyOptional = false, storageProvider }:
    BackupStorageSettings,
): { readonly mounts: Mount[]; readonly volumes: Volume[] } {
  const { persistentVolumeClaim: claim } = storageProvider;
  const credentials = cloudStorageOf(storageProvider)?.credentialsSecret;
  const mounts: Mount[] = [];
  const volumes: Volume[] = [];
  const add = (name: string, mount: Omit<Mount, "name">, volume: Omit<Volume, "name">) => {
    mounts.push({ name, ...mount });
    volumes.push({ name, ...volume });
  };
  const addSecret = (name: string, mountPath: string, secretName: string, optional = false) =>
    add(
      name,
      { mountPath, readOnly: true },
      { secret: { secretName, defaultMode: 0o440, ...(optional && { optional }) } },
    );
  if (credentials !== undefined) {
    addSecret("operator-storage-keys", POD_PATHS.storageKeys, credentials.name);
  }
  if (claim !== undefined) {
    const { claimName } = claim;
    add(
      "operator-storage",
      { mountPath: POD_PATHS.storageVolume },
      { persistentVolumeClaim: { claimName } },
    );
  }
  if (encryptionKeySecret !== undefined) {
    const { name } = encryptionKeySecret;
    addSecret("operator-encryption", POD_PATHS.encryptionKey, name, isKeyOptional);
  }
  if (archiveKeySecret !== undefined) {
    addSecret("operator-archive-encryption", POD_PATHS.archiveKey, archiveKeySecret.name);
  }
  return { mounts, volumes };
}
