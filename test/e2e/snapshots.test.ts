// Backups that are volume snapshots: taking them under writes, new Clusters from them, undo, and
// the storage's faults.

import t from "tap";
import { setSnapshotClass } from "../../fixtures/kubernetes/snapshots.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { safety } from "../safety.ts";
import { getBackup, restore, waitUntilEnded } from "./backups.ts";
import {
  condition,
  type Database,
  getCluster,
  manifest,
  primaryOf,
  rootPassword,
  sql,
  uids,
  waitUntilRight,
} from "./database.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { createSharedClaim } from "./shared-volume.ts";
import {
  list,
  makeMistake,
  runToSuccess,
  snapshotBackup,
  sourcesOfClaims,
  storageProvider,
  waitForSnapshots,
} from "./volume-snapshots.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

const STEP_MS = 300_000;
const LIMIT = { timeout: 2_400_000 };
t.setTimeout(LIMIT.timeout);

const SETUP = `CREATE DATABASE shop; CREATE TABLE shop.notes (id INT PRIMARY KEY);
  INSERT INTO shop.notes VALUES (1), (2), (3);
  CREATE EVENT shop.runs ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01' DO DO 1;
  CREATE EVENT shop.rests ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01' DISABLE DO DO 1`;
const NOTES = "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.notes";
const EVENTS = "SELECT EVENT_NAME, STATUS FROM information_schema.EVENTS ORDER BY 1";
const CLONES = "SELECT COUNT(*) FROM performance_schema.clone_status";

t.test("volume snapshots", LIMIT, async (t) => {
  const namespace = await restrictedNamespace(t, "snapshots");
  const main = { namespace, name: "main" };
  const plugin = (words: string, input = "") => runToSuccess(namespace, words, input);
  const onMembers = ({ name }: Database, count: number, query: string): Promise<string[]> =>
    Promise.all(Array.from({ length: count }, async (_, ordinal) => {
      return String(await sql({ namespace, name }, `${name}-${ordinal}`, query));
    }));
  const remove = async ({ name }: Database): Promise<void> => {
    await kubectl(["-n", namespace, "delete", "mysqlcluster", name, "--wait=false"]);
  };
  const waitForReason = (name: string, reason: string): Promise<void> =>
    waitFor(`Backup ${name} to be ${reason}`, STEP_MS, async () => {
      const found = findCondition((await getBackup(main, name)).status?.conditions, "Complete");
      return found?.reason === reason || `${found?.reason}: ${found?.message}`;
    });
  const waitForRefusal = (database: Database, pattern: RegExp): Promise<void> =>
    waitFor(`the refusal of ${database.name}`, STEP_MS, async () => {
      const { message = "", reason } = condition(await getCluster(database), "Ready") ?? {};
      return reason === "RestoreFailed" && pattern.test(message) || `${reason}: ${message}`;
    });

  await createSharedClaim(t, namespace, "backups");
  await apply(manifest(main, { members: 2, archive: { storageProvider, intervalSeconds: 1 } }));
  await waitUntilRight(main, 2, STEP_MS);
  await plugin("connect main", SETUP);
  const writer = await startWriter(t, main, { hosts: ["main-primary"], clients: 2 });
  const beforeBackup = await writer.report();
  await apply(snapshotBackup(main, "first"));
  const stored = await waitUntilEnded(main, ["mysqlbackups", "first"], STEP_MS);
  t.match(stored, { reason: "Stored", message: /has only volume snapshots/ });
  const first = (await getBackup(main, "first")).status?.volumeSnapshot?.name ?? "";
  t.equal((await list(namespace, "volumesnapshots"))[0]?.metadata.ownerReferences, undefined);
  const beforeCopy = await writer.stop();

  await t.test("all members of a new Cluster start from copies", LIMIT, async (t) => {
    const copy = { namespace, name: "copy" };
    await apply(manifest(copy, { members: 3, initFrom: { backup: { name: "first" } } }));
    await waitUntilRight(copy, 3, STEP_MS);
    await everyRowIsEverywhere(t, copy, beforeBackup);
    t.match(await sourcesOfClaims(copy), [first, /^copy-seed-/, /^copy-seed-/]);
    t.strictSame(await onMembers(copy, 3, CLONES), ["0", "0", "0"], "no member was cloned");
    const servers = [
      ...await onMembers(main, 2, "SELECT @@server_uuid"),
      ...await onMembers(copy, 3, "SELECT @@server_uuid"),
    ];
    t.equal(new Set(servers).size, 5, safety("every server has its own UUID"));
    await t.rejects(sql(copy, "copy-1", "DO 1", await rootPassword(main)), /Access denied/);
    const primary = await primaryOf(copy);
    t.strictSame(await sql(copy, primary, EVENTS), ["rests\tDISABLED", "runs\tENABLED"]);
    t.strictSame(await sql(copy, primary, "SELECT @@event_scheduler"), ["OFF"]);
    t.match(await plugin("verify copy"), /Equal/);
    await t.resolves(waitForSnapshots(namespace, [first]), "the seed is deleted");
    await remove(copy);
  });

  await t.test("an in-place Restore is refused", LIMIT, async (t) => {
    const before = await uids(main);
    await apply(restore(main, "in-place", { backup: { name: "first" } }));
    t.match(await waitUntilEnded(main, ["mysqlrestores", "in-place"], STEP_MS), {
      reason: "Refused",
      message: /initFrom\.backup/,
    });
    t.strictSame(await uids(main), before, safety("no member has stopped"));
  });

  await t.test("undo needs no upload", LIMIT, async (t) => {
    const gtid = await makeMistake(main, "DELETE FROM shop.notes WHERE id < 3");
    t.match(await plugin(`undo main ${gtid} --apply --yes`), first);
    t.strictSame(await onMembers(main, 2, NOTES), ["1,2,3", "1,2,3"], safety("the rows are back"));
  });

  await t.test(
    "initFrom.cluster replays, and members clone if the seed is late",
    LIMIT,
    async (t) => {
      const late = { namespace, name: "late" };
      await setSnapshotClass("local", { cutDelaySeconds: Infinity });
      t.teardown(() => setSnapshotClass("local", {}));
      const initFrom = { cluster: { name: "main" }, until: { latest: true } };
      await apply(manifest(late, { members: 2, initFrom }));
      await waitUntilRight(late, 2, STEP_MS);
      await everyRowIsEverywhere(t, late, beforeCopy);
      t.strictSame(await sourcesOfClaims(late), [first, undefined]);
      await t.resolves(waitForSnapshots(namespace, [first]), "the seed is deleted");
      await remove(late);
    },
  );

  await t.test("a claim of another origin is left alone", LIMIT, async (t) => {
    const other = { namespace, name: "other" };
    const name = "data-other-0";
    await apply({
      ...{ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name, namespace } },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    });
    await apply(manifest(other, { members: 1, initFrom: { backup: { name: "first" } } }));
    await t.resolves(waitForRefusal(other, /was not created from VolumeSnapshot/));
    const jobs = (await list(namespace, "jobs")).map(({ metadata }) => metadata.name);
    t.notOk(jobs.includes("other-restore"), safety("no Job mounts it"));
    await remove(other);
  });

  await t.test(
    "errors of the storage pass, and a deleted Backup leaves nothing",
    LIMIT,
    async (t) => {
      const slow = { volumeSnapshotClassName: "slow", verify: "Start" };
      await setSnapshotClass("slow", { readyDelaySeconds: Infinity, error: "the array is busy" });
      await apply(snapshotBackup(main, "cancelled", slow), snapshotBackup(main, "second", slow));
      await waitForReason("cancelled", "Retrying");
      await waitForReason("second", "Retrying");
      await kubectl(["-n", namespace, "delete", "mysqlbackup", "cancelled"]);
      await setSnapshotClass("slow", {});
      t.match(await waitUntilEnded(main, ["mysqlbackups", "second"], STEP_MS), {
        reason: "Stored",
        message: /pages are unchecked/,
      });
      const second = (await getBackup(main, "second")).status?.volumeSnapshot?.name ?? "";
      await t.resolves(waitForSnapshots(namespace, [first, second]));
      await kubectl(["-n", namespace, "delete", "volumesnapshot", second]);
      await t.resolves(waitForReason("second", "Damaged"), "a deleted snapshot shows");
      const lost = { namespace, name: "lost" };
      await apply(manifest(lost, { members: 1, initFrom: { backup: { name: "second" } } }));
      await t.resolves(waitForRefusal(lost, /is deleted or no longer ready/));
      t.strictSame(await sourcesOfClaims(lost), [], "no claim is created");
      await remove(lost);
    },
  );

  await t.test("relaxed durability is refused", LIMIT, async (t) => {
    await patchSpec(main, { mysqld: { sync_binlog: "0" } });
    await waitFor("the setting", STEP_MS, async () => {
      const values = await onMembers(main, 2, "SELECT @@sync_binlog");
      return String(values) === "0,0" || String(values);
    });
    await apply(snapshotBackup(main, "relaxed"));
    t.match(await waitUntilEnded(main, ["mysqlbackups", "relaxed"], STEP_MS), {
      reason: "JobFailed",
      message: /because of sync_binlog/,
    });
    await t.resolves(waitForSnapshots(namespace, [first]));
  });
});
