// What the tests of `kubectl mysql move-volumes` share.

import type { Test } from "tap";
import { PROVISIONER } from "../../fixtures/kubernetes/provisioner-decide.ts";
import type { PersistentVolumeClaim } from "../../src/api/kinds.ts";
import type { Database } from "./database.ts";
import { apply, kubectl, kubectlJson } from "./kubectl.ts";

export async function createStorageClass(
  t: Test,
  name: string,
  provisioner = PROVISIONER,
): Promise<void> {
  await apply({
    ...{ apiVersion: "storage.k8s.io/v1", kind: "StorageClass", metadata: { name } },
    ...{ provisioner, volumeBindingMode: "WaitForFirstConsumer" },
    allowVolumeExpansion: true,
  });
  t.teardown(() => kubectl(["delete", "storageclass", name]));
}

export const volumes = (storage: string, storageClassName?: string) => ({
  volumeClaimTemplate: { spec: { resources: { requests: { storage } }, storageClassName } },
});

/** The three members' claims, each as "CLASS CAPACITY UID". */
export async function describeClaims({ name, namespace }: Database): Promise<string[]> {
  const names = [0, 1, 2].map((ordinal) => `data-${name}-${ordinal}`);
  const { items } = await kubectlJson<{ items: PersistentVolumeClaim[] }>(
    ["-n", namespace, "get", "pvc", ...names],
  );
  return items.map(({ metadata, spec, status }) => {
    const identity = metadata.deletionTimestamp ? "deleted" : metadata.uid;
    return `${spec.storageClassName} ${status?.capacity?.["storage"]} ${identity}`;
  });
}
