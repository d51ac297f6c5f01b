// A schedule with fullEvery and another StorageClass for its Jobs: a differential is taken, tested and
// used for an undo, and the loss of its base shows in every status.

import { rmSync } from "node:fs";
import t from "tap";
import type { Backup } from "../../../src/api/backup/backup.ts";
import type { BackupSchedule } from "../../../src/api/backup/backup-schedule.ts";
import { damageOf } from "../../../src/api/backup/damage.ts";
import { safety } from "../../safety.ts";
import { read } from "../api.ts";
import { getClusterStatus, often, s3ForPods, secretsOf, storage } from "../backups.ts";
import { manifest, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { isComplete } from "../scheduled-backups.ts";
import { createStorageClass } from "../volume-move.ts";
import { waitFor } from "../wait.ts";

const STEP_MS = 300_000;
const LIMIT = { timeout: 1_800_000 };
t.setTimeout(LIMIT.timeout);

t.test("scheduled differential backups", LIMIT, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "differentials"), name: "main" };
  const { namespace } = database;
  const objects = `/apis/mysql.oracle.com/v1alpha1/namespaces/${namespace}`;
  const listBackups = async () =>
    (await read<{ items: Backup[] }>(`${objects}/mysqlbackups`)).items;
  const server = await s3ForPods(t);
  const place = {
    storageProvider: storage(server, "keys"),
    encryptionKeySecret: { name: "encryption" },
  };
  const schedule = (changes: object): Promise<unknown> =>
    apply({
      ...often(database, place),
      spec: {
        ...{ schedule: "@every 1m", fullEvery: "7d", retention: { keepLast: 1 }, ...changes },
        backupTemplate: { cluster: { name: "main" }, ...place },
      },
    });
  /** Lets the schedule take one more backup. */
  const backUp = async (): Promise<Backup> => {
    const known = (await listBackups()).map(({ metadata }) => metadata.name);
    const findNew = async () =>
      (await listBackups()).find(({ metadata }) => !known.includes(metadata.name));
    await schedule({});
    await waitFor("a new Backup", STEP_MS, async () => await findNew() !== undefined || "none yet");
    await schedule({ suspend: true });
    await waitFor("the backup", STEP_MS, async () => {
      const backup = await findNew();
      return isComplete(backup!) || JSON.stringify(backup?.status);
    });
    return (await findNew())!;
  };
  const query = (text: string) => sql(database, "main-0", text);

  await createStorageClass(t, "scratch");
  const jobVolume = { storageClassName: "scratch", size: "1Gi" };
  const archive = { ...place, intervalSeconds: 1 };
  await apply(...secretsOf(namespace), manifest(database, { members: 1, archive, jobVolume }));
  await waitUntilRight(database, 1, STEP_MS);
  const full = await backUp();
  const base = full.status?.outcome?.location;
  t.match(full.status, { base: undefined, full: { because: /no Backup that could be its base/ } });
  const columns =
    "-o=jsonpath={range .items[*]}{.spec.storageClassName}:{.spec.resources.requests.storage} {end}";
  t.match(await kubectl(["-n", namespace, "get", "pvc", columns]), "scratch:1Gi");

  await query("CREATE DATABASE shop");
  await query("CREATE TABLE shop.t (id INT PRIMARY KEY)");
  await query("INSERT INTO shop.t VALUES (1), (2), (3)");
  const differential = await backUp();
  t.equal(differential.status?.base, base);

  const [before] = await query("SELECT REPLACE(@@gtid_executed, '\n', '')");
  await query("DELETE FROM shop.t");
  const [gtid] = await query(`SELECT GTID_SUBTRACT(@@gtid_executed, '${before}')`);
  const deletedAt = Date.now();
  await waitFor("the archived mistake", STEP_MS, async () => {
    const { latest = "" } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return Date.parse(latest) > deletedAt || latest;
  });
  const undo = ["undo", "main", gtid!, "--apply", "--yes"];
  const { status, stderr } = await runPlugin(namespace, undo, { limitMs: 2 * STEP_MS });
  t.equal(status, 0, `${undo.join(" ")}: ${stderr}`);
  t.strictSame(
    await query("SELECT id FROM shop.t"),
    ["1", "2", "3"],
    safety("undo reads a differential"),
  );

  await schedule({ schedule: "@yearly", drill: "@every 1m" });
  await waitFor("a restore test of the differential", 2 * STEP_MS, async () => {
    const { status } = await read<BackupSchedule>(`${objects}/mysqlbackupschedules/often`);
    return status?.lastVerifiedBackup === differential.metadata.name || JSON.stringify(status);
  });
  await schedule({ suspend: true });
  t.equal((await listBackups()).length, 2, safety("keepLast: 1 has spared the base"));

  rmSync(`${server.folder}/backups/${base}/data/000001`);
  await waitFor("both Backups to be damaged, and the window to close", STEP_MS, async () => {
    const damage = (await listBackups()).map(damageOf);
    const { earliest } = (await getClusterStatus(database)).recoveryWindow ?? {};
    return damage.every(Boolean) && earliest === undefined || `${damage} ${earliest}`;
  });
  const next = await backUp();
  t.match(next.status, { base: undefined, full: { because: /is damaged/ } });
  await waitFor("retention to remove the differential and then its base", 2 * STEP_MS, async () => {
    const names = (await listBackups()).map(({ metadata }) => metadata.name);
    return names.join() === next.metadata.name || names.join();
  });
});
