// Snapshot Backups, and a Cluster from one, while the operator is killed after each visible step and
// each Job loses a Pod. Then a schedule, and an undo whose snapshot the provider has lost.

import t from "tap";
import {
  loseSnapshotData,
  setSnapshotClass,
  SNAPSHOT_CLASS,
} from "../../../fixtures/kubernetes/snapshots.ts";
import type { Backup } from "../../../src/api/backup/backup.ts";
import { type Condition, findCondition } from "../../../src/api/conditions.ts";
import type { Pod } from "../../../src/api/kinds.ts";
import type { KubeObject } from "../../../src/kube/object.ts";
import { safety } from "../../safety.ts";
import { read } from "../api.ts";
import { backup, getBackup, waitUntilComplete } from "../backups.ts";
import { getCluster, isRight, manifest, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { killOperator, leader } from "../operator.ts";
import { createSharedClaim } from "../shared-volume.ts";
import {
  list,
  makeMistake,
  runToSuccess,
  snapshotBackup,
  sourcesOfClaims,
  storageProvider,
  waitForSnapshots,
} from "../volume-snapshots.ts";
import { type Seen, waitFor } from "../wait.ts";

const STEP_MS = 1_200_000;
const LIMIT = { timeout: 5_400_000 };
t.setTimeout(LIMIT.timeout);

const NOTES = "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.notes";
const API = "/apis/mysql.oracle.com/v1alpha1";

type Item = KubeObject & { spec: { replicas?: number }; status?: Pod["status"] };
const itemsAt = async (path: string) => (await read<{ items: Item[] }>(path)).items;

/** What the operator has written so far. Each new value follows one of its steps. */
async function readSteps(namespace: string): Promise<string> {
  const [jobs = [], snapshots = [], claims = [], sets = [], clusters = []] = await Promise.all([
    `/apis/batch/v1/namespaces/${namespace}/jobs`,
    `/apis/snapshot.storage.k8s.io/v1/namespaces/${namespace}/volumesnapshots`,
    `/api/v1/namespaces/${namespace}/persistentvolumeclaims`,
    `/apis/apps/v1/namespaces/${namespace}/statefulsets`,
    `${API}/namespaces/${namespace}/mysqlclusters`,
  ].map(itemsAt));
  const marks = ({ annotations = {} }: KubeObject["metadata"]) =>
    ["init-from", "seeding-since"].filter((name) => `mysql.oracle.com/${name}` in annotations);
  return JSON.stringify([
    jobs.map(({ metadata }) => metadata.name),
    snapshots.map(({ metadata }) => [metadata.name, metadata.ownerReferences?.length]),
    claims.filter(({ metadata }) => metadata.name.startsWith("data-"))
      .map(({ metadata }) => [metadata.name, marks(metadata)]),
    sets.map(({ spec }) => spec.replicas),
    clusters.map(({ metadata }) => marks(metadata)),
  ]);
}

/** Evicts the first Pod of each Job once its main container runs. */
async function evictNewAttempts(namespace: string, evicted: Set<string>): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/pods`;
  for (const { metadata, status } of await itemsAt(path)) {
    const job = metadata.labels?.["batch.kubernetes.io/job-name"];
    if (!job || evicted.has(job) || !status?.containerStatuses?.[0]?.state?.running) continue;
    evicted.add(job);
    const eviction = {
      ...{ apiVersion: "policy/v1", kind: "Eviction", metadata: { name: metadata.name } },
      deleteOptions: { gracePeriodSeconds: 1 },
    };
    const raw = ["create", "--raw", `${path}/${metadata.name}/eviction`, "-f", "-"];
    await kubectl(raw, { input: JSON.stringify(eviction) });
  }
}

t.test("volume snapshots under faults", LIMIT, async (t) => {
  const namespace = await restrictedNamespace(t, "snapshot-faults");
  const main = { namespace, name: "main" };
  const evicted = new Set<string>();
  /** Returns the number of the operator's deaths. */
  async function withKills(object: object, isDone: () => Promise<Seen>): Promise<number> {
    let [steps, kills] = [await readSteps(namespace), 0];
    await apply(object);
    await waitFor("the end of the work", STEP_MS, async () => {
      await evictNewAttempts(namespace, evicted);
      const seen = await isDone();
      const now = await readSteps(namespace);
      const victim = now === steps ? undefined : await leader();
      if (victim !== undefined) {
        await killOperator(victim);
        [steps, kills] = [await readSteps(namespace), kills + 1];
      }
      return seen;
    }, 200);
    return kills;
  }

  await createSharedClaim(t, namespace, "backups");
  await apply(manifest(main, { members: 1, archive: { storageProvider, intervalSeconds: 1 } }));
  await waitUntilRight(main, 1, STEP_MS);
  await sql(main, "main-0", "CREATE DATABASE shop");
  await sql(main, "main-0", "CREATE TABLE shop.notes (id INT PRIMARY KEY)");
  await sql(main, "main-0", "INSERT INTO shop.notes VALUES (1), (2)");
  const server = await sql(main, "main-0", "SELECT @@server_uuid");

  // The delays keep one operator from taking several steps between two polls.
  await setSnapshotClass("delayed", { cutDelaySeconds: 10, readyDelaySeconds: 10 });
  const delayed = snapshotBackup(main, "first", { volumeSnapshotClassName: "delayed" });
  const backupKills = await withKills(delayed, async () => {
    const { message, reason } =
      findCondition((await getBackup(main, "first")).status?.conditions, "Complete") ?? {};
    return reason === "Stored" || `${reason}: ${message}`;
  });
  t.ok(backupKills >= 4, `the Backup is complete after ${backupKills} deaths of the operator`);
  const first = (await getBackup(main, "first")).status?.volumeSnapshot?.name ?? "";

  await makeMistake(main, "INSERT INTO shop.notes VALUES (3), (4); DELETE FROM shop.notes LIMIT 1");
  const copy = { namespace, name: "copy" };
  const initFrom = { backup: { name: "first" }, until: { latest: true } };
  const restoreKills = await withKills(manifest(copy, { members: 2, initFrom }), async () => {
    const { annotations = {} } = (await getCluster(copy)).metadata;
    return "mysql.oracle.com/seeding-since" in annotations ? "seeding" : await isRight(copy, 2);
  });
  t.ok(restoreKills >= 6, `the Cluster is ready after ${restoreKills} deaths of the operator`);
  t.ok(
    evicted.has("first-backup-proof-0") && evicted.has("copy-restore"),
    `evicted: ${[...evicted]}`,
  );
  for (const [database, pod] of [[main, "main-0"], [copy, "copy-0"], [copy, "copy-1"]] as const) {
    t.strictSame(await sql(database, pod, NOTES), ["2,3,4"], safety(`${pod} has the rows`));
  }
  t.strictSame(await sql(main, "main-0", "SELECT @@server_uuid"), server, safety("main is intact"));
  t.equal((await sourcesOfClaims(copy))[0], first);
  await t.resolves(waitForSnapshots(namespace, [first]), "no other snapshot is left");
  await kubectl(["-n", namespace, "delete", "mysqlcluster", "copy"]);
  await kubectl(["-n", namespace, "delete", "jobs", "--all"]);
  await waitFor("only the members' claims", STEP_MS, async () => {
    const names = String((await list(namespace, "pvc")).map(({ metadata }) => metadata.name));
    return names === "backups,data-copy-0,data-copy-1,data-main-0" || names;
  });

  await t.test("a schedule tests its snapshots, and deletes the expired ones", LIMIT, async (t) => {
    const executor = { physical: { volumeSnapshotClassName: SNAPSHOT_CLASS, verify: "Start" } };
    const backupTemplate = { cluster: { name: "main" }, storageProvider, executor };
    const spec = { schedule: "@every 2m", drill: "@every 2m", retention: { keepLast: 1 } };
    const schedule = (suspend: boolean) => ({
      ...{ apiVersion: "mysql.oracle.com/v1alpha1", kind: "BackupSchedule" },
      metadata: { name: "often", namespace },
      spec: { ...spec, backupTemplate, suspend },
    });
    await apply(schedule(false));
    const seen = new Set<string>();
    let conditions: Condition[] | undefined;
    await waitFor("two snapshots and a restore test", STEP_MS, async () => {
      for (const { metadata } of await list(namespace, "volumesnapshots")) seen.add(metadata.name);
      ({ conditions } = (await list(namespace, "mysqlbackupschedules"))[0]?.status as never);
      const verified = findCondition(conditions, "Verified");
      return seen.size > 2 && verified?.status === "True" || `${[...seen]}: ${verified?.message}`;
    }, 2_000);
    t.match(findCondition(conditions, "Warning"), { reason: "OnlySnapshots" });
    await apply(schedule(true));
    let kept: Backup[] = [];
    await waitFor("one scheduled Backup", STEP_MS, async () => {
      kept = (await read<{ items: Backup[] }>(`${API}/namespaces/${namespace}/mysqlbackups`)).items;
      return kept.length === 2 && kept.every(({ status }) => status?.outcome) || `${kept.length}`;
    }, 2_000);
    const names = kept.map(({ status }) => status?.volumeSnapshot?.name ?? "");
    await t.resolves(waitForSnapshots(namespace, names), "only their snapshots are left");
  });

  await t.test("undo takes an upload if the provider has lost the data", LIMIT, async (t) => {
    await apply(backup(main, "upload", { storageProvider }));
    await waitUntilComplete(main, ["mysqlbackups", "upload"], STEP_MS);
    for (const { metadata } of await list(namespace, "volumesnapshots")) {
      await loseSnapshotData(namespace, metadata.name);
    }
    const gtid = await makeMistake(main, "DELETE FROM shop.notes");
    t.match(await runToSuccess(namespace, `undo main ${gtid} --apply --yes`), /upload/);
    t.strictSame(await sql(main, "main-0", NOTES), ["2,3,4"], safety("the rows are back"));
  });
});
