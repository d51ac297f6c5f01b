// Objects of users that a spec names, looked at before anything is made that needs them: a Pod whose Secret is missing would
// wait in silence.

import {
  type ConfigMap,
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type Secret,
  secrets,
} from "../api/kinds.ts";
import type { UntilSpec } from "../api/backup/recovery-target.ts";
import type { KubeClient } from "../kube/client.ts";
import type { ResourceType } from "../kube/resource.ts";
import type { Storage } from "./jobs/storage-volumes.ts";

export type Reference = {
  /** Path in the spec. */
  readonly field: string;
  readonly type:
    | ResourceType<Secret>
    | ResourceType<ConfigMap>
    | ResourceType<PersistentVolumeClaim>;
  readonly name: string;
  /** What it must have. */
  readonly keys: readonly string[];
};

type Found = Partial<Pick<ConfigMap, "data" | "binaryData">>;

/** What is missing, as sentences. `seen` is given each object that is there; values of Secrets must not be kept. */
export async function missingReferences(
  client: KubeClient,
  { getSecret, namespace = "", references, seen }: {
    readonly namespace: string | undefined;
    readonly references: readonly Reference[];
    /** In place of a request. */
    readonly getSecret?: (name: string) => Promise<Secret | undefined>;
    readonly seen?: (reference: Reference, object: Found) => void;
  },
  signal: AbortSignal,
): Promise<string[]> {
  const sentences = references.map(async (reference) => {
    const { field, type, name, keys } = reference;
    const object: Partial<ConfigMap> | undefined = type === secrets && getSecret !== undefined
      ? await getSecret(name)
      : await client.of(type as ResourceType<ConfigMap>).get({ name, namespace }, signal);
    const what = `${type.kind} ${namespace}/${name}, which ${field} names,`;
    if (object === undefined) {
      const how = keys.length === 0 ? "create it" : `create it with ${keys.join(", ")}`;
      return [`${what} does not exist: ${how}, or remove ${field}`];
    }
    // kubectl puts what is not UTF-8 into binaryData.
    const values: Record<string, unknown> = { ...object.binaryData, ...object.data };
    const missing = keys.filter((key) => values[key] === undefined);
    seen?.(reference, object);
    return missing.length === 0 ? [] : [`${what} has no key ${missing.join(", ")}: add it`];
  });
  return (await Promise.all(sentences)).flat();
}

/** The Secret with the archive's keys, whose entries may have any name; `at` is the path of its field's parent. */
export function archiveKeyReferences(until: UntilSpec | undefined, at: string): Reference[] {
  const name = until?.encryptionKeySecret?.name;
  if (name === undefined) return [];
  return [{ field: `${at}.encryptionKeySecret`, type: secrets, name, keys: [] }];
}

/** What a storage needs; `at` is its path in the spec. */
export function storageReferences(
  { encryptionKeySecret, storageProvider: { persistentVolumeClaim, s3 } }: Storage,
  at: string,
): Reference[] {
  const of = (
    object: { readonly name: string } | undefined,
    rest: Omit<Reference, "name">,
  ): Reference[] => object === undefined ? [] : [{ name: object.name, ...rest }];
  const provider = `${at}.storageProvider`;
  return [
    ...of(s3?.credentialsSecret, {
      field: `${provider}.s3.credentialsSecret`,
      type: secrets,
      keys: ["accessKey", "secretKey"],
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
