// Checks that the Secrets, ConfigMaps and claims that a spec references exist, before any Pod needs
// them. A Pod with a missing Secret would stay pending with no explanation in our status.

import {
  type ConfigMap,
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type Secret,
  secrets,
} from "../api/kinds.ts";
import type { RecoveryTargetSpec } from "../api/backup/recovery-target.ts";
import type { KubeClient } from "../kube/client.ts";
import type { ResourceType } from "../kube/resource.ts";
import type { BackupStorageSettings } from "./storage-volumes.ts";

export type SpecObjectReference = {
  /** The path of the spec field that names the object. */
  readonly field: string;
  readonly type:
    | ResourceType<Secret>
    | ResourceType<ConfigMap>
    | ResourceType<PersistentVolumeClaim>;
  readonly name: string;
  /** The keys that the object must have. */
  readonly keys: readonly string[];
  /** What the user can do instead of creating it. By default, remove the field. */
  readonly alternative?: string;
};

type Found = Partial<Pick<ConfigMap, "data" | "binaryData">>;

/**
 * Returns one message for each referenced object or key that is missing. The optional callback
 * `seen` receives each object that exists. It must not store a Secret's values.
 */
export async function describeMissingReferences(
  client: KubeClient,
  { getSecret, namespace = "", references, seen }: {
    readonly namespace: string | undefined;
    readonly references: readonly SpecObjectReference[];
    /** Reads a Secret from a cache instead of the API server. */
    readonly getSecret?: (name: string) => Promise<Secret | undefined>;
    readonly seen?: (reference: SpecObjectReference, object: Found) => void;
  },
  signal: AbortSignal,
): Promise<string[]> {
  const messages = references.map(async (reference) => {
    const { field, type, name, keys, alternative = `remove ${field}` } = reference;
    const object: Partial<ConfigMap> | undefined = type === secrets && getSecret !== undefined
      ? await getSecret(name)
      : await client.of(type as ResourceType<ConfigMap>).get({ name, namespace }, signal);
    const what = `${type.kind} ${namespace}/${name}, referenced by ${field},`;
    if (object === undefined) {
      const how = keys.length === 0 ? "create it" : `create it with ${keys.join(", ")}`;
      return [`${what} does not exist: ${how}, or ${alternative}`];
    }
    // kubectl stores values that are not valid UTF-8 in `binaryData`.
    const values: Record<string, unknown> = { ...object.binaryData, ...object.data };
    const missing = keys.filter((key) => values[key] === undefined);
    seen?.(reference, object);
    return missing.length === 0
      ? []
      : [`${what} has no key ${missing.join(", ")}: add each missing key`];
  });
  return (await Promise.all(messages)).flat();
}

/**
 * Lists the Secret that decrypts the archived binary logs (`until.encryptionKeySecret`), if one is
 * set. The Secret is not required to have any particular key. `at` is the path of `until` in the
 * spec, for use in messages.
 */
export function archiveKeySecretReferences(
  until: RecoveryTargetSpec | undefined,
  at: string,
): SpecObjectReference[] {
  const name = until?.encryptionKeySecret?.name;
  if (name === undefined) return [];
  const field = `${at}.encryptionKeySecret`;
  return [{ field, type: secrets, name, keys: [], alternative: "start again with another Secret" }];
}

/**
 * Lists the Secrets and the PersistentVolumeClaim that the backup storage settings refer to. `at`
 * is the path of the spec field that holds these settings, for use in messages.
 */
export function backupStorageReferences(
  { encryptionKeySecret, storageProvider: { azure, persistentVolumeClaim, s3 } }:
    BackupStorageSettings,
  at: string,
): SpecObjectReference[] {
  const of = (
    object: { readonly name: string } | undefined,
    rest: Omit<SpecObjectReference, "name">,
  ): SpecObjectReference[] => {
    // The fields of a Backup cannot be removed, and its claim cannot change.
    const alternative = rest.type === secrets
      ? "name another Secret in that field"
      : "start again with another claim";
    return object === undefined ? [] : [{ name: object.name, alternative, ...rest }];
  };
  const provider = `${at}.storageProvider`;
  return [
    ...of(s3?.credentialsSecret, {
      field: `${provider}.s3.credentialsSecret`,
      type: secrets,
      keys: ["accessKey", "secretKey"],
    }),
    ...of(azure?.credentialsSecret, {
      field: `${provider}.azure.credentialsSecret`,
      type: secrets,
      keys: ["accountKey"],
    }),
    ...of(persistentVolumeClaim && { name: persistentVolumeClaim.claimName }, {
      field: `${provider}.persistentVolumeClaim`,
      type: persistentVolumeClaims,
      keys: [],
    }),
    ...of(encryptionKeySecret, {
      field: `${at}.encryptionKeySecret`,
      type: secrets,
      keys: ["key"],
    }),
  ];
}
