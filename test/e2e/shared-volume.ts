// A volume claim that every node can mount, as the binary log archive of several members needs.

import { chmodSync, mkdtempSync } from "node:fs";
import { basename, join } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import { read } from "./api.ts";
import { apply, kubectl } from "./kubectl.ts";
import { currentPaths } from "./local-cluster.ts";
import { isExternal } from "./testbed.ts";

const SHARED = { accessModes: ["ReadWriteMany"] };
const SIZE = { storage: "2Gi" };

/** Uses the class E2E_SHARED_STORAGE_CLASS if that is set, and otherwise a folder of the nodes. */
export async function createSharedClaim(t: Test, namespace: string, name: string): Promise<void> {
  const storageClassName = process.env["E2E_SHARED_STORAGE_CLASS"];
  const source = storageClassName
    ? { storageClassName }
    : { storageClassName: "", volumeName: await createHostVolume(t, namespace) };
  await apply({
    ...{ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name, namespace } },
    spec: { ...SHARED, ...source, resources: { requests: SIZE } },
  });
}

async function createHostVolume(t: Test, namespace: string): Promise<string> {
  const name = `${namespace}-${Date.now()}`;
  await apply({
    ...{ apiVersion: "v1", kind: "PersistentVolume", metadata: { name } },
    spec: { ...SHARED, capacity: SIZE, hostPath: { path: await folderOfAllNodes() } },
  });
  t.teardown(() => kubectl(["delete", "persistentvolume", name, "--wait=false"]));
  return name;
}

/** A path that is the same folder on every node, and that any user may write to. */
async function folderOfAllNodes(): Promise<string> {
  if (!isExternal) {
    // Each local node mounts the cluster's folder at /cluster.
    const folder = mkdtempSync(join(currentPaths().run, "shared-"));
    chmodSync(folder, 0o777);
    return `/cluster/${basename(folder)}`;
  }
  const { items } = await read<{ items: unknown[] }>("/api/v1/nodes");
  if (items.length === 1) return "/var/tmp";
  throw new Error("with several nodes, set E2E_SHARED_STORAGE_CLASS to a ReadWriteMany class");
}
