// Snapshot Backups with the real snapshot controller, CSI sidecars and host path driver, which the
// local cluster otherwise imitates. That driver copies live files with tar, so the server is idle.

import { readdirSync } from "node:fs";
import t, { type Test } from "tap";
import { damageOf } from "../../../src/api/backup/damage.ts";
import { safety } from "../../safety.ts";
import {
  backup,
  getBackup,
  s3ForPods,
  secretsOf,
  storage,
  waitUntilComplete,
  waitUntilEnded,
} from "../backups.ts";
import { manifest, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl, kubectlJson } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { leader, OPERATOR_NAMESPACE, waitForOperatorRollout } from "../operator.ts";
import { sourcesOfClaims } from "../volume-snapshots.ts";
import { waitFor } from "../wait.ts";
import { HOST_PATH_CLASS, HOST_PATH_DRIVER, startHostPathDriver } from "./host-path-driver.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 400_000;
const FLAG = "--atomic-snapshot-drivers";
const ROWS = 1_000;
const SUMMARY = "SELECT COUNT(*), SUM(CRC32(CONCAT(id, note))) FROM shop.notes";
// The first run also compiles the driver.
t.setTimeout(5_000_000);

const driverFolder = await startHostPathDriver(t);
const namespace = await restrictedNamespace(t, "snapshot-conformance");
const main = { namespace, name: "main" };
const copy = { namespace, name: "copy" };
const storageProvider = storage(await s3ForPods(t), "keys");
const executor = { physical: { volumeSnapshotClassName: HOST_PATH_CLASS } };
const volumeClaimTemplate = {
  metadata: { name: "data" },
  spec: {
    accessModes: ["ReadWriteOnce"],
    storageClassName: HOST_PATH_CLASS,
    resources: { requests: { storage: "1Gi" } },
  },
};

const get = (object: string, path: string): Promise<string> =>
  kubectl(["-n", namespace, "get", object, "-o", `jsonpath={${path}}`]);
const snapshotNames = (): Promise<string> => get("volumesnapshots", ".items[*].metadata.name");
const snapshotFiles = (): string[] =>
  readdirSync(driverFolder).filter((name) => name.endsWith(".snap"));

async function setOperatorArgs(args: readonly string[]): Promise<void> {
  const path = "/spec/template/spec/containers/0/args";
  const patch = JSON.stringify([{ op: "replace", path, value: args }]);
  const deployment = ["-n", OPERATOR_NAMESPACE, "patch", "deployment/mysql-operator"];
  await kubectl([...deployment, "--type=json", "-p", patch]);
  await waitForOperatorRollout();
  await waitFor("a leader with the new flags", STEP_MS, async () => {
    const spec = JSON.stringify((await leader())?.spec ?? "no leader");
    return spec.includes(JSON.stringify(args)) || spec;
  });
}

/** The operator gets its previous flags back when `t` ends. */
async function acceptDriver(t: Test): Promise<void> {
  type Deployment = { spec: { template: { spec: { containers: { args: string[] }[] } } } };
  const deployment = ["-n", OPERATOR_NAMESPACE, "get", "deployment/mysql-operator"];
  const { spec } = await kubectlJson<Deployment>(deployment);
  const before = spec.template.spec.containers[0]?.args ?? [];
  t.teardown(() => setOperatorArgs(before));
  const others = before.filter((arg) => !arg.startsWith(FLAG));
  await setOperatorArgs([...others, `${FLAG}=${HOST_PATH_DRIVER}`]);
}

await apply(...secretsOf(namespace), manifest(main, { members: 1, volumeClaimTemplate }));
await waitUntilRight(main, 1, STEP_MS);
const values = Array.from({ length: ROWS }, (_, id) => `(${id}, UUID())`);
await sql(main, "main-0", "CREATE DATABASE shop");
await sql(main, "main-0", "CREATE TABLE shop.notes (id INT PRIMARY KEY, note TEXT)");
await sql(main, "main-0", `INSERT INTO shop.notes VALUES ${values}`);
const summary = await sql(main, "main-0", SUMMARY);
let snapshot = "";

await t.test("without the flag, the driver is refused", LIMIT, async (t) => {
  await apply(backup(main, "refused", { executor, storageProvider }));
  t.match(await waitUntilEnded(main, ["mysqlbackups", "refused"], STEP_MS), {
    status: "False",
    reason: "Refused",
    message: RegExp(`${HOST_PATH_DRIVER} .*${FLAG}`),
  });
  t.equal(await snapshotNames(), "", safety("no snapshot was taken"));
});

await t.test("with the flag, the Backup completes", LIMIT, async (t) => {
  await acceptDriver(t);
  await waitFor("an idle server", STEP_MS, async () => {
    const [row = ""] = await sql(main, "main-0", "SHOW GLOBAL STATUS LIKE '%pool_pages_dirty'");
    return row.endsWith("\t0") || row;
  });
  await apply(backup(main, "first", { executor, storageProvider }));
  await waitUntilComplete(main, ["mysqlbackups", "first"], STEP_MS);
  snapshot = (await getBackup(main, "first")).status?.volumeSnapshot?.name ?? "";
  t.equal(await snapshotNames(), snapshot);

  const content = await get(`volumesnapshot/${snapshot}`, ".status.boundVolumeSnapshotContentName");
  const handle = await get(`volumesnapshotcontent/${content}`, ".status.snapshotHandle");
  t.strictSame(snapshotFiles(), [`${handle}.snap`], "the real driver has taken the snapshot");
});

await t.test("three members start from snapshots", LIMIT, async (t) => {
  const initFrom = { backup: { name: "first" } };
  await apply(manifest(copy, { members: 3, initFrom, volumeClaimTemplate }));
  await waitUntilRight(copy, 3, 2 * STEP_MS);
  t.match(summary, [RegExp(`^${ROWS}\t\\d+$`)]);
  for (const pod of ["copy-0", "copy-1", "copy-2"]) {
    t.strictSame(await sql(copy, pod, SUMMARY), summary, safety(`${pod} has the rows`));
    const clones = await sql(copy, pod, "SELECT COUNT(*) FROM performance_schema.clone_status");
    t.strictSame(clones, ["0"], `${pod} was not cloned`);
  }
  t.match(await sourcesOfClaims(copy), [snapshot, /^copy-seed-/, /^copy-seed-/]);

  const seedIsDeleted = waitFor("the seed's deletion", STEP_MS, async () => {
    const [names, files] = [await snapshotNames(), snapshotFiles()];
    return names === snapshot && files.length === 1 || `${names}; ${files}`;
  });
  await t.resolves(seedIsDeleted, "the seed and its data are deleted");
});

await t.test("a deleted snapshot shows as Damaged", LIMIT, async (t) => {
  t.equal(damageOf(await getBackup(main, "first")), undefined);
  await kubectl(["-n", namespace, "delete", "volumesnapshot", snapshot], { limitMs: STEP_MS });
  let damage: string | undefined;
  await waitFor("the damage", STEP_MS, async () => {
    damage = damageOf(await getBackup(main, "first"));
    return damage !== undefined || "none";
  });
  t.match(damage, /VolumeSnapshot is deleted/);
  t.strictSame(await sql(copy, "copy-0", SUMMARY), summary, safety("the copy keeps its rows"));
});
