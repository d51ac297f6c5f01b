// Outside its maintenance window, a Cluster of 0.6.0 gets a new operator and a new spec.version.
// With MYSQL_VERSION=8.4.2, that is an upgrade to 9.7. Otherwise it is another tag of the same image.

import t from "tap";
import { DEFAULT_MYSQL_VERSION } from "../../../src/api/cluster/version.ts";
import { safety } from "../../safety.ts";
import {
  condition,
  getCluster,
  getPods,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "../database.ts";
import { anotherVersion, windowIn } from "../day-two.ts";
import { killServer } from "../faults.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { mysqlVersion } from "../testbed.ts";
import { hasTakenOver, haveAgentsOf, install, lives, releasedVersion, TODAY } from "../versions.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const STEP_MS = 600_000;
const LIMIT = { timeout: 1_800_000 };
t.setTimeout(LIMIT.timeout);

t.test("upgrades wait for the maintenance window", LIMIT, async (t) => {
  t.teardown(() => install(TODAY));
  await install(await releasedVersion("0.6.0"));
  const database = { namespace: await restrictedNamespace(t, "window-upgrade"), name: "main" };
  const untilApplied = (expected: RegExp) =>
    waitFor(`Applied is ${expected}`, STEP_MS, async () => {
      const cluster = await getCluster(database);
      const { message, reason } = condition(cluster, "Applied") ?? {};
      const text = `${condition(cluster, "Reconciling")?.status} ${reason} ${message}`;
      const isCurrent = cluster.status?.observedGeneration === cluster.metadata.generation;
      return isCurrent && expected.test(text) || text;
    });
  const servers = async () =>
    await Promise.all((await getPods(database)).map(async ({ metadata }) => {
      const tag = metadata.annotations?.["mysql.oracle.com/server-image"]?.split(":").at(-1);
      return `${tag} ${await sql(database, metadata.name, "SELECT VERSION()")}`;
    }));
  await apply(manifest(database));
  await waitUntilRight(database, 3, STEP_MS);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  const [containers, old, { failed }] = [
    await lives(database),
    await servers(),
    await writer.report(),
  ];

  await patchSpec(database, { maintenanceWindow: windowIn(6) });
  await install(TODAY);
  await hasTakenOver(TODAY, database);
  await untilApplied(/^False MaintenancePending .*agents/);
  const isOlder = mysqlVersion()?.startsWith("8.");
  const version = isOlder ? DEFAULT_MYSQL_VERSION : await anotherVersion(database);
  await patchSpec(database, { version });
  await untilApplied(/^False MaintenancePending .*the change to MySQL/);
  t.strictSame(await lives(database), containers, "no container was restarted");
  t.equal((await writer.report()).failed, failed, "the writer saw no error");

  const crashed = await primaryOf(database);
  await killServer(database, crashed);
  await waitFor(
    "a failover",
    STEP_MS,
    async () => await primaryOf(database) !== crashed || crashed,
  );
  await waitUntilRight(database, 3, STEP_MS);
  const secondaries = await secondariesOf(database);
  const node =
    (await getPods(database)).find(({ metadata }) => metadata.name === secondaries[0])?.spec
      .nodeName ?? "";
  try {
    const selector = `--pod-selector=statefulset.kubernetes.io/pod-name=${secondaries[0]}`;
    await kubectl(["drain", node, selector, "--delete-emptydir-data"], { limitMs: STEP_MS });
  } finally {
    await kubectl(["uncordon", node]);
  }
  await waitUntilRight(database, 3, STEP_MS);
  t.strictSame(await servers(), old, safety("neither a crash nor a drain upgrades MySQL"));

  await patchSpec(database, { maintenanceWindow: windowIn(-1) });
  await untilApplied(/^False AsExpected/);
  await haveAgentsOf(TODAY, database);
  await waitUntilRight(database, 3, STEP_MS);
  const upgraded = new RegExp(`^${version} ${version.replace(/-.*/, "")}`);
  t.match(await servers(), Array(3).fill(upgraded), `from ${old[0]} to ${version}`);
  await everyRowIsEverywhere(t, database, await writer.stop());
});
