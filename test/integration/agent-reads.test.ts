// The agents keep members with untrusted data out of the read Services, also without the operator.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import { READABLE_LABEL, REPLICA_READS_LABEL } from "../../src/api/labels.ts";
import {
  FORM_MS,
  HEAL_MS,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { joinWrongly } from "./agent-misnumbering.ts";
import { readServices } from "./agent-read-services.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

const namespace = "reads";
const since = "2026-01-01T00:00:00Z";
/** The pause between schema comparisons grows with their duration, and so with the load. */
const COMPARISON_MS = 300_000;
const APP = { user: "app", password: "p" };
const world = await World.start(t);
const { endpointsOf, selectorOf, setReady, untilEndpoints } = readServices(world, namespace);
const operator = world.operator(t);
const instances = await startInstances(t, world, { namespace, members: 3, port: 15_861 });
const [first, second, third] = instances as [Instance, Instance, Instance];
await untilHealthy(world, namespace, FORM_MS);
await untilIdle(world, namespace);
await first.sql("CREATE USER app IDENTIFIED BY 'p'");
await untilApplied(first, instances);
for (const instance of instances) await setReady(instance, true);

async function recordVerification(result: object): Promise<void> {
  const status = { verification: { state: "Different", differing: [], tie: null, ...result } };
  const request = { body: { status }, subresource: "status" };
  await world.client.of(clusters).patch({ namespace, name: "main" }, request, LIMIT);
}

await t.test("the read Services select the secondaries by their labels", async (t) => {
  await waitFor("the Services' selectors", HEAL_MS, async () => {
    const found = await Promise.all(["main-readable", "main-replicas"].map(selectorOf));
    return found.every((one) => READABLE_LABEL in one || REPLICA_READS_LABEL in one) ||
      JSON.stringify(found);
  });
  await untilEndpoints("1,2", "1,2");
  t.equal(await endpointsOf("main-readable"), "1,2");
  t.equal(await endpointsOf("main-replicas"), "1,2");
});

await t.test("only the secondary whose schemas differ leaves the Services", async () => {
  const unlogged = async (statement: string) => {
    // The agent would make the server read-only again at once.
    await second.stopAgent();
    await second.session([
      "SET GLOBAL super_read_only = OFF",
      "SET sql_log_bin = 0",
      statement,
      "SET GLOBAL super_read_only = ON",
    ]);
    await second.startAgent();
  };
  await unlogged("CREATE DATABASE stray");
  await first.sql("CREATE DATABASE app");
  await untilEndpoints("2", "2", COMPARISON_MS);
  await unlogged("DROP DATABASE stray");
  await first.sql("CREATE TABLE app.t (id INT PRIMARY KEY, n INT)");
  await untilEndpoints("1,2", "1,2", COMPARISON_MS);
});

await t.test("a member that differs leaves the Services, and loses its pooled connections", async (t) => {
  // The operator stays down for the rest of the file.
  await operator.stop();
  const [stale, intact] = [await second.connection(APP), await third.connection(APP)];
  t.teardown(() => Promise.allSettled([stale.end(), intact.end()]));
  await recordVerification({ differing: [{ name: second.pod, since }] });
  await untilEndpoints("2", "2");
  await waitFor(
    "the connection is closed",
    HEAL_MS,
    () => stale.query("DO 0").then(() => "open", () => true),
  );
  await t.resolves(intact.query("DO 0"));
});

await t.test("with unsafe generated columns, main-readable and its pools move to the primary", async (t) => {
  const setWarnings = (warnings: object[]) =>
    world.client.of(clusters).patch(
      { namespace, name: "main" },
      { body: { status: { warnings } }, subresource: "status" },
      LIMIT,
    );
  const pooled = await third.connection(APP);
  await setWarnings([{ reason: "GeneratedColumnsUnsafe", message: "app.t.day" }]);
  await untilEndpoints("0", "2");
  await pooled.ended;
  const replica = await third.connection(APP);
  await t.resolves(replica.query("DO 0"), "a client of main-replicas can return");
  replica.end();
  await setWarnings([]);
  await untilEndpoints("2", "2");
});

await t.test("the primary serves reads while the last trusted secondary's agent is dead", async () => {
  await third.stopAgent();
  await setReady(third, false);
  await untilEndpoints("0", "");
  await third.startAgent();
  await setReady(third, true);
  await untilEndpoints("2", "2");
});

await t.test("in a tie, only the primary's side serves reads", async () => {
  await recordVerification({ tie: { sides: instances.map(({ pod }) => [pod]), since } });
  await untilEndpoints("0", "");
});

await t.test("a primary that differs is no fallback", async () => {
  await recordVerification({ differing: instances.map(({ pod: name }) => ({ name, since })) });
  await untilEndpoints("", "");
  await recordVerification({ state: "Equal" });
  await untilEndpoints("1,2", "1,2");
});

await t.test("a member with errant transactions takes itself out", async () => {
  await first.sql("INSERT app.t VALUES (1, 0)");
  await untilApplied(first, instances);
  await second.stopAgent();
  await joinWrongly(first, second, "UPDATE app.t SET n = n + 1");
  // Without a writable primary, the numbering check cannot make the member leave the group.
  await first.sql("SET GLOBAL super_read_only = ON");
  await second.startAgent();
  await waitFor("its label says that it is unfit", HEAL_MS, async () => {
    const pod = await world.client.of(pods).get({ namespace, name: second.pod }, LIMIT);
    return pod?.metadata.labels?.[READABLE_LABEL] === "false" || "not yet";
  });
  await untilEndpoints("2", "2");
});

await t.test("the primary takes out a lost member whose Pod still counts as ready", async () => {
  await third.stopAgent();
  await third.stopServer();
  await untilEndpoints("0", "");
});
