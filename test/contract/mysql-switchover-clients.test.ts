// The SQL that moves clients in a switchover: src/mysql/clients/hold.ts and idle.ts.

import t from "tap";
import { keep, query } from "../../fixtures/mysqld/client.ts";
import { ROOT_PASSWORD, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { eventually } from "../../fixtures/mysqld/server.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { holdNewClients, removeHold, tryLockHold } from "../../src/mysql/clients/hold.ts";
import {
  closeIdleConnections,
  hasServedApplications,
  readApplicationFilter,
} from "../../src/mysql/clients/idle.ts";
import { readMemberFacts } from "../../src/mysql/queries.ts";
import { openSession, type Session } from "../../src/mysql/session.ts";
import { leaveOfflineMode, rejectNewClients } from "../../src/mysql/statements.ts";

t.setTimeout(300_000);

const server = await startMysqld({ port: 14_681, serverId: 1 });
t.teardown(() => server.destroy());
const APP = { host: server.host, port: server.port, user: "app", password: "app-pw-0815" };
const OWN_INIT = "SET @mine = 'a;b' /*end*/; -- comment";
for (
  const statement of [
    "SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF",
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id SERIAL)",
    `CREATE USER app IDENTIFIED BY '${APP.password}'`,
    "GRANT ALL ON app.* TO app",
  ]
) await server.query(statement);

async function open(t: { teardown(run: () => void): void }): Promise<Session> {
  const login = { user: "root", password: new Secret(ROOT_PASSWORD) };
  const timeouts = { connectTimeoutMs: 10_000, queryTimeoutMs: 10_000 };
  const session = await openSession({ server, login, clock, ...timeouts });
  t.teardown(() => session.close());
  return session;
}

const untilCount = (where: string, count: number) =>
  eventually(30_000, async () => {
    const rows = await server.query(`SELECT 1 FROM performance_schema.processlist WHERE ${where}`);
    return rows.length === count;
  }, () => Promise.resolve(`there are not ${count} connections with ${where}`));
const untilWaiting = (count: number) => untilCount("STATE = 'User lock'", count);
const setReadOnly = (value: string) =>
  server.query(`SET GLOBAL read_only = ${value}, GLOBAL super_read_only = ${value}`);
const initConnect = async () => (await server.query("SELECT @@init_connect value"))[0]?.value;
const tryToRead = () =>
  query(APP, "SELECT COUNT(*) FROM app.t").then(() => "read", () => "refused");

await t.test("only applications' connections between transactions are closed", async (t) => {
  const session = await open(t);
  const filter = await readApplicationFilter(session, "mysqlagent");
  const administrator = await open(t);
  t.notOk(await hasServedApplications(session, filter), "root does not count");
  const [idle, begun, written, running] = await Promise.all([1, 2, 3, 4].map(() => keep(APP)));
  await idle!.query("INSERT app.t VALUES ()");
  await begun!.query("BEGIN");
  await written!.query("SET autocommit = 0");
  await written!.query("INSERT app.t VALUES ()");
  running!.query("DO SLEEP(300)").catch(() => {});
  t.teardown(() => running!.end());
  await untilCount("STATE = 'User sleep'", 1);
  await untilCount("USER = 'app' AND COMMAND = 'Sleep'", 3);
  t.ok(await hasServedApplications(session, filter));

  t.equal(await closeIdleConnections(session, filter), 3);
  await idle!.ended;
  await t.resolves(Promise.all([begun!.query("COMMIT"), written!.query("COMMIT")]));
  await untilCount("USER = 'app' AND COMMAND = 'Sleep'", 2);
  t.equal(await closeIdleConnections(session, filter), 1);
  await Promise.all([begun!.ended, written!.ended]);
  await t.resolves(administrator.query("DO 1"));
});

t.beforeEach(async () => {
  await untilCount("USER = 'root' AND COMMAND = 'Sleep'", 0);
  await server.query(`SET GLOBAL init_connect = "${OWN_INIT}", GLOBAL max_connections = DEFAULT`);
  await setReadOnly("ON");
});

await t.test("clients that were held for seconds can write once the server is writable", async (t) => {
  const reader = await keep(APP);
  t.teardown(() => reader.end());
  const session = await open(t);
  t.ok(await holdNewClients(session));
  t.match(await readMemberFacts(session), { holdsClients: true, refusing: false });
  t.notOk(await tryLockHold(await open(t)), "a second agent leaves the hold alone");
  const writes = [1, 2, 3].map(() => query(APP, "INSERT app.t VALUES ()"));
  const variable = query(APP, "SELECT @mine mine");
  await untilCount("STATE = 'User lock' AND TIME >= 4", 4);
  await t.resolves(reader.query("SELECT * FROM app.t"), "open connections go on");
  await setReadOnly("OFF");
  await removeHold(session);
  session.close();
  await t.resolves(Promise.all(writes));
  t.strictSame(await variable, [{ mine: "a;b" }], "the user's init_connect has run");
  t.equal(await initConnect(), OWN_INIT);
});

await t.test("a server that stays read-only refuses held clients, even after the agent has died", async (t) => {
  const session = await open(t);
  await holdNewClients(session);
  const held = tryToRead();
  await untilWaiting(1);
  session.close();
  t.strictSame([await held, await tryToRead()], ["refused", "refused"]);
  await removeHold(await open(t));
  t.equal(await tryToRead(), "read");
});

await t.test("a hold that no agent removes expires", async (t) => {
  const session = await open(t);
  await session.query("SET timestamp = UNIX_TIMESTAMP() - 60");
  t.ok(await holdNewClients(session));
  t.equal(await tryToRead(), "read");
});

await t.test("held clients leave connections free for MySQL Shell", async (t) => {
  const session = await open(t);
  await session.query("SET GLOBAL max_connections = 10");
  await holdNewClients(session);
  const outcome = tryToRead();
  const isHeld = untilWaiting(1).then(() => "held", () => "never held");
  t.equal(await Promise.race([outcome, isHeld]), "refused");
  await session.query("SET GLOBAL max_connections = DEFAULT");
  void tryToRead();
  await isHeld;
});

await t.test("fencing wins over a hold, in either order", async (t) => {
  const session = await open(t);
  await setReadOnly("OFF");
  await rejectNewClients(session);
  t.notOk(await holdNewClients(session));
  await leaveOfflineMode(session);
  t.ok(await holdNewClients(session));
  await rejectNewClients(session);
  await removeHold(session);
  t.match(await readMemberFacts(session), { holdsClients: false, refusing: true });
  t.equal(await tryToRead(), "refused");
  await leaveOfflineMode(session);
  t.equal(await initConnect(), OWN_INIT);
});
