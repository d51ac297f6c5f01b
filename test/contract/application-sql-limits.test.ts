// What the manual says about SQL that MySQL replicates wrongly: each statement to avoid still does
// harm, the product shows that, and the alternative works.

import t from "tap";
import { AGENT_PASSWORD, AGENT_USER, type Mysqld } from "../../fixtures/mysqld/mod.ts";
import { findSchemaDifferences } from "../../src/agent/tasks/drift/schema-difference.ts";
import { readComparedChecksums } from "../../src/agent/tasks/drift/schema-checksums.ts";
import { systemClock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { setSessionLimitsForChecksums, waitUntilCaughtUpWith } from "../../src/mysql/schemas.ts";
import type { Session } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { readContent, runSeed } from "./application-sql/compare.ts";
import { LABELS, LEFT_OUT, POSTS, VALUES } from "./application-sql/left-out.ts";
import {
  catchUp,
  Client,
  dropAndRejoin,
  join,
  openNewDatabase,
  rejoin,
  type Series,
  startGroup,
  startReference,
} from "./application-sql/stage.ts";
import { openTestSession } from "./mysql-session.ts";
import { linesOf, run, verify } from "./verify-stage.ts";

const LIMIT = { timeout: 900_000 };
t.setTimeout(LIMIT.timeout);
const series = (process.env["SQL_SERIES"] ?? "9.7") as Series;
const group = await startGroup(t, { port: 16_220, size: 2, series });
const [first, second] = group.members as [Mysqld, Mysqld];
const [primary, secondary] = [await Client.open(first, "root"), await Client.open(second, "root")];
const [own, peer] = [await openAsAgent(first), await openAsAgent(second)];
t.teardown(() => [primary, secondary, own, peer].forEach((one) => one.close()));

async function openAsAgent(server: Mysqld): Promise<Session> {
  const login = { user: AGENT_USER, password: new Secret(AGENT_PASSWORD) };
  const session = await openTestSession(server, systemClock, login);
  await setSessionLimitsForChecksums(session);
  return session;
}

/** The objects that the primary's agent would name in SchemasDiffer. */
async function compareSchemas(): Promise<string[]> {
  const reader = (session: Session, leader: Session) => ({
    read: (only = {}) => readComparedChecksums(session, "definitions", only),
    catchUp: () => waitUntilCaughtUpWith(session, leader),
  });
  const members = { own: reader(own, peer), peer: reader(peer, own) };
  const found = await findSchemaDifferences(
    members,
    [],
    () => systemClock.sleep(100, AbortSignal.timeout(60_000)),
  );
  return found.map(({ kind, name }) => `${kind} ${name}`);
}

/** Runs the statements as the application, in an empty database `app`. */
async function startOver(...statements: string[]): Promise<void> {
  await primary.query("DROP DATABASE IF EXISTS app");
  const client = await openNewDatabase(first, "app");
  for (const sql of statements) await client.query(sql);
  client.close();
}

for (const [form, examples] of Object.entries(LEFT_OUT)) {
  await t.test(form, LIMIT, async (t) => {
    for (const { avoid, errorOn84, instead, repair, setup = [], shownBy } of examples) {
      if (errorOn84 !== undefined && series === "8.4") {
        const errno = await startOver(...setup, ...instead).catch((error) => error.errno);
        t.equal(errno, errorOn84, instead.join("; "));
        continue;
      }
      await startOver(...setup, ...instead);
      t.strictSame(await compareSchemas(), [], instead.join("; "));
      t.strictSame(await readContent(secondary, "app"), await readContent(primary, "app"));

      await startOver(...setup, ...avoid);
      const title = avoid.join("; ");
      if (typeof shownBy === "number") {
        t.equal(parseInt(await catchUp(secondary, primary) ?? ""), shownBy, title);
        await dropAndRejoin(group, "app");
      } else if (shownBy === "verify") {
        t.match(linesOf(await verify(group.members)), [/app.*\bt\b/], title);
      } else if (shownBy === LABELS && series === "8.4") {
        await primary.query("INSERT INTO app.t VALUES (1, 1)");
        t.strictSame(await compareSchemas(), [VALUES], title);
        await primary.query("DELETE FROM app.t");
      } else t.strictSame(await compareSchemas(), [shownBy], title);
      if (repair === undefined) continue;
      await run(first, "USE app", ...repair);
      t.strictSame(await compareSchemas(), [], repair.join("; "));
    }
  });
}

await t.test(
  "stopwords are compared under any name, and a global setting is safe",
  LIMIT,
  async (t) => {
    const create = (name: string) =>
      `CREATE TABLE \`${name}\` (id INT PRIMARY KEY, body TEXT, FULLTEXT (body))`;
    await startOver(create("t"), "SET innodb_ft_enable_stopword = OFF", create("ü-日?"));
    await primary.query("SET GLOBAL innodb_ft_aux_table = 'app/t'");
    const expected = ["full-text stopwords of ü-日?"];
    t.strictSame(await compareSchemas(), expected);
    t.strictSame(
      await primary.query("SELECT @@innodb_ft_aux_table"),
      [["app/t"]],
      "a user's choice stays",
    );
    const unlock = await first.hold("LOCK TABLES app.t WRITE");
    t.strictSame(
      await compareSchemas().finally(unlock),
      expected,
      "a locked table is not reported",
    );

    for (const member of group.members) {
      await member.query(
        "SET GLOBAL innodb_ft_enable_stopword = OFF",
      );
    }
    await startOver(create("t"));
    t.strictSame(
      await compareSchemas(),
      ["full-text stopwords of t"],
      "the change needs a restart",
    );
    await second.query("STOP GROUP_REPLICATION");
    await join(second);
    await startOver(create("t"), "INSERT INTO t VALUES (1, 'about us')");
    t.strictSame(await compareSchemas(), []);
    t.strictSame(
      await secondary.query("SELECT id FROM app.t WHERE MATCH (body) AGAINST ('about')"),
      [["1"]],
    );
  },
);

await t.test("equal members are not reported while tables come and go", LIMIT, async (t) => {
  const create =
    `CREATE TABLE t (id SERIAL PRIMARY KEY, n INT, g DOUBLE AS (n / 7) STORED, kind SET('👍'),
    body TEXT, FULLTEXT (body))`;
  let isOver = false;
  const changes = (async () => {
    while (!isOver) await startOver(create, "INSERT INTO t (n) VALUES (1)", "UPDATE t SET n = 2");
  })();
  for (let round = 0; round < 10; round++) t.strictSame(await compareSchemas(), []);
  isOver = true;
  await changes;
});

await t.test("a table that is filled before it gets its key", LIMIT, async (t) => {
  const create = "CREATE TABLE t (a BIGINT NOT NULL, b BIGINT NOT NULL)";
  const fill = "INSERT INTO t SELECT 1, 2";
  const addKey = "ALTER TABLE t ADD PRIMARY KEY (a, b)";
  const call = "CALL mysql.disable_generated_keys()";
  const replaceKey =
    "ALTER TABLE t DROP PRIMARY KEY, DROP COLUMN my_row_id, ADD PRIMARY KEY (a, b)";
  for (
    const [statements, errors] of [
      [[create, fill, addKey, replaceKey], [0, 0, 1068, 0]],
      [[call, create, fill, addKey, fill], [0, 0, 3098, 0, 0]],
    ] as const
  ) {
    await primary.query("DROP DATABASE app");
    const client = await openNewDatabase(first, "app");
    for (const [at, sql] of statements.entries()) {
      t.equal(await client.attempt(sql), errors[at], sql);
    }
    client.close();
    await catchUp(secondary, primary);
    t.match(await readContent(secondary, "app"), [
      "app.t ,",
      'app.t ["1","2"]',
      "PRIMARY KEY (`a`,`b`)",
    ]);
  }
});

await t.test("a cascade can overtake a write without foreign key checks", LIMIT, async (t) => {
  const waiting = `SELECT 1 FROM performance_schema.processlist
    WHERE STATE RLIKE 'Waiting for (preceding transaction|dependent transaction|replica workers)'`;
  /** A lock delays the write on the secondary until a later transaction waits for it. */
  async function race(action: string, checks: string, write: string, ...later: string[]) {
    await startOver(
      ...POSTS.map((sql) => sql.replace("ON DELETE CASCADE", action)),
      "CREATE TABLE gate (id INT PRIMARY KEY)",
    );
    await catchUp(secondary, primary);
    const unlock = await second.hold("LOCK TABLES app.gate READ");
    const delayed = ["BEGIN", "INSERT INTO gate VALUES (1)", write, "COMMIT"];
    await run(first, "USE app", `SET foreign_key_checks = ${checks}`, ...delayed);
    await run(first, "USE app", ...later);
    const isWaiting = async () => (await secondary.query(waiting)).length > 0 || "none waits";
    await waitFor("a later transaction", 30_000, isWaiting, 100).finally(unlock);
    t.equal(await catchUp(secondary, primary), undefined, "no applier error");
    return await secondary.query("SELECT * FROM app.comments ORDER BY id");
  }
  async function setWorkers(value: string): Promise<void> {
    await run(second, "STOP GROUP_REPLICATION", `SET GLOBAL replica_parallel_workers = ${value}`);
    await join(second);
  }
  const insert = "INSERT INTO comments VALUES (30, 1)";
  const remove = "DELETE FROM posts WHERE id = 1";
  const renumber = "UPDATE posts SET id = 3 WHERE id = 1";
  const barrier = "DROP TABLE IF EXISTS no_such_table";
  const cases = [
    ["ON DELETE CASCADE", insert, remove, [["20", "2"]]],
    ["ON DELETE CASCADE", "UPDATE comments SET post = 1", remove, []],
    ["ON DELETE SET NULL", insert, remove, [["10", null], ["20", "2"], ["30", null]]],
    ["ON UPDATE CASCADE", insert, renumber, [["10", "3"], ["20", "2"], ["30", "3"]]],
  ] as const;
  for (const [action, write, cascade, right] of cases) {
    t.strictSame(await race(action, "ON", write, cascade), right, "with checks");
    t.strictSame(await race(action, "OFF", write, barrier, cascade), right, "with DDL in between");
    await race(action, "OFF", write, cascade);
    t.strictSame(await primary.query("SELECT * FROM app.comments ORDER BY id"), right);
    const found = linesOf(await verify(group.members));
    t.match(found, [/app\.comments: rows differ/], `verify finds ${action} after ${write}`);
  }
  await setWorkers("1");
  for (const [action, write, cascade, right] of cases) {
    t.strictSame(await race(action, "OFF", write, cascade), right, "with one worker");
  }
  await setWorkers("DEFAULT");
});

await t.test(
  "an insert can overtake a cascade, unless there is one applier worker",
  LIMIT,
  async (t) => {
    /** A lock delays the cascade until the secondary's workers meet the condition. */
    async function reuseKey(condition: string, ...before: string[]): Promise<string | undefined> {
      await startOver(...POSTS, "CREATE TABLE gate (id INT PRIMARY KEY)");
      await catchUp(secondary, primary);
      const unlock = await second.hold("LOCK TABLES app.gate READ");
      await run(
        first,
        "BEGIN",
        "INSERT INTO app.gate VALUES (1)",
        ...before,
        "DELETE FROM app.posts WHERE id = 1",
        "COMMIT",
        "INSERT INTO app.comments VALUES (10, 2)",
      );
      const sql = `SELECT 1 FROM performance_schema.replication_applier_status_by_worker
      LEFT JOIN performance_schema.threads USING (THREAD_ID) WHERE ${condition}`;
      await waitFor(
        condition,
        30_000,
        async () => (await secondary.query(sql)).length > 0 || "not yet",
        100,
      ).finally(unlock);
      return await catchUp(secondary, primary);
    }
    const rows = () => secondary.query("SELECT * FROM app.comments ORDER BY id");
    const right = [["10", "2"], ["20", "2"]];
    const isApplying = "APPLYING_TRANSACTION <> ''";
    t.equal(await reuseKey(isApplying, "DELETE FROM app.comments WHERE post = 1"), undefined);
    t.match(
      await reuseKey("LAST_ERROR_NUMBER = 1062 OR PROCESSLIST_STATE LIKE 'Waiting for preceding%'"),
      /^1062 .*app\.comments/,
    );
    await rejoin(second, "SET GLOBAL replica_parallel_workers = 1");
    t.strictSame(await rows(), right, "the member's data was intact");
    t.equal(await reuseKey(isApplying), undefined);
    t.strictSame(await rows(), right);
  },
);

if (series === "9.7") {
  await t.test("without native foreign keys, the generator finds wrong rows", LIMIT, async (t) => {
    const reference = await startReference(t, 16_229, series);
    const mysqld = { innodb_native_foreign_keys: "OFF" };
    const unsafe = await startGroup(t, { port: 16_230, size: 2, mysqld });
    const missing = new Set(
      ["the reference", "a secondary"].map((name) => `${name} differs from the primary`),
    );
    for (let seed = 11; seed < 50 && missing.size > 0; seed++) {
      const { problems } = await runSeed(seed, unsafe, reference);
      for (const problem of problems) {
        if (missing.delete(problem)) t.comment(`seed ${seed}: ${problem}`);
      }
      if (problems.some((problem) => problem.startsWith("a secondary stopped"))) {
        await dropAndRejoin(unsafe, `app${seed}`);
      }
    }
    t.strictSame([...missing], []);
  });
}
