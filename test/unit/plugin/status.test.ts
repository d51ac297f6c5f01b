// Which Clusters `kubectl mysql status` shows, and its output for scripts.

import t from "tap";
import type { PluginCommandResult } from "../../../src/plugin/cli/command.ts";
import { type Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";
import { STATUS_COMMAND } from "../../../src/plugin/status.ts";
import { healthy, statusOf } from "../controllers/cluster/status/builders.ts";
import { group } from "./staged-status.ts";

const main = { ...healthy, status: statusOf(group()) };
const elsewhere = { ...main, metadata: { ...main.metadata, namespace: "other" } };

async function run(clusters: object[], args: string[], flags = {}): Promise<PluginCommandResult> {
  const get = (kind: string): object => {
    if (kind.startsWith("mysqlclusters")) return { items: clusters };
    return { items: kind === "pods" ? group() : [] };
  };
  return await STATUS_COMMAND.run(
    { get, withTimeout: () => ({ run: () => "" }) } as unknown as Kubectl,
    args,
    flags,
  );
}

t.test("status needs no name for the only Cluster", async (t) => {
  const { data, text } = await run([main], []);
  t.match(text, /^db\/main: Writes work\. No action needed\.\n\nMEMBER /);
  t.has(data, {
    ...main,
    assessment: { writes: "Working", level: "information" },
    lagSeconds: { "main-0": 0 },
    events: [],
    notShown: [],
  });
  await t.rejects(run([], []), /no Cluster/i);
});

t.test("status judges each of several Clusters by the Pods of its own namespace", async (t) => {
  const all = { "all-namespaces": true };
  t.match(
    (await run([main, elsewhere], [], all)).text,
    /^db\/main: +Writes work.*\nother\/main: +It is unknown.*\n$/,
  );
  await t.rejects(run([main], ["main"], all), /takes no Cluster name/);
});

t.test("status waits briefly for a silent member, and then reads the Cluster again", async (t) => {
  let current = main;
  const get = (kind: string): object => kind.startsWith("mysqlclusters") ? current : { items: [] };
  const run = (): never => {
    current = { ...healthy, status: statusOf([]) };
    throw new KubectlError("timed out");
  };
  const { data } = await STATUS_COMMAND.run(
    { get, withTimeout: () => ({ run }) } as unknown as Kubectl,
    ["main"],
    {},
  );
  t.has(data, { status: { onlineMembers: 0 }, notShown: ["Lag not shown: timed out"] });
});
