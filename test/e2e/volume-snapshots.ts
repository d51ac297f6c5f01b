// Snapshot Backups as users make them, and what they leave in a namespace.

import { SNAPSHOT_CLASS } from "../../fixtures/kubernetes/snapshots.ts";
import { backup } from "./backups.ts";
import type { Database } from "./database.ts";
import { kubectlJson } from "./kubectl.ts";
import { runPlugin } from "./run-plugin.ts";
import { waitFor } from "./wait.ts";

export const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };

export function snapshotBackup(database: Database, name: string, physical: object = {}): object {
  const executor = { physical: { volumeSnapshotClassName: SNAPSHOT_CLASS, ...physical } };
  return backup(database, name, { storageProvider, executor });
}

/** Returns all that the plugin has printed. @throws if it fails */
export async function runToSuccess(namespace: string, words: string, input = ""): Promise<string> {
  const options = { input, limitMs: 3_600_000 };
  const { status, stderr, stdout } = await runPlugin(namespace, words.split(" "), options);
  if (status !== 0) throw new Error(`${words} exited with ${status}: ${stderr}${stdout}`);
  return stderr + stdout;
}

/** Runs a statement in an otherwise idle Cluster, and returns its GTID once that is archived. */
export async function makeMistake(database: Database, statement: string): Promise<string> {
  const { name, namespace } = database;
  const read = "SELECT @@group_replication_group_name, REPLACE(@@gtid_executed, '\\n', '')";
  const output = await runToSuccess(namespace, `connect ${name}`, `${statement}; ${read}`);
  const [, uuid, number] = /([\da-f-]{36})\t.*\1:1-(\d+)/.exec(output) ?? [];
  const gtid = `${uuid}:${number}`;
  await waitFor("the archived mistake", 300_000, async () => {
    const changes = await runToSuccess(namespace, `changes ${name}`);
    return changes.includes(gtid) && !changes.includes("not archived yet") || changes;
  });
  return gtid;
}

type Item = {
  metadata: { name: string; ownerReferences?: object[]; annotations?: Record<string, string> };
  spec: { dataSource?: { name: string } };
  status?: Record<string, unknown>;
};

export async function list(namespace: string, kinds: string): Promise<Item[]> {
  return (await kubectlJson<{ items: Item[] }>(["-n", namespace, "get", kinds])).items;
}

export function waitForSnapshots(namespace: string, names: readonly string[]): Promise<void> {
  return waitFor(`only the VolumeSnapshots ${names}`, 120_000, async () => {
    const found = (await list(namespace, "volumesnapshots")).map(({ metadata }) => metadata.name);
    return String(found.toSorted()) === String(names.toSorted()) || String(found);
  });
}

/** For each member, the snapshot that its claim was created from. */
export async function sourcesOfClaims({ name, namespace }: Database): Promise<unknown[]> {
  return (await list(namespace, "pvc"))
    .filter(({ metadata }) => RegExp(`^[a-z]+-${name}-\\d$`).test(metadata.name))
    .map(({ spec }) => spec.dataSource?.name);
}
