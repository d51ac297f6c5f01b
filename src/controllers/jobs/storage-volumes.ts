// Pure: how a container gets what a storage for backups needs. The kubelet mounts it; the operator never has the keys. The
// names are unlike any that a user may have given to a volume of the members.

import type { Container, Volume } from "../../api/kinds.ts";
import { PLACES } from "../../api/agent/pod-paths.ts";
import type { StorageProvider } from "../../api/backup/storage-provider.ts";

export type Mount = NonNullable<Container["volumeMounts"]>[number];

export type Storage = {
  readonly storageProvider: StorageProvider;
  readonly encryptionKeySecret?: { readonly name: string } | undefined;
  /** For a program that can do without it. */
  readonly isKeyOptional?: boolean;
  /** Further keys for the archived binary logs. */
  readonly archiveKeySecret?: { readonly name: string } | undefined;
};

export function storageVolumes(
  { archiveKeySecret, encryptionKeySecret, isKeyOptional = false, storageProvider }: Storage,
): { readonly mounts: Mount[]; readonly volumes: Volume[] } {
  const { persistentVolumeClaim: claim, s3 } = storageProvider;
  const mounts: Mount[] = [];
  const volumes: Volume[] = [];
  const add = (name: string, mount: Omit<Mount, "name">, volume: Omit<Volume, "name">) => {
    mounts.push({ name, ...mount });
    volumes.push({ name, ...volume });
  };
  const addSecret = (name: string, mountPath: string, secretName: string, optional = false) =>
    add(name, { mountPath, readOnly: true }, {
      secret: { secretName, defaultMode: 0o440, ...(optional && { optional }) },
    });
  if (s3?.credentialsSecret !== undefined) {
    addSecret("operator-storage-keys", PLACES.storageKeys, s3.credentialsSecret.name);
  }
  if (claim !== undefined) {
    const { claimName } = claim;
    add("operator-storage", { mountPath: PLACES.storageVolume }, {
      persistentVolumeClaim: { claimName },
    });
  }
  if (encryptionKeySecret !== undefined) {
    const { name } = encryptionKeySecret;
    addSecret("operator-encryption", PLACES.encryptionKey, name, isKeyOptional);
  }
  if (archiveKeySecret !== undefined) {
    addSecret("operator-archive-encryption", PLACES.archiveKey, archiveKeySecret.name);
  }
  return { mounts, volumes };
}
