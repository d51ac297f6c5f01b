// A new Cluster has InnoDB's foreign keys. A Cluster of release 0.4.0 keeps MySQL's default, and
// warns until the user changes it. That second test needs OLDER_FOREIGN_KEYS=1.

import process from "node:process";
import t, { type Test } from "tap";
import { DEFAULT_MYSQL_VERSION } from "../../src/api/cluster/version.ts";
import { hasSqlLayerForeignKeys } from "../../src/mysql/config/foreign-keys.ts";
import { PARENT_WRITES, RIGHT_CHILDREN, SELECT_CHILDREN } from "../foreign-keys.ts";
import { safety } from "../safety.ts";
import { backup, getClusterStatus, restore, waitUntilComplete } from "./backups.ts";
import {
  type Database,
  getPods,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { deletePod } from "./faults.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { restartOnVolumes } from "./older-release.ts";
import { runPlugin } from "./run-plugin.ts";
import { makePrimary } from "./shared-cluster.ts";
import { createSharedClaim } from "./shared-volume.ts";
import { untilSingleWorkers } from "./single-workers.ts";
import { mysqlVersion } from "./testbed.ts";
import { haveAgentsOf, TODAY, withVersion } from "./versions.ts";
import { waitFor } from "./wait.ts";

const TIMEOUT_MS = 300_000;
const PODS = ["main-0", "main-1", "main-2"];
const SETTING = "SELECT @@innodb_native_foreign_keys";
const skip = !hasSqlLayerForeignKeys(mysqlVersion() ?? DEFAULT_MYSQL_VERSION) &&
  "InnoDB always enforces foreign keys";

t.test("a new Cluster runs REPLACE and IGNORE like MySQL 8.4", { skip }, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "keys-new"), name: "main" };
  await create(database);
  for (const statement of PARENT_WRITES) await sql(database, await primaryOf(database), statement);
  await untilSingleWorkers(database);
  await makePrimary(database, (await secondariesOf(database))[0] ?? "");
  await t.resolves(
    allAnswer(database, SELECT_CHILDREN, RIGHT_CHILDREN),
    safety("the rows are right"),
  );
  await remove(database);
  await create(database);
  await t.resolves(allAnswer(database, SETTING, "1"), "recreated on its volumes, it has ON");
  await remove(database);
});

const skipOlder = skip || !process.env["OLDER_FOREIGN_KEYS"] && "the suite long runs this";

t.test("a Cluster of 0.4.0 keeps its value", { skip: skipOlder }, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "keys-old"), name: "main" };
  await createSharedClaim(t, database.namespace, "backups");
  await withVersion("0.4.0", async () => {
    await create(database);
    for (const statement of PARENT_WRITES.filter((one) => one.startsWith("CREATE"))) {
      await sql(database, await primaryOf(database), statement);
    }
  });
  const keepsValue = async (event: string): Promise<void> => {
    await waitUntilRight(database, 3, TIMEOUT_MS);
    await untilSingleWorkers(database);
    await t.resolves(allAnswer(database, SETTING, "0"), `OFF after ${event}`);
    await waitForWarning(database, true);
  };
  await restartOnVolumes(database);
  await haveAgentsOf(TODAY, database);
  await keepsValue("the operator's upgrade");
  await deletePod(database, (await secondariesOf(database))[0] ?? "");
  await keepsValue("a Pod's deletion");
  await remove(database);
  await create(database);
  await keepsValue("its recreation");
  const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };
  await apply(backup(database, "first", { storageProvider }));
  await waitUntilComplete(database, ["mysqlbackups", "first"], TIMEOUT_MS);
  await apply(restore(database, "back", { backup: { name: "first" } }));
  await waitUntilComplete(database, ["mysqlrestores", "back"], TIMEOUT_MS);
  await keepsValue("a restore");
  await followRemedy(t, database);
});

async function followRemedy(t: Test, database: Database): Promise<void> {
  const verify = () =>
    runPlugin(database.namespace, ["verify", database.name], { limitMs: TIMEOUT_MS });
  let rounds = 0;
  await writeCascades(database, ++rounds);
  t.match(await verify(), { status: 0 }, "the members are equal before");
  await patchSpec(database, { mysqld: { innodb_native_foreign_keys: "ON" } });
  let isRestarted = false;
  const restart = allAnswer(database, SETTING, "1").finally(() => isRestarted = true);
  const load = async (): Promise<void> => {
    while (!isRestarted) await writeCascades(database, ++rounds);
  };
  await Promise.all([restart, load()]);
  await waitUntilRight(database, 3, TIMEOUT_MS);
  await writeCascades(database, ++rounds);
  const counts = "SELECT COUNT(*), SUM(parent = id + 1000000) FROM family.children";
  await t.resolves(allAnswer(database, counts, `${rounds}\t${rounds}`), safety("no row is lost"));
  t.match(await verify(), { status: 0 }, "the members are equal afterwards");
  await waitForWarning(database, false);
}

/** Leaves one child row. The statements are idempotent, because a switchover can interrupt one. */
async function writeCascades(database: Database, id: number): Promise<void> {
  const statements = [
    `INSERT IGNORE family.parents VALUES (${id}), (-${id})`,
    `INSERT IGNORE family.children VALUES (${id}, ${id}), (-${id}, -${id})`,
    `DELETE FROM family.parents WHERE id = -${id}`,
    `UPDATE family.parents SET id = id + 1000000 WHERE id = ${id}`,
  ];
  for (const statement of statements) {
    await waitFor(statement, TIMEOUT_MS, async () => {
      await sql(database, await primaryOf(database), statement);
      return true;
    });
  }
}

async function create(database: Database): Promise<void> {
  await apply(manifest(database));
  await waitUntilRight(database, 3, TIMEOUT_MS);
}

async function remove(database: Database): Promise<void> {
  await kubectl(["-n", database.namespace, "delete", "mysqlcluster", database.name]);
  await waitFor(
    "no Pods",
    TIMEOUT_MS,
    async () => (await getPods(database)).length === 0 || "some",
  );
}

async function allAnswer(database: Database, query: string, expected: string): Promise<void> {
  await waitFor(`${expected} from ${query}`, TIMEOUT_MS, async () => {
    const answers = await Promise.all(PODS.map((pod) => sql(database, pod, query)));
    return answers.every(([row]) => row === expected) || answers.join("; ");
  });
}

async function waitForWarning(database: Database, isExpected: boolean): Promise<void> {
  await waitFor(isExpected ? "the warning" : "the warning's end", TIMEOUT_MS, async () => {
    const reasons = ((await getClusterStatus(database)).warnings ?? []).map(({ reason }) => reason);
    return reasons.includes("ForeignKeysUnsafe") === isExpected || `warnings: ${reasons}`;
  });
}
