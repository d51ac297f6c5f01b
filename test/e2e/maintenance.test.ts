// A Cluster outside its maintenance window: changes wait, while healing and live changes continue.

import t from "tap";
import { safety } from "../safety.ts";
import {
  condition,
  getCluster,
  manifest,
  primaryOf,
  sql,
  uids,
  waitUntilRight,
} from "./database.ts";
import { windowIn } from "./day-two.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { runPlugin } from "./run-plugin.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

const STEP_MS = 300_000;
const LIMIT = { timeout: 1_500_000 };
t.setTimeout(LIMIT.timeout);
const MEMBERS = ["main-0", "main-1", "main-2"];

const cpu = (amount: string) => ({ server: { requests: { cpu: amount } } });

t.test("work waits for the maintenance window", LIMIT, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "maintenance"), name: "main" };
  const inNamespace = (...args: string[]) => kubectl(["-n", database.namespace, ...args]);
  const readPods = (path: string) =>
    inNamespace("get", "pods", ...MEMBERS, `-o=jsonpath={.items[*]${path}}`);
  const untilApplied = (expected: RegExp) =>
    waitFor(`Applied is ${expected}`, STEP_MS, async () => {
      const cluster = await getCluster(database);
      const [applied, progressing] = ["Applied", "Progressing"].map((type) =>
        condition(cluster, type)
      );
      const text = `${progressing?.reason} ${applied?.reason} ${applied?.message}`;
      const isCurrent = cluster.status?.observedGeneration === cluster.metadata.generation;
      return isCurrent && expected.test(text) || text;
    });

  await apply(
    manifest(database, { members: 3, maintenanceWindow: windowIn(6), resources: cpu("10m") }),
  );
  await waitUntilRight(database, 3, STEP_MS);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
  const [first, { failed }] = [await uids(database), await writer.report()];
  const images = await readPods(".spec.containers[0].image");

  await patchSpec(database, { podMetadata: { labels: { change: "one" } } });
  await untilApplied(/^Stable MaintenancePending .* the restart of main-0, main-1, main-2/);
  await patchSpec(database, { mysqld: { max_connections: "222" }, resources: cpu("20m") });
  await waitFor("the live changes", STEP_MS, async () => {
    const limits = await Promise.all(
      MEMBERS.map((pod) => sql(database, pod, "SELECT @@max_connections")),
    );
    const seen = `${limits} ${await readPods(".spec.containers[0].resources.requests.cpu")}`;
    return seen.trim() === "222,222,222 20m 20m 20m" || seen;
  });
  const version = await inNamespace("get", "mysqlcluster", "main", "-o=jsonpath={.spec.version}");
  await patchSpec(database, { version: version.replace(/^(\d+\.\d+).*/s, "$1.99") });
  await untilApplied(/^Stable MaintenancePending .* the change to MySQL \S+99/);
  t.strictSame(await uids(database), first, "no member was restarted");
  t.equal((await writer.report()).failed, failed, "the writer saw no error");
  const { stdout } = await runPlugin(database.namespace, ["status", "main"]);
  t.match(stdout, /Writes work\. No action needed\.[^]*MaintenancePending/);

  await inNamespace("delete", "pod", await primaryOf(database));
  await waitUntilRight(database, 3, STEP_MS);
  t.equal(
    await readPods(".spec.containers[0].image"),
    images,
    safety("the new Pod is not upgraded"),
  );

  await patchSpec(database, { version: version.trim() });
  await untilApplied(/^Stable MaintenancePending Waiting [^,]*: the restart of main-\d, main-\d /);
  t.match(await runPlugin(database.namespace, ["maintain", "main", "--yes"]), { status: 0 });
  await untilApplied(/^Stable AsExpected/);
  t.equal((await readPods(".metadata.labels.change")).trim(), "one one one");
  await waitFor("the request is removed", STEP_MS, async () => {
    const text = await inNamespace("get", "mysqlcluster", "main", "-o=json");
    return !/start-maintenance"|"begunFor":/.test(text) || "it is still there";
  });

  await patchSpec(database, { podMetadata: { labels: { change: "two" } } });
  await untilApplied(/^Stable MaintenancePending/);
  await patchSpec(database, { maintenanceWindow: windowIn(-1) });
  await untilApplied(/^Stable AsExpected/);
  t.equal((await readPods(".metadata.labels.change")).trim(), "two two two", "in the window");
  await everyRowIsEverywhere(t, database, await writer.stop());
});
