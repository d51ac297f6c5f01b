// "I dropped a table" in deploy/docs/restore.md, and a Restore by time alone. The namespace has a quota
// on limits and a LimitRange, and the server closes idle connections after a second. The storage
// is Azurite behind a slow link.

import t from "tap";
import { IPV4 } from "../../../fixtures/kubernetes/plan.ts";
import { ACCOUNT_KEY, startAzurite } from "../../../fixtures/objectstore/azurite.ts";
import { manifest, waitUntilRight } from "../database.ts";
import { apply, patchSpec } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { CONTROL_PLANE_NETWORK } from "../outside-writer.ts";
import { lives } from "../versions.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";
import {
  backup,
  getBackup,
  getRestore,
  often,
  restore,
  secret,
  secretsOf,
  waitUntilComplete,
  waitUntilEnded,
} from "../backups.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 400_000;
t.setTimeout(LIMIT.timeout);

const { azure, destroy } = await startAzurite({
  port: 10_000,
  delayMs: 300,
  address: IPV4.api,
  within: ["nsenter", CONTROL_PLANE_NETWORK],
});
t.teardown(destroy);
const namespace = await restrictedNamespace(t, "manual-undo");
const main = { namespace, name: "main" };
const type = await openTerminal(t, namespace);
const query = async (text: string) =>
  (await type(`kubectl mysql connect main <<<'${text}'`)).trim().split("\n").at(-1);
const limit = (kind: string, spec: object) => ({
  apiVersion: "v1",
  kind,
  metadata: { name: "limits", namespace },
  spec,
});
const quota = (memory: string) => limit("ResourceQuota", { hard: { "limits.memory": memory } });
const storageProvider = { azure: { ...azure, credentialsSecret: { name: "azure" } } };

await t.test(
  "a Backup reports an exhausted quota, and runs within a larger one",
  LIMIT,
  async (t) => {
    await apply(
      ...secretsOf(namespace),
      secret(namespace, "azure", { accountKey: ACCOUNT_KEY }),
      quota("2Gi"),
      limit("LimitRange", {
        limits: [{ type: "Container", default: { memory: "512Mi" }, max: { memory: "1Gi" } }],
      }),
      manifest(main, {
        members: 1,
        archive: {
          storageProvider,
          intervalSeconds: 1,
          encryptionKeySecret: { name: "encryption" },
        },
        mysqld: { wait_timeout: 1 },
        resources: { server: { limits: { memory: "1Gi" } } },
      }),
    );
    await waitUntilRight(main, 1, STEP_MS);
    await apply(backup(main, "first", { storageProvider }));
    await waitFor("the obstacle", STEP_MS, async () => {
      const status = JSON.stringify((await getBackup(main, "first")).status);
      return /cannot be created.*exceeded quota/.test(status) || status;
    });
    await apply(quota("8Gi"));
    await type("kubectl wait mysqlbackup/first --for=jsonpath='{.status.progress}' --timeout=5m");
    await t.resolves(waitUntilComplete(main, ["mysqlbackups", "first"], STEP_MS));
  },
);

let before = "";
let gtid = "";

await t.test(
  "a dropped table and deleted rows come back, and later writes stay",
  LIMIT,
  async (t) => {
    await query(
      "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id INT PRIMARY KEY); CREATE TABLE later LIKE orders; INSERT orders VALUES (1), (2)",
    );
    before = new Date().toISOString();
    for (
      const [verb, mistake, expected] of [
        ["DROP", "DROP TABLE orders", "1,2"],
        ["DELETE", "DELETE FROM orders; INSERT orders VALUES (3)", "1,2,3"],
      ]
    ) {
      await query(`USE shop; ${mistake}; INSERT later SELECT COUNT(*) FROM later`);
      await waitFor("the archived mistake", STEP_MS, async () => {
        const list = await type(scriptOf("deploy/docs/restore.md#i-dropped-a-table"));
        gtid = RegExp(`(\\S+) +shop.orders +${verb}`).exec(list)?.[1] ?? "";
        return gtid !== "" || list;
      });
      await type(scriptOf("deploy/docs/restore.md#get-it-back").replace("GTIDS", `${gtid} --yes`));
      t.equal(await query("SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.orders"), expected);
    }
    t.equal(await query("SELECT COUNT(*) FROM shop.later"), "2");
  },
);

await t.test("a copy has the rows from before the mistake", LIMIT, async (t) => {
  const script = scriptOf("deploy/docs/restore.md#restore-a-copy").replace("GTIDS", gtid);
  t.match(await type(script), /Restored to .*^2$/ms);
});

await t.test("a restore test passes", LIMIT, async (t) => {
  await apply(often(main, { storageProvider, schedule: "@daily" }));
  await t.resolves(
    type("kubectl wait mysqlbackupschedule/often --for=condition=Verified --timeout=8m"),
  );
  await type("kubectl delete mysqlbackupschedule/often");
});

await t.test("the members start again if the restore's Pod is refused", LIMIT, async (t) => {
  await patchSpec(main, { jobResources: { server: { limits: { memory: "9Gi" } } } });
  await apply(restore(main, "large", { backup: { name: "first" } }));
  t.match(await waitUntilEnded(main, ["mysqlrestores", "large"], STEP_MS), {
    reason: "JobFailed",
    message: /Pod cannot be created/,
  });
  await patchSpec(main, { jobResources: null });
  await waitUntilRight(main, 1, STEP_MS);
  t.equal(await query("SELECT COUNT(*) FROM shop.later"), "2");
});

await t.test("a Restore chooses its backup before any member stops", LIMIT, async (t) => {
  const containers = await lives(main);
  await apply(restore(main, "future", { until: { time: "2050-01-01T00:00:00Z" } }));
  t.match(await waitUntilEnded(main, ["mysqlrestores", "future"], STEP_MS), {
    reason: "Refused",
    message: /archive ends before/,
  });
  t.strictSame(await lives(main), containers);
  const name =
    /main-undo-\w+/.exec(await type(`kubectl mysql undo main ${before} --in-place --yes`))?.[0] ??
      "";
  await waitUntilComplete(main, ["mysqlrestores", name], STEP_MS);
  t.equal(
    (await getRestore(main, name)).status?.location,
    (await getBackup(main, "first")).status?.outcome?.location,
  );
  await waitUntilRight(main, 1, STEP_MS);
  t.equal(
    await query("SELECT GROUP_CONCAT(id) FROM (TABLE shop.orders UNION ALL TABLE shop.later) t"),
    "1,2",
  );
});
