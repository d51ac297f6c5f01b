// Whom the lag fence refuses, and which of the operator's connections may block an applier.

import t from "tap";
import { query } from "../../fixtures/mysqld/client.ts";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { readClientConnections } from "../../src/mysql/clients/activity.ts";
import { withoutOwnCopies } from "../../src/mysql/clients/applier-blockers.ts";
import { withoutFenceMarker } from "../../src/mysql/clients/fencing.ts";
import { addLagFence, removeLagFence } from "../../src/mysql/clients/lag-fence.ts";
import { readMemberFacts } from "../../src/mysql/queries.ts";
import { cloneInstance } from "../../src/mysql/replication/clone.ts";
import { waitFor } from "../e2e/wait.ts";
import { login, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";

t.setTimeout(300_000);
const OWN_SQL = "SET @a = 1; SET @b = 2";

t.test("a lagging member", async (t) => {
  const stage = await openStage(t, 19_340);
  const server = await stage.start(4101);
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await server.query("CREATE USER app IDENTIFIED BY 'p', exporter IDENTIFIED BY 'p'");

  await t.test("lets a clone finish", async (t) => {
    // CLONE throttles only after its first 100 ms, in which a small copy can finish.
    await server.query("CREATE DATABASE shop");
    await server.query("CREATE TABLE shop.large (id INT PRIMARY KEY) AUTOEXTEND_SIZE = 256M");
    const options = { "plugin-load-add": "mysql_clone.so", "clone-max-data-bandwidth": "1" };
    const other = await startMysqld({ port: 19_352, serverId: 97, options });
    t.teardown(() => other.destroy());
    withSession(other, (session) => cloneInstance(session, server, login)).catch(() => {}); // it is cut short
    await waitFor("the clone", 120_000, async () => {
      const rows = await other.query("SELECT 1 FROM performance_schema.clone_progress WHERE DATA");
      return rows.length > 0 || "no data yet";
    });
    await withSession(server, async (session) => {
      const clones = (await readClientConnections(session, "agent"))
        .filter(({ statement }) => statement === "CLONE");
      t.ok(clones.length > 0);
      t.strictSame(await withoutOwnCopies(session, clones), []);
    });
  });

  await t.test("refuses applications, unless it has become the only writable primary", (t) =>
    withSession(server, async (session) => {
      const admits = (user: string): Promise<boolean> =>
        query({ host: server.host, port: server.port, user, password: "p" }, "DO 0")
          .then(() => true, () => false);
      const readInit = async () => String((await session.query("SELECT @@init_connect v"))[0]?.v);
      await session.query("SET GLOBAL init_connect = ?, GLOBAL super_read_only = ON", [OWN_SQL]);
      await addLagFence(session, "exporter");
      await addLagFence(session, "exporter");
      t.ok((await readMemberFacts(session)).hasLagFence);
      t.equal(withoutFenceMarker(await readInit()), OWN_SQL);
      t.strictSame([await admits("app"), await admits("exporter")], [false, true]);
      await session.query("SET GLOBAL read_only = OFF");
      t.ok(await admits("app"), "the only primary");
      await session.query("SELECT group_replication_switch_to_multi_primary_mode()", [], 60_000);
      t.notOk(await admits("app"), "one of several primaries");
      await removeLagFence(session);
      t.ok(await admits("app"));
      t.equal(await readInit(), OWN_SQL);
    }));
});
