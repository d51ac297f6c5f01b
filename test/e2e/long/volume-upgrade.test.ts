// Clusters that 0.6.0 created without volumes survive the operator's upgrade, and move onto volumes
// under a writer. The command is killed after each of its writes.

import t, { type Test } from "tap";
import { safety } from "../../safety.ts";
import { getClusterStatus } from "../backups.ts";
import { type Database, getPods, manifest, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { hasTakenOver, haveAgentsOf, lives, TODAY, withVersion } from "../versions.ts";
import { moveWithKills, volumes } from "../volume-move.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const STEP_MS = 600_000;
const LIMIT = { timeout: 3_000_000 };
t.setTimeout(LIMIT.timeout);

const UNLOGGED_ROWS = "SET sql_log_bin = 0; REPLACE INTO loaded.t VALUES (1), (2), (3)";

const inNamespace = ({ namespace }: Database, ...args: string[]) =>
  kubectl(["-n", namespace, ...args]);

async function runScript({ namespace }: Database, pod: string, script: string): Promise<void> {
  const args = ["connect", "main", "--member", pod, "--", "-e", script];
  const { status, stderr } = await runPlugin(namespace, args, { limitMs: STEP_MS });
  if (status !== 0) throw new Error(stderr);
}

const warningsOf = async (database: Database): Promise<string> =>
  JSON.stringify((await getClusterStatus(database)).warnings ?? []);

/** Adds the field, and checks that nothing moves or restarts without the user's consent. */
async function addField(t: Test, database: Database, members: number): Promise<void> {
  const move = () => runPlugin(database.namespace, ["move-volumes", "main"], { limitMs: STEP_MS });
  const before = await lives(database, "mysql");
  t.match(await warningsOf(database), /EphemeralStorage/);
  t.match(await move(), { status: 1, stderr: /add\s+spec.volumeClaimTemplate/ });
  await patchSpec(database, volumes("1Gi"));
  t.match(await move(), { status: 1, stdout: /delete the Pod main-0/i, stderr: /add --yes/ });
  const budget = "-o=jsonpath={.items[0].status.disruptionsAllowed}";
  t.equal(await inNamespace(database, "get", "pdb", budget), members === 1 ? "0" : "1");
  t.equal(await inNamespace(database, "get", "pvc", "-o=name"), "");
  t.strictSame(await lives(database, "mysql"), before, safety("no member has restarted"));
}

async function keepsRowsWithoutPods(t: Test, database: Database, members: number): Promise<void> {
  await waitUntilRight(database, members, STEP_MS);
  t.notMatch(await warningsOf(database), /EphemeralStorage|VolumeMovePending/);
  const pods = (await getPods(database)).map(({ metadata }) => metadata.name);
  await kubectl(["-n", database.namespace, "delete", "pod", ...pods], { limitMs: STEP_MS });
  await waitUntilRight(database, members, STEP_MS);
  for (const pod of pods) {
    const rows = await sql(database, pod, "SELECT id FROM loaded.t ORDER BY id");
    t.strictSame(rows, ["1", "2", "3"], safety(`${pod} has the unlogged rows`));
  }
}

t.test("Clusters of 0.6.0 without volumes", LIMIT, async (t) => {
  const one = { namespace: await restrictedNamespace(t, "volume-upgrade-1"), name: "main" };
  const three = { namespace: await restrictedNamespace(t, "volume-upgrade-3"), name: "main" };
  const both = [[one, 1], [three, 3]] as const;
  const before = await withVersion("0.6.0", async () => {
    for (const [database, members] of both) {
      await apply(manifest(database, { members, volumeClaimTemplate: undefined }));
    }
    for (const [database, members] of both) {
      await waitUntilRight(database, members, STEP_MS);
      const primary = (await getClusterStatus(database)).primary ?? "";
      const table = "CREATE DATABASE loaded; CREATE TABLE loaded.t (id INT PRIMARY KEY)";
      await runScript(database, primary, `${table}; ${UNLOGGED_ROWS}`);
    }
    return [await lives(one, "mysql"), await lives(three, "mysql")];
  });
  await hasTakenOver(TODAY, one); // a single member keeps its agent
  await haveAgentsOf(TODAY, three);
  for (const [database, members] of both) await waitUntilRight(database, members, STEP_MS);
  const after = [await lives(one, "mysql"), await lives(three, "mysql")];
  t.strictSame(after, before, safety("the upgrade restarts no mysqld"));

  t.test("one member", LIMIT, async (t) => {
    const writer = await startWriter(t, one, { hosts: ["main-primary"], clients: 1 });
    await addField(t, one, 1);
    await moveWithKills(t, one, async () => {});
    const written = await writer.stop();
    await keepsRowsWithoutPods(t, one, 1);
    await everyRowIsEverywhere(t, one, written);
  });

  t.test("three members", LIMIT, async (t) => {
    const writer = await startWriter(t, three, { hosts: ["main-primary"], clients: 1 });
    const plugin = (...args: string[]) => runPlugin(three.namespace, args, { limitMs: STEP_MS });
    await addField(t, three, 3);
    const refused = await plugin("move-volumes", "main", "--yes");
    t.match(refused, { status: 1, stderr: /loaded[^]*equal data/ }, safety("one member has more"));
    for (const { metadata: { name } } of await getPods(three)) {
      const isReadOnly = (await sql(three, name, "SELECT @@super_read_only"))[0] === "1";
      const unlocked =
        `SET GLOBAL super_read_only = 0; ${UNLOGGED_ROWS}; SET GLOBAL super_read_only = 1`;
      await runScript(three, name, isReadOnly ? unlocked : UNLOGGED_ROWS);
    }
    t.match(await plugin("verify", "main"), { status: 0 });
    await moveWithKills(t, three, async (write) => {
      if (!write.includes("/statefulsets/")) return;
      // The StatefulSet controller does not replace this Pod while main-0 has no volume.
      await waitFor("the new StatefulSet", STEP_MS, async () => {
        const path = "-o=jsonpath={.items[*].spec.volumeClaimTemplates[*].metadata.name}";
        return await inNamespace(three, "get", "statefulsets", path) === "data" || "no template";
      });
      await inNamespace(three, "delete", "pod", "main-1", "--wait=false");
    });
    const written = await writer.stop();
    await keepsRowsWithoutPods(t, three, 3);
    await everyRowIsEverywhere(t, three, written);
  });
});
