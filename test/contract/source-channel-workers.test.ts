// The number of threads with which a standby applies its source's transactions.

import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { createChannel, SOURCE_CHANNEL } from "../../src/mysql/replication/channel.ts";
import { restartApplier } from "../../src/mysql/standby/channel.ts";
import { setWorkers } from "../../src/mysql/replication/workers.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(120_000);

t.test("a member that keeps no statistics of errors applies in parallel", async (t) => {
  const options = { "performance-schema-error-size": "0", "replica-parallel-workers": "3" };
  const server = await startMysqld({ port: 14_878, serverId: 1, options });
  t.teardown(() => server.destroy());
  const workers = await withSession(server, async (session) => {
    await createChannel(session, {
      host: server.host,
      port: 14_879,
      caFile: "",
      verifyIdentity: false,
    }, SOURCE_CHANNEL);
    await restartApplier(session, undefined);
    return await session.query(
      "SELECT 1 FROM performance_schema.replication_applier_status_by_worker",
    );
  });
  t.equal(workers.length, 3);
});

t.test("the group's single worker does not reach the channel", async (t) => {
  const server = await startMysqld({ port: 14_878, serverId: 1 });
  t.teardown(() => server.destroy());
  const [row] = await withSession(server, async (session) => {
    await setWorkers(session, 1);
    const source = { host: server.host, port: 14_879, caFile: "", verifyIdentity: false };
    await createChannel(session, source, SOURCE_CHANNEL);
    await restartApplier(session, undefined);
    return await session.query(`SELECT COUNT(*) channel, @@replica_parallel_workers next
      FROM performance_schema.replication_applier_status_by_worker`);
  });
  t.same(row, { channel: 4, next: 1 });
});
