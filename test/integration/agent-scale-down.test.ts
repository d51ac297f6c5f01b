// Scale-down: the agents remove members from the group and its metadata, one at a time, and the
// operator deletes a Pod only after its member has left.

import t from "tap";
import { safety } from "../safety.ts";
import { clusters } from "../../src/api/group.ts";
import { SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { statefulSets } from "../../src/api/kinds.ts";
import {
  firstAnswer,
  FORM_MS,
  HEAL_MS,
  membersOf,
  startInstances,
  untilHealthy,
  untilWritable,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(800_000);

// Guarantee: scale-down
t.test("a scale-down removes each member from the group before its Pod", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = "leaves";
  const [first, second, third] = await startInstances(t, world, {
    namespace,
    members: 3,
    port: 15181,
  }) as [Instance, Instance, Instance];
  await untilHealthy(world, namespace, FORM_MS);
  await first.sql("CREATE DATABASE app");
  await first.sql("CREATE TABLE app.t (id INT PRIMARY KEY)");
  const patch = (body: object) =>
    world.client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
  const registered = async (instance = first) => {
    const rows = await instance.sql(
      "SELECT instance_name name FROM mysql_innodb_cluster_metadata.instances ORDER BY 1",
    );
    return rows.map(({ name }) => name).join();
  };
  const until = (what: string, check: () => Promise<true | string>) =>
    waitFor(what, HEAL_MS, check);

  await patch({ metadata: { annotations: { [SET_PRIMARY_ANNOTATION]: "main-1" } } });
  await until("main-1 is the primary", async () => {
    const members = await membersOf(world, namespace);
    const primary = members.find(({ role }) => role === "primary")?.pod;
    return primary === "main-1" || String(primary);
  });
  await untilWritable(second);
  await second.sql("INSERT INTO app.t VALUES (1)");

  await patch({ spec: { members: 2 } });
  const replicas = async () =>
    (await world.client.of(statefulSets).get({ namespace, name: "main" }, LIMIT))?.spec.replicas;
  await until("main-2 has left", async () => {
    // The operator follows the primary's metadata; a secondary's copy may lag.
    const [running, names] = [await replicas(), await registered(second)];
    if (names.includes("main-2") && running !== 3) {
      t.fail("its Pod was removed before it left the group");
    }
    return names === "main-0,main-1" || names;
  });
  await until("its Pod is removed", async () => await replicas() === 2 || "not yet");
  const online = `SELECT COUNT(*) n FROM performance_schema.replication_group_members
    WHERE MEMBER_STATE = 'ONLINE'`;
  // Its own server knows it a moment after the others.
  await until("it is in no group", async () => {
    const [row] = await third.sql(online);
    return row?.n === 0 || `${row?.n} ONLINE`;
  });
  t.match(
    await firstAnswer(() => third.sql("SELECT COUNT(*) n FROM app.t")),
    [{ n: 1 }],
    safety("it keeps its data"),
  );

  // The one that is to go is the primary.
  await patch({ spec: { members: 1 } });
  await until("main-0 is alone", async () => {
    const names = await registered();
    return names === "main-0" || names;
  });
  await untilWritable(first);
  await first.sql("INSERT INTO app.t VALUES (2)");
  await until("one Pod is left", async () => await replicas() === 1 || "not yet");
});
