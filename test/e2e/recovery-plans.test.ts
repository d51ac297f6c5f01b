// Faults that do not heal automatically, because recovery could lose rows: a member with errant
// transactions, and a permanent loss of quorum. Both publish a plan and wait for its approval.

import t, { type Test } from "tap";
import type { Cluster } from "../../src/api/cluster/cluster.ts";
import { POWERED_OFF_ANNOTATION } from "../../src/api/labels.ts";
import { safety } from "../safety.ts";
import {
  condition,
  type Database,
  getCluster,
  getPods,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { approve, approveSomethingElse, changesNothing, errantFile, planFor } from "./approval.ts";
import { getClusterStatus } from "./backups.ts";
import { writeByHand } from "./out-of-band.ts";
import { loseVolume, nodeOf, powerOff, powerOn } from "./faults.ts";
import { kubectl, kubectlJson } from "./kubectl.ts";
import { operatorPods } from "./operator.ts";
import { runPlugin } from "./run-plugin.ts";
import { standingCluster } from "./shared-cluster.ts";
import { waitFor } from "./wait.ts";

const ROWS = [
  "CREATE DATABASE app",
  "CREATE TABLE app.written (id BIGINT PRIMARY KEY)",
  "INSERT INTO app.written VALUES (1), (2), (3)",
];
const ALL_IDS = "SELECT id FROM app.written ORDER BY id";

t.test("a recovery that could lose rows waits for approval", async (t) => {
  const database = await standingCluster(t);
  const primary = await primaryOf(database);
  for (const statement of ROWS) await sql(database, primary, statement);

  // Guarantee: errant-transactions
  await t.test("a member with errant transactions is fenced, saved and recloned", (t) =>
    diverged(t, database));
  // Guarantee: missing-member
  await t.test("with two deleted Nodes, the group reboots from the survivor", (t) =>
    majorityLost(t, database, deleteNodes));
  // This comes last, because the member with the new volume may share a node afterwards.
  await t.test("with a tainted node and a lost volume, the group reboots from the survivor", (t) =>
    majorityLost(t, database, taintAndLoseVolume));
});

type Place = { readonly pod: string; readonly node: string };
/** Proves that the two lost members have stopped. */
type Proof = (t: Test, database: Database, lost: readonly [Place, Place]) => Promise<void>;

async function diverged(t: Test, database: Database): Promise<void> {
  const [pod = ""] = await secondariesOf(database);
  const errant = await writeByHand(database, pod, "INSERT INTO app.written (id) VALUES (-1)");
  const offered = await planFor(database, { reason: "Diverged" });
  t.match(offered.plans, [{
    action: "Reclone",
    members: [{ name: pod, fate: "Reclone", beyond: errant }],
  }]);
  t.ok(offered.message.includes(errant), `the condition names ${errant}`);
  await isFenced(database, pod);
  await changesNothing(t, database, pod);

  const plugin = (...args: string[]) => runPlugin(database.namespace, args);
  t.match((await plugin("status", database.name)).stdout, offered.hash);
  const input = "SELECT id FROM app.written WHERE id = -1";
  t.match(
    await runPlugin(database.namespace, ["connect", database.name, "--member", pod], { input }),
    { status: 0, stdout: /^-1$/m },
  );
  t.match(await plugin("export", database.name, "-", "--member", pod), {
    status: 0,
    stdout: /\(-1[,)]/,
  });
  const approval = await plugin("plan", "approve", database.name, offered.hash, "-y");
  t.match(approval, { status: 0, stdout: /^approved/ });
  await waitUntilRight(database, 3);
  t.strictSame(await sql(database, pod, "SELECT id FROM app.written WHERE id = -1"), []);
  const file = await errantFile(database, pod);
  t.ok(file.includes(errant), "the file on the volume names the transaction");
  t.ok(file.includes("@1=-1"), safety("the saved file shows the errant row"));
}

/** Clients are out at once; for administrators it stays writable for seconds: MySQL Shell might be bringing it back. */
async function isFenced(database: Database, pod: string): Promise<void> {
  await waitFor(`${pod} is fenced and read-only`, 10_000, async () => {
    const [fenced] = await sql(database, pod, "SELECT @@offline_mode, @@super_read_only");
    return fenced === "1\t1" || `offline_mode and super_read_only are ${fenced}`;
  });
}

async function majorityLost(t: Test, database: Database, prove: Proof): Promise<void> {
  const { survivor, lost } = await survivorAndLost(database);
  const [first, second] = lost;
  if (!first || !second || first.node === second.node) {
    throw new Error("the members do not run on three nodes");
  }
  await powerOff(...lost.map(({ node }) => node));
  let off = true;
  const on = async () => {
    if (!off) return;
    if (await kubectl(["get", "node", first.node, "--ignore-not-found"]) !== "") {
      await kubectl(["patch", "node", first.node, "--patch", '{"spec":{"taints":[]}}']);
    }
    // A kubelet whose Node was deleted registers it again.
    await powerOn(...lost.map(({ node }) => node));
    off = false;
  };
  t.teardown(on);
  const stuck = await planFor(database, {
    reason: "CompleteOutage",
    message: /once this member reaches main-/,
  });
  t.match(stuck.plans, [{ action: "RestartGroup", seed: survivor }], "it shows what is known");
  const before = await sql(database, survivor, ALL_IDS);
  await approveSomethingElse(database, stuck.hash);
  await changesNothing(t, database, survivor);

  t.match(
    await runPlugin(database.namespace, ["plan", "approve", database.name, stuck.hash]),
    { status: 1, stderr: /waits for proof/ },
  );

  await prove(t, database, [first, second]);
  const offered = await planFor(database, { reason: "CompleteOutage" });
  const fates = {
    [survivor]: "Seed",
    ...Object.fromEntries(lost.map(({ pod }) => [pod, "Absent"])),
  };
  t.strictSame(
    Object.fromEntries(offered.plans[0]?.members.map(({ name, fate }) => [name, fate]) ?? []),
    fates,
  );
  await changesNothing(t, database, survivor);
  await approveSomethingElse(database, "0123456789abcdef");
  await changesNothing(t, database, survivor);

  const start = Date.now();
  await approve(offered);
  await waitFor("the survivor takes writes", 120_000, async () => {
    return condition(await getCluster(database), "Available")?.status === "True" || "not yet";
  });
  t.pass(`approved: available again after ${seconds(Date.now() - start)} s`);
  await on();
  await waitUntilRight(database, 3, 180_000);
  for (const { metadata: { name } } of await getPods(database)) {
    t.strictSame(
      await sql(database, name, ALL_IDS),
      before,
      safety(`${name} has every row of the survivor`),
    );
  }
  await waitFor("no node is stated to be powered off", 30_000, async () => {
    const { metadata } = await kubectlJson<Cluster>([
      "-n",
      database.namespace,
      "get",
      "mysqlcluster",
      database.name,
    ]);
    return metadata.annotations?.[POWERED_OFF_ANNOTATION] ?? true;
  });
}

async function taint(database: Database, { node, pod }: Place): Promise<void> {
  await kubectl(["taint", "node", node, "node.kubernetes.io/out-of-service=off:NoExecute"]);
  await waitUntilUnscheduled(database, pod);
}

function waitUntilUnscheduled(database: Database, pod: string): Promise<void> {
  // Kubernetes collects the Pods of a deleted Node after about a minute.
  return waitFor(`Kubernetes has replaced ${pod}`, 150_000, async () => {
    return await nodeOf(database, pod).catch(String) === "" || "not yet";
  });
}

async function taintAndLoseVolume(
  _: Test,
  database: Database,
  [tainted, replaced]: readonly [Place, Place],
): Promise<void> {
  await taint(database, tainted);
  await loseVolume(database, replaced.pod);
}

/** One Node is deleted after it was tainted, and the other without a taint. */
async function deleteNodes(
  t: Test,
  database: Database,
  [tainted, plain]: readonly [Place, Place],
): Promise<void> {
  const instanceOf = async ({ pod }: Place) =>
    (await getClusterStatus(database)).instances?.find(({ name }) => name === pod);
  await taint(database, tainted);
  await waitFor(`the proof for ${tainted.pod}`, 30_000, async () => {
    return (await instanceOf(tainted))?.stopped !== undefined || "none";
  });
  await kubectl(["delete", "node", tainted.node, plain.node]);
  await waitUntilUnscheduled(database, plain.pod);
  const statement = new RegExp(`kubectl (annotate [^;]*?powered-off=${plain.node})`);
  const { message } = await planFor(database, { reason: "CompleteOutage", message: statement });
  t.equal(
    (await instanceOf(plain))?.stopped,
    undefined,
    safety("a deleted Node alone is no proof"),
  );
  t.match((await instanceOf(tainted))?.stopped, /has the taint/, "the taint outlives its Node");
  await kubectl(statement.exec(message)?.[1]?.split(" ") ?? []);
}

/** The survivor is where the operator runs: Kubernetes would move that only after five minutes. */
async function survivorAndLost(database: Database) {
  const home = (await operatorPods())[0]?.spec.nodeName;
  const places = await Promise.all(
    (await getPods(database)).map(async ({ metadata: { name } }) => ({
      pod: name,
      node: await nodeOf(database, name),
    })),
  );
  const survivor = places.find(({ node }) => node === home)?.pod ?? "";
  const lost = places.filter(({ pod }) => pod !== survivor);
  return { survivor, lost };
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
