// The manual's schedule of volume snapshots, and its steps that restore one under the Cluster's name.

import t from "tap";
import { SNAPSHOT_CLASS } from "../../../fixtures/kubernetes/snapshots.ts";
import { safety } from "../../safety.ts";
import {
  backup,
  getBackup,
  getClusterStatus,
  s3ForPods,
  secretsOf,
  storage,
  waitUntilComplete,
} from "../backups.ts";
import { type Database, manifest, primaryOf, sql, waitUntilRight } from "../database.ts";
import { apply } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 400_000;
t.setTimeout(LIMIT.timeout);

const main = { namespace: await restrictedNamespace(t, "manual-snapshots"), name: "main" };
const copy = { ...main, name: "copy" };
const type = await openTerminal(t, main.namespace);
const storageProvider = storage(await s3ForPods(t), "keys");
const mainSpec = { members: 1, archive: { storageProvider } };
let snapshotBackup = "";

const follow = (section: string): Promise<string> =>
  type(
    scriptOf(section)
      .replace("SNAPSHOT_CLASS", SNAPSHOT_CLASS)
      .replace(/s3: .*/, `s3: ${JSON.stringify(storageProvider.s3)}`),
  );
const query = async (database: Database, text: string) =>
  sql(database, await primaryOf(database), text);

await apply(...secretsOf(main.namespace), manifest(main, mainSpec));
await waitUntilRight(main, 1, STEP_MS);
await query(main, "CREATE DATABASE app");
await query(main, "CREATE TABLE app.t (id INT PRIMARY KEY)");
await query(main, "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO DO 1");
await apply(backup(main, "upload", { storageProvider }));
await waitUntilComplete(main, ["mysqlbackups", "upload"], STEP_MS);
await query(main, "INSERT INTO app.t VALUES (1)");

await t.test("the schedule takes a snapshot", LIMIT, async (t) => {
  await follow("deploy/docs/backup-restore.md#volume-snapshots");
  const names = "kubectl get mysqlbackups -l backup-schedule=hourly -o jsonpath={..metadata.name}";
  [snapshotBackup = ""] = (await type(names)).split(" ");
  await waitUntilComplete(main, ["mysqlbackups", snapshotBackup], STEP_MS);
  const name = (await getBackup(main, snapshotBackup)).status?.volumeSnapshot?.name;
  t.equal(
    await type(`kubectl get volumesnapshot ${name} -o jsonpath={.status.readyToUse}`),
    "true",
  );
});

await t.test("the steps keep the name, and the writes after the snapshot", LIMIT, async (t) => {
  await query(main, "INSERT INTO app.t VALUES (2)");
  const stoppedAt = Date.now();
  await waitFor("the archived row", STEP_MS, async () => {
    const { latest = "" } = (await getClusterStatus(main)).recoveryWindow ?? {};
    return Date.parse(latest) > stoppedAt || `the window ends at ${latest}`;
  });

  const initFrom = { backup: { name: snapshotBackup }, until: { latest: true } };
  await apply(manifest(copy, { members: 1, initFrom }));
  await waitUntilRight(copy, 1, STEP_MS);
  t.strictSame(await query(copy, "TABLE app.t"), ["1", "2"], safety("the copy has both rows"));

  const executor = { physical: { volumeSnapshotClassName: SNAPSHOT_CLASS } };
  await apply(backup(copy, "checked", { executor, storageProvider }));
  const replacement = manifest(main, {
    ...mainSpec,
    initFrom: { backup: { name: "checked" } },
    mysqld: { event_scheduler: "ON" },
  });
  await type(`cat >main.yaml <<'END'\n${JSON.stringify(replacement)}\nEND`);
  await follow("deploy/docs/restore.md#restore-a-volume-snapshot");
  const snapshot = (await getBackup(copy, "checked")).status?.volumeSnapshot?.name;
  t.equal(await type("kubectl get pvc data-main-0 -o jsonpath={.spec.dataSource.name}"), snapshot);
  await waitUntilRight(main, 1, STEP_MS);
  const events = "SELECT @@event_scheduler, status FROM information_schema.events";
  t.strictSame(await query(main, events), ["ON\tENABLED"]);

  await apply(backup(main, "new-upload", { storageProvider }));
  await waitUntilComplete(main, ["mysqlbackups", "new-upload"], STEP_MS);
  await type(`
    kubectl patch mysqlcluster main --type merge -p '{"spec":{"initFrom":null}}'
    kubectl delete mysqlcluster copy --cascade=foreground
    kubectl delete pvc/data-copy-0 mysqlbackup/checked volumesnapshot/${snapshot}`);
  await waitUntilRight(main, 1, STEP_MS);
  t.strictSame(await query(main, "TABLE app.t"), ["1", "2"], safety("main has both rows"));
});
