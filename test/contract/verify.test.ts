// The data comparison finds differences that were planted without a log entry, on a standby of
// three members and on its source. The cases share the servers, and run in order.

import t from "tap";
import { EVERY_KIND } from "../../fixtures/mysqld/every-kind.ts";
import { systemClock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { removeChannel } from "../../src/mysql/standby/channel.ts";
import { ProgramPublisher } from "../../src/agent/standby/program-publisher.ts";
import type { TaskInput } from "../../src/agent/tasks/task.ts";
import { AGENT_PASSWORD, AGENT_USER } from "../../fixtures/mysqld/mod.ts";
import { pollTask } from "../unit/agent/poll-task.ts";
import { openTestSession, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { CHANGE_CASES, CREATE_CASES, expectedLines } from "./verify-cases.ts";
import {
  accessTo,
  catchUp,
  follow,
  formGroup,
  linesOf,
  plant,
  run,
  verify,
} from "./verify-stage.ts";

const slow = () => ({ timeout: 600_000 });
t.setTimeout(1_800_000);
const stage = await openStage(t, 13_900);
const [group, origin] = await Promise.all([formGroup(stage), stage.start(4104)]);
const [primary, , third] = group;
const MEMBERS = ["m-0", "m-1", "m-2"];

async function createAccount(user: string, privileges: string) {
  await plant(
    origin,
    `CREATE USER ${user} IDENTIFIED BY 'x'`,
    `GRANT ${privileges} ON *.* TO ${user}`,
  );
  const access = accessTo(origin, { user, password: new Secret("x") });
  return { ...access, isPeer: false, isDelayed: false };
}

const REPLICATION = "REPLICATION SLAVE, REPLICATION CLIENT";
const source = await createAccount(
  "mover",
  `${REPLICATION}, SELECT, SHOW VIEW, TRIGGER, EVENT, LOCK TABLES`,
);
const reader = await createAccount("peer", `${REPLICATION}, BACKUP_ADMIN, SELECT, SHOW VIEW`);
await run(origin, ...EVERY_KIND, ...CREATE_CASES);
await follow(primary, origin);
await catchUp(group, origin);

/** Smaller than the largest values, and with a time zone of each server's own. */
async function withAwkwardSettings<T>(work: () => Promise<T>): Promise<T> {
  const servers = [...group, origin];
  for (const [at, server] of servers.entries()) {
    await server.query(`SET GLOBAL max_allowed_packet = 1048576, time_zone = '+0${at}:00'`);
  }
  const result = await work();
  for (const server of servers) {
    await server.query("SET GLOBAL max_allowed_packet = DEFAULT, time_zone = '+00:00'");
  }
  return result;
}

await t.test("equal servers are equal, and every row is read exactly once", slow(), async (t) => {
  const report = await withAwkwardSettings(() => verify(group, { source }));
  t.strictSame([report.differences, report.undecided], [[], []]);
  t.strictSame(report.equal, [...MEMBERS, "source"]);
  const tables = await origin.query(
    `SELECT CONCAT(sys.quote_identifier(TABLE_SCHEMA), '.', sys.quote_identifier(TABLE_NAME)) id
      FROM information_schema.TABLES
      WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA IN ('app', 'shop', 'gröbe-Näme')`,
  );
  const counts = tables.map(({ id }) => `(SELECT COUNT(*) FROM ${id})`);
  const [total] = await origin.query(`SELECT ${counts.join(" + ")} n`);
  t.strictSame([report.comparedTables, report.comparedRows], [tables.length, Number(total?.n)]);
});

await t.test("what an account cannot see is undecided, not equal or missing", slow(), async (t) => {
  const blind = await verify([primary], { source: reader });
  t.strictSame([blind.differences, blind.equal], [[], ["m-0"]]);
  t.strictSame(blind.undecided, [
    "The triggers and events were not compared. Grant TRIGGER, EVENT on *.* at source",
  ]);
  const partial = await createAccount("partial", "SELECT, SHOW VIEW, TRIGGER, EVENT");
  await plant(origin, "SET GLOBAL partial_revokes = ON", "REVOKE SELECT ON shop.* FROM partial");
  const revoked = await verify([primary], { source: partial, patienceMs: 0 });
  t.strictSame([revoked.differences, revoked.equal], [[], ["m-0"]]);
  t.match(revoked.undecided, [/needs SELECT, SHOW VIEW, TRIGGER and EVENT .* partial revoke/]);
});

await t.test("a delayed standby and a single member are undecided", slow(), async (t) => {
  const delayed = await verify([primary], { source: { ...source, isDelayed: true } });
  t.match(delayed.undecided, [/^A delayed standby cannot be compared/]);
  t.notOk(delayed.equal.includes("source"));
  t.match((await verify([primary])).undecided, [/^A single member without a source/]);
});

await t.test("JSON that a server cannot turn into text is undecided", slow(), async (t) => {
  await run(
    origin,
    "CREATE TABLE app.huge (id INT PRIMARY KEY, v JSON)",
    "INSERT INTO app.huge VALUES (1, JSON_ARRAY(REPEAT('x', 3e6)))",
  );
  await catchUp(group, origin);
  const report = await withAwkwardSettings(() => verify(group, { patienceMs: 2_000 }));
  t.strictSame([report.different, report.equal], [[], []]);
  t.match(report.undecided, [/^Table app.huge: a JSON value is longer than max_allowed_packet/]);
  await run(origin, "DROP TABLE app.huge");
});

await t.test("every kind of difference is found at the source", slow(), async (t) => {
  await plant(origin, ...CHANGE_CASES);
  const report = await withAwkwardSettings(() => verify(group, { source }));
  t.strictSame(linesOf(report), expectedLines("source"));
  t.strictSame([report.different, report.equal, report.undecided], [["source"], MEMBERS, []]);
});

await t.test(
  "a peer's agent lists the triggers and events for the peer's account",
  slow(),
  async (t) => {
    const peer = { ...reader, isPeer: true };
    const agent = { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) };
    const session = await openTestSession(origin, systemClock, agent);
    const root = { openSession: () => openTestSession(origin, systemClock) };
    const publisher = new ProgramPublisher({ local: { session }, root });
    const input = {
      actsForGroup: true,
      cluster: { spec: { replica: { peer: true } } },
    } as TaskInput;
    const runner = pollTask(publisher, input, systemClock);
    const loop = setInterval(() => runner.poll(input), 1_000);
    const report = await verify([primary], { source: peer }).finally(() => clearInterval(loop));
    await runner.settle().finally(() => session.close());
    t.strictSame([linesOf(report), report.undecided], [expectedLines("source"), []]);

    const unanswered = await verify([primary], { source: peer, patienceMs: 10_000 });
    t.match(unanswered.undecided, [/^The triggers and events were not compared. The agent of/]);
    t.notMatch(linesOf(unanswered).join(), /trigger|event/);
  },
);

await t.test("a server that the standby does not follow is not blamed", slow(), async (t) => {
  await withSession(primary, removeChannel);
  const report = await verify([primary], { source, patienceMs: 0 });
  t.strictSame([report.different, report.equal], [[], ["m-0"]]);
  t.match(report.undecided, [/the standby does not replicate from the server/]);
});

await t.test("every kind of difference is found on a secondary", slow(), async (t) => {
  await plant(third, ...CHANGE_CASES);
  const report = await withAwkwardSettings(() => verify(group));
  t.strictSame(linesOf(report), expectedLines("m-2"));
  t.strictSame([report.different, report.equal, report.undecided], [["m-2"], ["m-0", "m-1"], []]);
  t.strictSame(report.differences[0]?.differFrom, ["m-0", "m-1"]);
  t.strictSame([report.isTied, report.sides], [false, [["m-0", "m-1"], ["m-2"]]]);
  const excerptsOf = (name: string) =>
    report.differences.find(({ object }) => object === name)?.excerpts;
  t.strictSame(excerptsOf("table app.widened"), { "m-0": [], "m-2": ["`x` int DEFAULT NULL"] });
  t.match(excerptsOf("view app.report"), {
    "m-0": [/select 1 AS `a`$/],
    "m-2": [/select 2 AS `a`$/],
  });
  t.strictSame(excerptsOf("procedure app.work"), { "m-0": ["DO 1"], "m-2": ["DO 2"] });
  t.match(excerptsOf("trigger app.emoji"), { "m-2": [/DO '_+'$/] }, "strings are masked");
  const emptied = report.differences.find(({ object }) => object === "table app.emptied");
  t.strictSame(emptied?.rowCounts, { "m-0": 3000, "m-1": 3000, "m-2": 0 });
});

await t.test("the primary is blamed if both secondaries agree", slow(), async (t) => {
  await plant(group[1], ...CHANGE_CASES.filter((sql) => !sql.includes("EVENT")));
  await plant(third, "DROP EVENT app.nightly");
  const report = await verify(group);
  t.strictSame([report.different, report.equal], [["m-0"], ["m-1", "m-2"]]);
  const rows = (lines: string[]) => lines.filter((line) => line.includes("rows differ"));
  t.strictSame(rows(linesOf(report)), rows(expectedLines("m-0")));
});

await t.test("two members that differ are tied", slow(), async (t) => {
  await run(primary, "CREATE DATABASE small", "CREATE TABLE small.keyless (v INT)");
  await run(primary, "DROP DATABASE app", "DROP DATABASE shop");
  await catchUp(group, primary);
  await plant(primary, "INSERT INTO small.keyless VALUES (1), (1)");
  for (const member of group.slice(1)) await plant(member, "INSERT small.keyless VALUES (2), (2)");
  const report = await verify([third, primary]);
  t.strictSame(linesOf(report), ["m-0 table small.keyless: rows differ"]);
  t.strictSame([report.isTied, report.sides], [true, [["m-0"], ["m-1"]]]);
  t.strictSame(report.differences[0]?.rowCounts, { "m-0": 2, "m-1": 2 });
});

await t.test("rows are counted beyond the last one that is compared", slow(), async (t) => {
  await run(
    primary,
    "CREATE TABLE small.ledger (id INT PRIMARY KEY)",
    `INSERT INTO small.ledger WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 199)
       SELECT 200 * a.i + b.i FROM n a, n b`,
  );
  await catchUp(group, primary);
  await plant(primary, "DELETE FROM small.ledger WHERE id % 4 > 0");
  const { differences } = await verify([primary, third]);
  t.match(differences.find(({ object }) => object === "table small.ledger"), {
    detail: /later rows were not compared$/,
    rowCounts: { "m-0": 10_000, "m-1": 40_000 },
  });
  await run(primary, "DROP TABLE small.ledger");
});

await t.test("without the third member, two that differ are undecided", slow(), async (t) => {
  await third.query("STOP GROUP_REPLICATION");
  const report = await verify(group, { patienceMs: 4_000 });
  t.strictSame([report.different, report.equal], [[], []]);
  t.match(report.undecided, [
    "m-2 is unavailable: it is not ONLINE",
    /^table small.keyless differs between m-1 and m-0, and .* there is no majority/,
  ]);
});
