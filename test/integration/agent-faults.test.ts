// The agents complete their work despite interruptions: MySQL Shell killed at several moments, the
// API server down, and purged binary logs.

import t from "tap";
import { purgeBinaryLogs } from "../../fixtures/mysqld/mod.ts";
import { silentLogger } from "../../src/base/log.ts";
import {
  actionsSince,
  FORM_MS,
  HEAL_MS,
  onlineIn,
  startInstances,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import { waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

// Guarantee: creation-crashes
t.test("a group forms although MySQL Shell is killed repeatedly", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = "faults";
  const instances = await startInstances(t, world, {
    namespace,
    members: 2,
    port: 15111,
    prepare: async (instance, ordinal) => {
      await instance.killShellAfter(...(ordinal === 0 ? [0.7, 1.4, 2] : [1.5, 3, 5]));
    },
  });
  const [first, second] = instances as [typeof instances[0] & object, typeof instances[0] & object];
  await untilHealthy(world, namespace, 2 * FORM_MS);
  const groups = await first.sql("SELECT cluster_name FROM mysql_innodb_cluster_metadata.clusters");
  t.same(groups, [{ cluster_name: "main" }], "the retries create only one cluster");
  const shells = instances.flatMap(({ lines }) => lines)
    .filter(({ msg }) => msg === "mysqlsh done" || msg === "mysqlsh failed");
  t.ok(shells.some(({ err }) => /^ended with signal/.test(String(err))), "it was killed");

  await t.test("a new volume joins by clone when the binary logs are purged, although the Shell is killed", async (t) => {
    await first.sql("CREATE DATABASE app");
    await first.sql("CREATE TABLE app.t (id INT PRIMARY KEY)");
    await purgeBinaryLogs((sql) => first.sql(sql));
    await second.stopServer();
    await second.stopAgent();
    await second.loseVolume();
    await second.initialise(silentLogger);
    await second.killShellAfter(5);
    // Not earlier: a killed add may be finished only after the member is ONLINE.
    const before = second.lines.length;
    await second.startAgent();
    second.startServer();
    await untilHealthy(world, namespace, 2 * HEAL_MS);
    t.ok(actionsSince(second, before).includes("clone"), "it was cloned");
    t.same(await second.sql("SHOW TABLES IN app"), [{ Tables_in_app: "t" }]);
  });

  await t.test("a member rejoins while the API server is down", async () => {
    // A killed add may leave an ONLINE member out of the metadata, and adding it needs the Lease.
    await waitFor("the metadata has the new server", HEAL_MS, async () => {
      const rows = await second.sql(
        "SELECT 1 FROM mysql_innodb_cluster_metadata.instances WHERE mysql_server_uuid = @@server_uuid",
      );
      return rows.length === 1 || "not yet";
    });
    await untilIdle(world, namespace);
    await world.server.killApiServer();
    await second.stopServer();
    second.startServer();
    await waitFor("both are ONLINE", HEAL_MS, async () => {
      return await onlineIn(first) === 2 || `${await onlineIn(first)} ONLINE`;
    });
    await world.server.startApiServer();
    await untilHealthy(world, namespace, HEAL_MS);
  });
});
