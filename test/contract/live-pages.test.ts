// The page check under a server that writes, truncates, rebuilds and drops its tablespaces.

import { open, truncate } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { checkLiveServer } from "../../src/mysql/pages/live.ts";
import { readPageState, requestPageCheck, setPageState } from "../../src/mysql/pages/state.ts";
import { damageLeafPage } from "../damage-page.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(600_000);
const ROUNDS = 4;
const PAUSE_MS = 3_000;
const FORMATS = {
  plain: "",
  packed: "KEY_BLOCK_SIZE = 4",
  punched: "COMPRESSION = 'zlib'",
  shared: "TABLESPACE innodb_system",
};

const server = await startMysqld({
  port: 17_995,
  serverId: 1,
  options: { "innodb-max-dirty-pages-pct": "0", "innodb-max-dirty-pages-pct-lwm": "0" },
});
t.teardown(() => server.destroy());
await server.query("CREATE DATABASE app");

const create = (name: string, format = ""): string =>
  `CREATE TABLE app.${name} (id INT PRIMARY KEY, body BLOB) ${format}`;
const fill = (
  name: string,
): string => `REPLACE app.${name} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900)
    SELECT i, REPEAT(RANDOM_BYTES(100), 10) FROM n`;

async function checkAll(): Promise<{ damage: string[]; rereads: number; steps: number }> {
  const result = { damage: [] as string[], rereads: 0, steps: 0 };
  for await (const step of checkLiveServer((work) => withSession(server, work))) {
    result.steps++;
    if (step.damage !== undefined) return { ...result, damage: [step.damage] };
    result.rereads += Number(step.isBad);
    if (step.isBad) await pause(PAUSE_MS);
  }
  return result;
}

t.test("changing files raise no alarm", async (t) => {
  await server.query("CREATE UNDO TABLESPACE extra ADD DATAFILE 'extra.ibu'");
  const statements = Object.entries(FORMATS).flatMap(([name, format]) => [
    create(name, format),
    fill(name),
    `ALTER TABLE app.${name} FORCE`,
    `ALTER TABLE app.${name} ADD INDEX (body(500))`,
    "ALTER UNDO TABLESPACE innodb_undo_001 SET INACTIVE",
    fill(name),
    `TRUNCATE app.${name}`,
    fill(name),
    `RENAME TABLE app.${name} TO app.old`,
    "ALTER UNDO TABLESPACE innodb_undo_001 SET ACTIVE",
    "DROP TABLE app.old",
  ]);
  let isWriting = true;
  const writer = (async () => {
    for (let round = 0; round < ROUNDS; round++) {
      for (const statement of statements) await server.query(statement);
    }
  })().finally(() => isWriting = false);
  const results = [];
  while (isWriting) results.push(await checkAll());
  await writer;
  t.strictSame(results.flatMap(({ damage }) => damage), []);
  t.comment(`${results.length} checks, ${results.reduce((n, one) => n + one.rereads, 0)} rereads`);
  t.ok(results.every(({ steps }) => steps > 40), "each check has read the files");
});

t.test("a bad page is named", async (t) => {
  await server.query(create("t"));
  await server.query(fill("t"));
  (await server.hold("FLUSH TABLES app.t FOR EXPORT"))();
  const page = await damageLeafPage(`${server.directory}/data/app/t.ibd`);
  t.strictSame((await checkAll()).damage, [`page ${page} of app/t.ibd has a wrong checksum`]);
  await server.query("DROP TABLE app.t");
});

t.test("a truncated file is named", async (t) => {
  await server.query(create("t"));
  await server.query(fill("t"));
  (await server.hold("FLUSH TABLES app.t FOR EXPORT"))();
  await truncate(`${server.directory}/data/app/t.ibd`, 1 << 20);
  t.strictSame((await checkAll()).damage, ["app/t.ibd is truncated"]);
  await server.query("DROP TABLE app.t");
});

t.test("zeros are damage only in a page that is in use", async (t) => {
  const tables = { plain: 16_384, packed: 4_096, punched: 16_384 } as const;
  for (const [name, pageBytes] of Object.entries(tables)) {
    await server.query(create(name, FORMATS[name as keyof typeof tables]));
    await server.query(fill(name));
    (await server.hold(`FLUSH TABLES app.${name} FOR EXPORT`))();
    t.strictSame((await checkAll()).damage, [], `${name}, with its unused pages`);
    const file = await open(`${server.directory}/data/app/${name}.ibd`, "r+");
    await file.write(Buffer.alloc(pageBytes), 0, pageBytes, 9 * pageBytes).finally(() =>
      file.close()
    );
    t.strictSame((await checkAll()).damage, [`page 9 of app/${name}.ibd holds only zeros`]);
    await server.query(`DROP TABLE app.${name}`);
  }
});

t.test("zeros are found although a light load holds the checkpoint back", async (t) => {
  for (const name of ["cold", "hot"]) await server.query(create(name));
  await server.query(fill("cold"));
  const options = { "innodb-max-dirty-pages-pct": "90", "innodb-max-dirty-pages-pct-lwm": "10" };
  await server.restart({ options });
  const file = await open(`${server.directory}/data/app/cold.ibd`, "r+");
  await file.write(Buffer.alloc(16_384), 0, 16_384, 9 * 16_384).finally(() => file.close());
  const done = new AbortController();
  const write = () => server.query("REPLACE app.hot VALUES (1, RANDOM_BYTES(9))");
  await write();
  const writer = (async () => {
    while (!done.signal.aborted) await write();
  })();
  const { damage, rereads } = await checkAll().finally(() => done.abort());
  await writer;
  t.strictSame([damage, rereads], [["page 9 of app/cold.ibd holds only zeros"], 0]);
});

t.test("a request for a check never hides damage", (t) =>
  withSession(server, async (session) => {
    t.equal(await readPageState(session), "pending");
    await requestPageCheck(session);
    await setPageState(session, "checked", "requested");
    t.equal(await readPageState(session), "requested");
    await setPageState(session, "damaged");
    await requestPageCheck(session);
    t.equal(await readPageState(session), "damaged");
  }));
