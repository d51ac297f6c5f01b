// /drain on a real cluster: only the kubelet's call for a terminating Pod has an effect.

import type { Test } from "tap";
import { AGENT_PORT } from "../../src/api/agent/pod-paths.ts";
import { read } from "./api.ts";
import { hasShortPause } from "./client-guarantees.ts";
import { type Database, getPods, primaryOf, sql } from "./database.ts";
import { deletePod } from "./faults.ts";
import { kubectl } from "./kubectl.ts";
import { waitFor } from "./wait.ts";
import { countOf, type Writer } from "./writer.ts";

/** Asks every member for /drain, from the writer's Pod and through pods/proxy. */
export async function drainIsRefused(t: Test, database: Database): Promise<void> {
  const { name, namespace } = database;
  const primary = await primaryOf(database);
  for (const { metadata: { name: pod }, status } of await getPods(database)) {
    // DNS may still have the address of a Pod that was replaced in the last 30 s.
    const host = status.podIP?.includes(":") ? `[${status.podIP}]` : status.podIP;
    const url = `http://${host}:${AGENT_PORT}/drain`;
    const get = `fetch("${url}").then(({ status }) => process.stdout.write(String(status)))`;
    const exec = ["-n", namespace, "exec", `${name}-writer-0`, "--", "node", "-e", get];
    t.equal(await kubectl(exec), "403", `${pod} refuses /drain from another Pod`);
    await t.rejects(
      read(`/api/v1/namespaces/${namespace}/pods/${pod}:${AGENT_PORT}/proxy/drain`),
      /403: .*the Pod is not terminating/,
      `${pod} refuses /drain through pods/proxy`,
    );
    t.strictSame(await sql(database, pod, "SELECT @@offline_mode"), ["0"], "it serves clients");
  }
  t.equal(await primaryOf(database), primary, "the primary stays");
}

/** Deletes the primary's Pod and asserts that its agent, and no election, chose the next primary. */
export async function deletionSwitchesOver(
  t: Test,
  database: Database,
  writer: Writer,
): Promise<void> {
  const primary = await primaryOf(database);
  const follow = ["-n", database.namespace, "logs", primary, "-c", "agent", "--follow"];
  await writer.lap();
  const [log] = await Promise.all([
    kubectl(follow, { limitMs: 150_000 }),
    deletePod(database, primary),
  ]);
  t.match(log, /switched over to /, `${primary} switched over when its Pod was deleted`);
  const before = await writer.report();
  await waitFor("a write on the new primary", 30_000, async () => {
    return countOf(await writer.report()) > countOf(before) || "none";
  });
  hasShortPause(t, `deletion of ${primary}`, await writer.lap());
}
