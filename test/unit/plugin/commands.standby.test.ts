// What `kubectl mysql` shows and refuses for a Cluster with spec.replica.

import t from "tap";
import { PLUGIN_COMMANDS } from "../../../src/plugin/commands.ts";
import type { Kubectl } from "../../../src/plugin/kubectl.ts";

const replica = { role: "Standby", source: "old:3306", state: "Following", message: "m" };

async function run(command: string, cluster: object): Promise<string | undefined> {
  const get = (kind: string): object =>
    kind.startsWith("mysqlclusters") ? { metadata: { name: "main" }, ...cluster } : { items: [] };
  const result = await PLUGIN_COMMANDS[command]?.run({ get } as unknown as Kubectl, [
    "main",
    "dump.sql",
  ], {});
  return result?.text;
}

t.test("status shows the role, source, lag and cut-over", async (t) => {
  const rows: [object, RegExp][] = [
    [
      { lagSeconds: 0 },
      /Role: +Standby\nSource: +old:3306\nState: +Following: m\nLag: +0 s \(delaySeconds: 60\)\n\nInformation.*\n +NoBackups .*\n$/,
    ],
    [{ state: "Unknown" }, /Standby \(last reported\).*Lag: +unknown/s],
    [
      { cutover: "the source is writable" },
      /Cut-over: +the source is writable\n\nInformation.*\n +NoBackups .*\n$/,
    ],
    [{ role: "Active", state: "Active" }, /State: +Active: m\n\nInformation.*\n +NoBackups .*\n$/],
  ];
  const spec = { replica: { delaySeconds: 60 } };
  for (const [changes, expected] of rows) {
    t.match(
      await run("status", { spec, status: { replica: { ...replica, ...changes } } }),
      expected,
    );
  }
});

t.test("status shows the cost of a Promote plan", async (t) => {
  const promotion = { cost: "later writes", lastTransaction: "u:7", lastTransactionTime: "noon" };
  const plans = [{ hash: "abc", action: "Promote", seed: "", members: [], promotion }];
  t.match(
    await run("status", { status: { plans } }),
    /Promote\n +Cost: +later writes\n.* u:7\n.* noon\n +kubectl mysql plan approve main abc/,
  );
});

t.test("import refuses a standby before it connects", async (t) => {
  await t.rejects(
    run("import", { status: { replica } }),
    /read-only standby.*\nNothing was imported/,
  );
});
