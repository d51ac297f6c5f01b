// A member that applied a transaction twice while joining, under continuous writes: it leaves the
// group, stays outside after a restart, and returns by an approved clone.

import t from "tap";
import { safety } from "../../safety.ts";
import { FORM_MS, HEAL_MS, onlineIn, startInstances, untilHealthy } from "../agent-cluster.ts";
import { type Instance, PASSWORDS } from "../agent-instance.ts";
import { joinWrongly } from "../agent-misnumbering.ts";
import { approve, untilPlan } from "../agent-plans.ts";
import { waitFor, World } from "../operator-world.ts";

t.setTimeout(900_000);

const NAMESPACE = "misnumbered";
const ROOT = { user: "root", password: PASSWORDS.root };
const UPDATE = "UPDATE app.t SET n = n + 1";

t.test("a member with misnumbered GTIDs leaves the group, and returns by an approved clone", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const instances = await startInstances(t, world, {
    namespace: NAMESPACE,
    members: 2,
    port: 15_931,
  });
  const [primary, joiner] = instances as [Instance, Instance];
  await untilHealthy(world, NAMESPACE, FORM_MS);
  await primary.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT KEY, n INT)",
    "INSERT INTO app.t VALUES (1, 0)",
  ]);
  await joiner.stopAgent();
  await joinWrongly(primary, joiner, UPDATE);

  let isWriting = true;
  const connection = await primary.connection(ROOT);
  const writer = (async () => {
    while (isWriting) await connection.query(UPDATE);
  })().finally(() => connection.end());
  const differs = ({ members: [one] }: { members: readonly { fate: string }[] }) =>
    one?.fate === "Differs";
  try {
    await joiner.startAgent();
    await untilPlan(world, NAMESPACE, differs);
    t.equal(await onlineIn(primary), 1, safety("it has left the group"));
    await joiner.stopAgent();
    await joiner.stopServer();
    joiner.startServer();
    const since = joiner.lines.length;
    await joiner.startAgent();
    await waitFor("the agent has observed the restarted server", HEAL_MS, async () => {
      const text = await (await fetch(await joiner.url("/ready?full=1"))).text();
      return /OFFLINE/i.test(text) || text;
    });
    await approve(world, NAMESPACE, await untilPlan(world, NAMESPACE, differs));
    await untilHealthy(world, NAMESPACE, HEAL_MS);
    const actions = joiner.lines.slice(since).filter(({ msg }) => msg === "instance action begins");
    t.equal(actions[0]?.action, "reclone-instance", safety("it did not rejoin with its old data"));
  } finally {
    isWriting = false;
    await writer;
  }
  await waitFor("the same GTIDs and rows", HEAL_MS, async () => {
    const read = (one: Instance) => one.sql("SELECT @@gtid_executed gtids, n FROM app.t");
    const [ours, theirs] = (await Promise.all(instances.map(read))).map((r) => JSON.stringify(r));
    return ours === theirs || `${ours} ${theirs}`;
  });
  t.equal(await onlineIn(primary), 2, "the clone stays in the group");
});
