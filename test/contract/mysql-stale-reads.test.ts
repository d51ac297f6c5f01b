// A frozen primary answers the queries in its sockets as soon as it resumes, before it or its agent
// can learn that the group has elected another member. Only the consistency level BEFORE prevents
// such a stale read (deploy/docs/connect.md).

import t from "tap";
import { systemClock as clock } from "../../src/base/clock.ts";
import { openSession } from "../../src/mysql/session.ts";
import { login } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";

t.setTimeout(400_000);

/** The member has already left the group, or leaves it while the read waits. */
const CONSISTENCY_ERRORS = /^379[67]$/;
const COUNT = "SELECT COUNT(*) n FROM shop.orders";
const TIMEOUTS = { connectTimeoutMs: 10_000, queryTimeoutMs: 120_000 };

t.test("an expelled primary that resumes serves no stale read with BEFORE", async (t) => {
  const stage = await openStage(t, 12_520);
  await stage.formCluster([4101, 4102, 4103]);
  const primary = stage.server(4101);
  await primary.query("CREATE DATABASE shop");
  await primary.query("CREATE TABLE shop.orders (id INT PRIMARY KEY)");
  const openReader = async (consistency: string) => {
    const session = await openSession({ server: primary, login, clock, ...TIMEOUTS });
    t.teardown(() => session.close());
    await session.query("SET SESSION group_replication_consistency = ?", [consistency]);
    t.strictSame(await session.query(COUNT), [{ n: 0 }], `${consistency} reads from the primary`);
    return session;
  };
  const usual = await openReader("BEFORE_ON_PRIMARY_FAILOVER");
  const strict = await openReader("BEFORE");

  await primary.freeze();
  await stage.until("a write on the new primary", async () => {
    const insert = (port: number) =>
      stage.server(port).query("INSERT IGNORE INTO shop.orders VALUES (1)");
    return await Promise.any([insert(4102), insert(4103)]).then(() => true);
  });
  const reads = Promise.allSettled([usual.query(COUNT), strict.query(COUNT)]);
  primary.thaw();

  const [usualRead, strictRead] = await reads;
  t.match(usualRead, { value: [{ n: 0 }] }, "the default level misses the acknowledged row");
  t.match(strictRead, { reason: { errno: CONSISTENCY_ERRORS } }, "BEFORE gives an error");
});
