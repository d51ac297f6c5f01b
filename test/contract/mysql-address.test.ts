// A member rejoins with its address in another letter case (src/mysql/statements.ts). The Cluster
// keeps working, including force-quorum, which names members by that address.

import t from "tap";
import {
  randomizeLetterCase,
  startGroupReplicationWithRandomAddressCase,
} from "../../src/mysql/statements.ts";
import { withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";

t.setTimeout(600_000);

const ADDRESS = "SELECT @@group_replication_local_address address";

await t.test("a member rejoins and can force quorum with its address in another letter case", async (t) => {
  const stage = await openStage(t, 12_220);
  await stage.formCluster([4101, 4102, 4103]);
  const server = stage.server(4102);
  await server.query("STOP GROUP_REPLICATION");
  const given = `localhost:${server.port}`;
  await server.query(`SET PERSIST group_replication_local_address = '${given}'`);
  await withSession(server, startGroupReplicationWithRandomAddressCase);
  await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 3);
  const [row] = await server.query(ADDRESS);
  t.equal(String(row?.address).toLowerCase(), given);
  t.not(row?.address, given);

  for (const port of [4101, 4103]) await stage.server(port).kill();
  await stage.eventually(4102, "MEMBER_STATE = 'UNREACHABLE'", 2);
  await stage.shell(4102, "cluster", "force-quorum-using-partition-of", `127.0.0.1:4102`);
  await stage.eventually(4102, "MEMBER_STATE = 'ONLINE' AND MEMBER_ROLE = 'PRIMARY'");
});

t.test("randomizeLetterCase() changes only the letter case", (t) => {
  let count = 0;
  const everySecond = () => count++ % 2 === 0;
  t.equal(randomizeLetterCase("main-0.db.svc:3306", everySecond), "MaIn-0.Db.SvC:3306");
  t.equal(
    randomizeLetterCase("MaIn-0:3306", everySecond),
    "mAiN-0:3306",
    "never the same as before",
  );
  t.equal(randomizeLetterCase("10.0.0.1:3306", everySecond), "10.0.0.1:3306");
  t.end();
});
