// What an administrator changes by hand is repaired or reported.

import t from "tap";
import { manifest, primaryOf, sql } from "../database.ts";
import { untilApplied } from "../day-two.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { getClusterStatus } from "../backups.ts";
import { waitFor } from "../wait.ts";

const LIMIT_MS = 240_000;
const PODS = ["main-0", "main-1"];

const main = { namespace: await restrictedNamespace(t, "hand-edits"), name: "main" };
const run = (...args: string[]) => kubectl(["-n", main.namespace, ...args]);
const withMemory = (memory: string) => ({ resources: { server: { limits: { memory } } } });

await apply(manifest(main, { members: 2, ...withMemory("4Gi") }));
await untilApplied(main, LIMIT_MS);

for (const object of ["service/main-primary", "service/main-replicas", "pdb/main"]) {
  await t.test(`a key that is added to the selector of ${object} is removed`, async (t) => {
    const output = "-o=jsonpath={.spec.selector}";
    const before = await run("get", object, output);
    const selector = object.startsWith("pdb") ? { matchLabels: { x: "y" } } : { x: "y" };
    const patch = JSON.stringify({ spec: { selector } });
    t.match(await run("patch", object, "--type=merge", "-p", patch, output), '"x":"y"');
    await waitFor("the original selector", 60_000, async () => {
      const now = await run("get", object, output);
      return now === before || now;
    });
  });
}

await t.test("a deleted ServiceAccount is reported until the Pods are replaced", async (t) => {
  const primary = await primaryOf(main);
  await run("delete", "serviceaccount", "main-agent");
  await waitFor("the Event", LIMIT_MS, async () => {
    const events = await run("get", "events");
    return events.includes("revoked the tokens of main-0, main-1") || events;
  });
  const { conditions } = await getClusterStatus(main);
  t.match(conditions?.find(({ type }) => type === "Ready"), {
    status: "False",
    reason: "NoReport",
  });
  await waitFor("a refused token", LIMIT_MS, async () => {
    const log = await run("logs", primary, "-c", "agent");
    return log.includes("Unauthorized") || "the API server still accepts it";
  });
  for (const pod of [...PODS.filter((one) => one !== primary), primary]) {
    await run("delete", "pod", pod);
    await waitFor(`${pod} is Online`, LIMIT_MS, async () => {
      const instance = (await getClusterStatus(main)).instances?.find(({ name }) => name === pod);
      return instance?.state === "Online" || JSON.stringify(instance);
    });
  }
  await untilApplied(main, LIMIT_MS);
  t.match(
    await run("get", "service", "main-primary", "-o=jsonpath={.spec.selector}"),
    await primaryOf(main),
  );
});

await t.test("a buffer pool from SET PERSIST_ONLY takes effect when the memory shrinks", async (t) => {
  await sql(main, "main-0", "SET PERSIST_ONLY innodb_buffer_pool_size = 268435456");
  await patchSpec(main, withMemory("1536Mi"));
  await untilApplied(main, LIMIT_MS);
  t.strictSame(await sql(main, "main-0", "SELECT @@innodb_buffer_pool_size >> 20"), ["256"]);
});
