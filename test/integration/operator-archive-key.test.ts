// Backups and the archive are equally encrypted, on a real API server with the shipped permissions.

import t from "tap";
import { POD_PATHS } from "../../src/api/agent/pod-paths.ts";
import type { Backup } from "../../src/api/backup/backup.ts";
import type { Cluster } from "../../src/api/cluster/cluster.ts";
import { type Condition, findCondition } from "../../src/api/conditions.ts";
import { backups, backupSchedules, clusters } from "../../src/api/group.ts";
import { jobs, pods, secrets, statefulSets } from "../../src/api/kinds.ts";
import { GROUP_ANNOTATION, SCHEDULE_LABEL } from "../../src/api/labels.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import type { ResourceType } from "../../src/kube/resource.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(600_000);
const WAIT_MS = 60_000;
const apiVersion = "mysql.oracle.com/v1alpha1";
const storageProvider = { s3: { bucket: "b" } };
const encryptionKeySecret = { name: "key" };
const clear = { cluster: { name: "main" }, storageProvider };
const encrypted = { ...clear, encryptionKeySecret };
const REMEDY = /clear text. ?set spec.archive.encryptionKeySecret/i;

const world = await World.start(t);
const { client } = world;
const operator = world.operator(t);

async function startCluster(namespace: string, spec: Cluster["spec"]): Promise<void> {
  await world.namespace(namespace);
  const data = { key: btoa("k".repeat(32)) };
  const metadata = { namespace, name: "key" };
  await client.of(secrets).create({ apiVersion: "v1", kind: "Secret", metadata, data }, LIMIT);
  await world.create(namespace, { members: 1, ...spec });
  await waitFor(
    "a Pod",
    WAIT_MS,
    async () => (await world.list(pods, namespace)).length > 0 || "none",
  );
  await world.pretendBootstrapped(namespace);
  await world.pretendOnline(namespace, "main-0", { role: "primary" });
  await waitFor(
    "a member",
    WAIT_MS,
    async () => (await world.cluster(namespace)).status?.onlineMembers === 1 || "none",
  );
}

const createBackup = (metadata: Backup["metadata"], spec: NonNullable<Backup["spec"]>) =>
  client.of(backups).create({ apiVersion, kind: "Backup", metadata, spec }, LIMIT);

const createSchedule = (namespace: string, backupTemplate: NonNullable<Backup["spec"]>) =>
  client.of(backupSchedules).create({
    ...{ apiVersion, kind: "BackupSchedule", metadata: { namespace, name: "nightly" } },
    spec: { schedule: "@yearly", backupTemplate },
  }, LIMIT);

const setArchive = (namespace: string, archive: object) =>
  client.of(clusters).patch({ namespace, name: "main" }, { body: { spec: { archive } } }, LIMIT);

/** `expected` is a condition's type and reason. Returns its message. */
async function until<T extends KubeObject & { status?: { conditions?: Condition[] | undefined } }>(
  type: ResourceType<T>,
  ref: { namespace: string; name: string },
  expected: string,
): Promise<string> {
  let found: Condition | undefined;
  await waitFor(`${type.kind} ${ref.name} is ${expected}`, WAIT_MS, async () => {
    const conditions = (await client.of(type).get(ref, LIMIT))?.status?.conditions;
    found = conditions?.find(({ reason, type }) => `${type} ${reason}` === expected);
    return found !== undefined || JSON.stringify(conditions);
  });
  return found?.message ?? "";
}

/** Waits for `count` Jobs. Returns, by Backup, the Secrets of its spec and of its Job's Pod. */
async function readKeys(namespace: string, count: number): Promise<Record<string, unknown[]>> {
  await waitFor(`${count} Jobs`, WAIT_MS, async () => {
    const all = await world.list(backups, namespace);
    return all.filter(({ status }) => status?.path).length === count || JSON.stringify(all);
  });
  const made = await world.list(jobs, namespace);
  return Object.fromEntries((await world.list(backups, namespace)).map(({ metadata, spec }) => {
    const job = made.find((one) => one.metadata.ownerReferences?.[0]?.uid === metadata.uid);
    const { containers = [], volumes = [] } = job?.spec.template.spec ?? {};
    const mount = containers[0]?.volumeMounts?.find((one) =>
      one.mountPath === POD_PATHS.encryptionKey
    );
    const volume = volumes.find(({ name }) => name === mount?.name);
    const name = metadata.labels?.[SCHEDULE_LABEL] ?? metadata.name;
    return [name, [spec?.encryptionKeySecret?.name, volume?.secret?.secretName]];
  }));
}

await t.test("a Backup in the storage of an encrypted archive uses its key", async (t) => {
  const namespace = "inherits";
  await startCluster(namespace, { archive: { storageProvider, encryptionKeySecret } });
  const executor = { mysqldump: { databases: [{ name: "shop" }] } };
  await createBackup({ namespace, name: "physical" }, clear);
  await createBackup({ namespace, name: "dump" }, { ...clear, executor });
  await createBackup(
    { namespace, name: "far" },
    { ...clear, storageProvider: { s3: { bucket: "c" } } },
  );
  await createSchedule(namespace, clear);
  t.strictSame(await readKeys(namespace, 4), {
    dump: ["key", "key"],
    far: [undefined, undefined],
    nightly: ["key", "key"],
    physical: ["key", "key"],
  });
  const dump = { namespace, name: "dump" };
  t.match((await client.of(backups).get(dump, LIMIT))?.status?.path, /\.sql\.enc$/);
  const body = { spec: { encryptionKeySecret: null } };
  await t.rejects(client.of(backups).patch(dump, { body }, LIMIT), /immutable/);
});

await t.test("new encrypted backups beside a clear archive are refused", async (t) => {
  const namespace = "backups-last";
  await startCluster(namespace, { archive: { storageProvider } });
  await createBackup({ namespace, name: "manual" }, encrypted);
  await createSchedule(namespace, encrypted);
  t.match(await until(backups, { namespace, name: "manual" }, "Failed Refused"), REMEDY);
  t.match(
    await until(backupSchedules, { namespace, name: "nightly" }, "Stalled InvalidSpec"),
    REMEDY,
  );
  t.strictSame(await world.list(jobs, namespace), []);
  await setArchive(namespace, { encryptionKeySecret });
  await until(backupSchedules, { namespace, name: "nightly" }, "Stalled AsExpected");
});

await t.test("a new clear archive beside encrypted backups is refused", async (t) => {
  const namespace = "archive-last";
  const main = { namespace, name: "main" };
  await startCluster(namespace, {});
  await createSchedule(namespace, encrypted);
  await readKeys(namespace, 1);
  const readTemplate = async () => (await client.of(statefulSets).get(main, LIMIT))?.spec.template;
  const before = await readTemplate();
  await setArchive(namespace, { storageProvider });
  const message = await until(clusters, main, "Stalled InvalidSpec");
  t.match(message, /BackupSchedule nightly is encrypted/);
  t.match(message, REMEDY);
  t.strictSame(await readTemplate(), before);
  await setArchive(namespace, { encryptionKeySecret });
  await until(clusters, main, "Stalled AsExpected");
  await setArchive(namespace, { encryptionKeySecret: null });
  t.match(await until(clusters, main, "Stalled InvalidSpec"), REMEDY, "nor can the key be removed");
});

await t.test("a running pairing continues, and says to act", async (t) => {
  const namespace = "running";
  await startCluster(namespace, { archive: { storageProvider } });
  await operator.stop();
  // An earlier release has taken this Backup, and has quoted a row in its status.
  const old = { namespace, name: "old", labels: { [SCHEDULE_LABEL]: "nightly" } };
  await createBackup(old, encrypted);
  const failed = {
    ...{ type: "Failed", status: "True", reason: "JobFailed" },
    message: "Duplicate entry 'alice' for key 'k'",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  const body = { status: { path: "x/backups/old", conditions: [failed] } };
  await client.of(backups).patch(old, { body, subresource: "status" }, LIMIT);
  await createSchedule(namespace, encrypted);
  // A namespace restore has brought back this Cluster, without its status.
  await createSchedule(await world.namespace("restored"), encrypted);
  const annotations = { [GROUP_ANNOTATION]: JSON.stringify({ clusterUid: "u", groupName: "g" }) };
  await client.of(clusters).create({
    ...{ apiVersion, kind: "Cluster", spec: { members: 1, archive: { storageProvider } } },
    metadata: { namespace: "restored", name: "main", annotations },
  }, LIMIT);

  world.operator(t);
  await readKeys(namespace, 2);
  await until(
    backupSchedules,
    { namespace, name: "nightly" },
    "MatchesArchive ArchiveNotEncrypted",
  );
  await createBackup({ namespace, name: "manual" }, encrypted);
  t.strictSame((await readKeys(namespace, 3))["manual"], ["key", "key"]);
  for (const one of [namespace, "restored"]) {
    await waitFor("an accepted spec", WAIT_MS, async () => {
      const { conditions, lastValidSpec } = (await world.cluster(one)).status ?? {};
      const reason = findCondition(conditions, "Stalled")?.reason;
      return lastValidSpec !== undefined && reason !== "InvalidSpec" || String(reason);
    });
  }
  await waitFor("the stored value is gone", WAIT_MS, async () => {
    const message = await until(backups, old, "Failed JobFailed");
    return message === "Duplicate entry [hidden] for key 'k'" || message;
  });
});
