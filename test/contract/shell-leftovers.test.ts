// An interrupted connectivity test of MySQL Shell leaves accounts and a channel on one member. They
// are neither a difference nor an obstacle.

import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { readGroupRebootBlockers } from "../../src/mysql/shell/reboot-check.ts";
import { readAccountChecksums } from "../../src/verify/accounts.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(120_000);
const server = await startMysqld({ port: 18_911, serverId: 1 });
t.teardown(() => server.destroy());

await t.test("only the Shell's own accounts are ignored", async (t) => {
  const before = await withSession(server, readAccountChecksums);
  await server.query("CREATE USER 'mysqlsh.test'@'%', 'mysqlsh-lo.test'@'%', 'mysqlsh.tester'@'%'");
  const after = await withSession(server, readAccountChecksums);
  const added = [...after.keys()].filter((key) => !before.has(key));
  t.equal(added.length, 1);
  t.match(added[0], "mysqlsh.tester");
});

await t.test("only the Shell's own channel is ignored", async (t) => {
  for (const name of ["mysqlsh.test", "other"]) {
    await server.query(
      `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1' FOR CHANNEL '${name}'`,
    );
  }
  const blockers = await withSession(server, readGroupRebootBlockers);
  t.equal(blockers.length, 1);
  t.match(blockers[0], "channel 'other'");
});
