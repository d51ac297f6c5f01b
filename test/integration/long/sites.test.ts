// Two sites on real servers: switchovers, each way in which a standby can fail, and a disaster.

import t from "tap";
import { APPROVE_PLAN_ANNOTATION } from "../../../src/api/labels.ts";
import { safety } from "../../safety.ts";
import { groupStart, HEAL_MS, rowsOf, startInstances, untilRestarted } from "../agent-cluster.ts";
import { type Instance, PASSWORDS } from "../agent-instance.ts";
import {
  CREATE_APP,
  keepWriting,
  siteIn,
  sourceAt,
  untilRow,
  writeAsApp,
} from "../agent-replica.ts";
import { waitFor, World } from "../operator-world.ts";

const ROOT = { user: "root", password: PASSWORDS.root };

t.setTimeout(1_200_000);

t.test("two sites switch over, report standby failures and survive the loss of one site", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const start = async (namespace: string, port: number, peerPort: number, enabled: boolean) => {
    const spec = {
      baseServerId: port * 10,
      replica: { enabled, peer: true, source: sourceAt(peerPort) },
    };
    const [server] = await startInstances(t, world, { namespace, members: 1, port, spec }) as [
      Instance,
    ];
    const site = siteIn(world, namespace);
    await site.createSecret();
    return { ...site, server };
  };
  const [east, west] = await Promise.all([
    start("east", 15241, 15245, false),
    start("west", 15245, 15241, true),
  ]);
  await east.until(/Active Active/);
  await west.until(/Standby Following/);
  await east.server.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    ...CREATE_APP,
  ]);
  await west.server.session(CREATE_APP);
  await writeAsApp(east.server, 1);
  await untilRow([west.server], 1);

  await west.setReplica({ enabled: false });
  await west.until(/Standby Following.*has not passed on/);
  await writeAsApp(east.server, 2);
  await untilRow([west.server], 2);
  await waitFor("the standby has purged its own transactions", HEAL_MS, async () => {
    const [row] = await west.server.sql(
      `SELECT GTID_SUBTRACT(@@gtid_executed, JSON_UNQUOTE(JSON_EXTRACT(attributes->>'$.tags.operator_site', '$.internal')))
         LIKE CONCAT('%', @@group_replication_group_name, '%') unchecked FROM mysql_innodb_cluster_metadata.clusters`,
    );
    if (row?.unchecked !== 0) return "the agent has not checked them yet";
    await west.server.sql("FLUSH BINARY LOGS");
    const logs = await west.server.sql("SHOW BINARY LOGS");
    await west.server.sql(`PURGE BINARY LOGS TO '${logs.at(-1)?.Log_name}'`);
    return true;
  });
  const administrator = await east.server.connection(ROOT);
  t.teardown(() => administrator.end());
  await administrator.query("BEGIN");
  await administrator.query("INSERT INTO app.t VALUES (-2)");
  await east.server.sql(
    "CREATE EVENT app.slow ON SCHEDULE AT NOW() ON COMPLETION PRESERVE DO DO SLEEP(600)",
  );
  const runningEvents = () =>
    east.server.sql("SELECT 1 FROM performance_schema.threads WHERE NAME LIKE '%/event_worker'");
  await waitFor("the event runs", HEAL_MS, async () => (await runningEvents()).length > 0 || "no");
  await east.setReplica({ enabled: true });
  await west.until(/Active Active/);
  await t.rejects(administrator.query("COMMIT"), safety("root's open transaction has ended"));
  t.strictSame(await runningEvents(), [], safety("the running event has ended"));
  await t.rejects(
    writeAsApp(east.server, 3),
    /read-only/,
    safety("the former active site is locked"),
  );
  await writeAsApp(west.server, 3);
  await untilRow([east.server], 3);

  await west.setReplica({ enabled: true });
  await west.until(/Standby ReplicationStopped: Both sites are read-only/);
  await east.setReplica({ enabled: false });
  await east.until(/Active Active/);
  await west.until(/Standby Following/);

  const unlogged = (sql: string) => west.server.session(["SET sql_log_bin = 0", sql]);
  await unlogged("INSERT INTO app.t VALUES (4444)");
  await writeAsApp(east.server, 4444);
  const { replica } = await west.until(/ReplicationStopped.*Duplicate entry/);
  t.notMatch(replica?.message, /'4444'/, "the applier's error is reported without row values");
  await unlogged("DELETE FROM app.t WHERE id = 4444");
  await west.until(/Standby Following/);

  await west.server.sql("INSERT INTO app.t VALUES (5)");
  const diverged = await west.until(/ReplicaDiverged/);
  const [gtid] = /[\da-f-]{36}:\d+/.exec(diverged.replica?.message ?? "") ?? [];
  await east.server.session([`SET gtid_next = '${gtid}'`, "INSERT INTO app.t VALUES (5)"]);
  await west.until(/Standby Following/);

  await writeAsApp(east.server, 6);
  await untilRow([west.server], 6);
  await west.setReplica({ delaySeconds: 3600 });
  await waitFor(
    "the delay is set",
    HEAL_MS,
    async () => (await west.server.sql("SHOW REPLICA STATUS"))[0]?.SQL_Delay === 3600 || "not yet",
  );
  await writeAsApp(east.server, 7);
  const [sent] = await east.server.sql("SELECT @@global.gtid_executed gtids");
  await waitFor("the row is received", HEAL_MS, async () => {
    const [row] = await west.server.sql(
      `SELECT GTID_SUBTRACT(GTID_SUBTRACT('${sent?.gtids}', @@global.gtid_executed),
                            RECEIVED_TRANSACTION_SET) missing, RECEIVED_TRANSACTION_SET received
         FROM performance_schema.replication_connection_status
        WHERE CHANNEL_NAME = 'mysql_operator_source'`,
    );
    return row?.missing === "" || JSON.stringify({ sent, row });
  });
  await west.server.stopAgent();
  await west.server.sql("STOP REPLICA IO_THREAD");
  await writeAsApp(east.server, 9);
  await east.server.stopServer();
  await west.server.startAgent();
  // The restart removes the standby's channel, so the plan must come from the binary log.
  const before = await groupStart(west.server);
  await west.server.killServer();
  await untilRestarted(world, { namespace: "west", instances: [west.server], before });
  await west.setReplica({ enabled: false, delaySeconds: 0 });
  const { plan } = await west.until(/Standby SourceUnreachable.*take writes anyway/);
  t.match(plan?.promotion, { lastTransaction: /:\d+$/, lastTransactionTime: /^20.*Z$/ });
  await west.annotate(APPROVE_PLAN_ANNOTATION, plan?.hash);
  await west.until(/Active SourceUnreachable/);
  await writeAsApp(west.server, 8);

  const stopWriting = keepWriting([east.server]);
  t.teardown(stopWriting);
  east.server.startServer();
  await east.until(/Standby ReplicaDiverged/);
  t.equal((await stopWriting()).accepted, 0, safety("the returning site takes no write"));
  t.strictSame(
    [...await rowsOf(east.server)],
    [1, 2, 3, 5, 6, 7, 9, 4444],
    safety("it keeps its extra row"),
  );
  t.strictSame(
    [...await rowsOf(west.server)],
    [1, 2, 3, 5, 6, 7, 8, 4444],
    safety("the received row is applied"),
  );
});
