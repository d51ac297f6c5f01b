// The runbooks of deploy/docs/troubleshooting.md that repair differing data, differing schemas and
// damaged metadata. manual-tasks.test.ts follows the page's other commands.

import t from "tap";
import { condition, getCluster, manifest, sql, waitUntilRight } from "../database.ts";
import { apply } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { writeUnlogged } from "../out-of-band.ts";
import { runPlugin } from "../run-plugin.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 400_000;
t.setTimeout(LIMIT.timeout);

const main = { namespace: await restrictedNamespace(t, "manual-repairs"), name: "main" };
const type = await openTerminal(t, main.namespace);
const run = (statement: string) => type(`kubectl mysql connect main <<<'${statement}'`);

function waitForReason(conditionType: "Ready" | "Degraded", expected: string): Promise<void> {
  return waitFor(expected, STEP_MS, async () => {
    const { reason = "none" } = condition(await getCluster(main), conditionType) ?? {};
    return reason === expected || reason;
  });
}

await apply(manifest(main));
await waitUntilRight(main, 3, STEP_MS);
await run(
  "CREATE DATABASE shop; CREATE TABLE shop.stock (id INT PRIMARY KEY, n INT); " +
    "INSERT shop.stock VALUES (1, 1)",
);

await t.test("a member whose row differs is saved and cloned", LIMIT, async (t) => {
  await waitFor("the row on main-2", STEP_MS, async () => {
    return (await sql(main, "main-2", "SELECT n FROM shop.stock")).length === 1 || "no row";
  });
  await writeUnlogged(main, "main-2", "UPDATE shop.stock SET n = 4711");
  t.match(await runPlugin(main.namespace, ["verify", "main"], { limitMs: STEP_MS }), { status: 1 });
  await waitForReason("Degraded", "DataDiffers");
  let hash = "";
  await waitFor("a plan", STEP_MS, async () => {
    hash = (await getCluster(main)).status?.plans?.[0]?.hash ?? "";
    return hash !== "" || "none";
  });
  const script = scriptOf("deploy/docs/troubleshooting.md#repair-a-member").replace("HASH", hash);
  t.match(await type(script), /waits for approval: Reclone.*Exported .*condition met/s);
  t.match(await type("cat main-2.sql"), /\b4711\b/, "the export has the member's own row");
  await waitUntilRight(main, 3, STEP_MS);
  t.strictSame(await sql(main, "main-2", "SELECT n FROM shop.stock"), ["1"]);
});

await t.test("a table that only a secondary has reaches every member", LIMIT, async (t) => {
  await writeUnlogged(main, "main-2", "CREATE TABLE shop.extra (id INT PRIMARY KEY)");
  // DDL on the primary starts a comparison.
  await run("CREATE DATABASE other");
  await waitForReason("Ready", "SchemasDiffer");
  const output = await type(scriptOf("deploy/docs/troubleshooting.md#schemasdiffer"));
  t.match(output, /confirmed on main-0, main-1, main-2/);
  await waitForReason("Ready", "AllMembersOnline");
  t.strictSame(await sql(main, "main-1", "SELECT COUNT(*) FROM shop.extra"), ["0"]);
});

await t.test("dropped metadata is rebuilt by its plan", LIMIT, async (t) => {
  await run("DROP DATABASE mysql_innodb_cluster_metadata");
  await waitForReason("Ready", "MetadataDamaged");
  t.match(await type(scriptOf("deploy/docs/troubleshooting.md#metadatadamaged")), /approved/);
  await waitUntilRight(main, 3, STEP_MS);
  t.match(await run("SELECT COUNT(*) FROM mysql_innodb_cluster_metadata.instances"), /^3$/m);
});
