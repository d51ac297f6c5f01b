// Differential backups of a real group: what they store, and that each restore equals its source.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import t from "tap";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { NEW_BASE } from "../../src/api/backup/backup.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { listObjectKeys, StoreError } from "../../src/objectstore/object-store.ts";
import { describeError } from "../../src/base/errors.ts";
import { waitFor } from "../e2e/wait.ts";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { executed, Recovery, releasedPrograms, ROOT } from "./recovery-stage.ts";

t.setTimeout(1_200_000);
const PORTS = [4101, 4102, 4103];
const LARGE_TABLES = 3;
const ROWS = 50_000;
/** A page holds 15 rows, so one row in 1,500 is on one page in a hundred. */
const ROWS_PER_CHANGE = 1_500;

async function createTable(server: Mysqld, name: string, rows: number, format = ""): Promise<void> {
  await server.query(
    `CREATE TABLE shop.${name} (id INT PRIMARY KEY, body VARBINARY(1000)) ${format}`,
  );
  for (let first = 0; first < rows; first += 500) {
    await server.query(
      `INSERT shop.${name} WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 499)
      SELECT ${first} + i, RANDOM_BYTES(1000) FROM n`,
    );
  }
}

async function listTables(server: Mysqld, pattern = "%"): Promise<string[]> {
  const rows = await server.query(`SHOW TABLES FROM shop LIKE '${pattern}'`);
  return rows.map((row) => String(Object.values(row)[0]));
}

async function contentsOf(server: Mysqld): Promise<unknown> {
  const tables = (await listTables(server)).map((name) => `shop.${name}`);
  return [await executed(server), await server.query(`CHECKSUM TABLE ${tables} EXTENDED`)];
}

/** Renames a large table, and creates, drops, truncates and rebuilds small ones, in a drawn order. */
async function changeTables(server: Mysqld, chance: Chance, round: number): Promise<void> {
  const draw = async (pattern: string) => `shop.${chance.of(await listTables(server, pattern))}`;
  const changes = [
    () => createTable(server, `small_new${round}`, 500),
    async () => server.query(`DROP TABLE ${await draw("small%")}`),
    async () => server.query(`TRUNCATE ${await draw("small%")}`),
    async () => server.query(`ALTER TABLE ${await draw("small%")} FORCE`),
    async () => server.query(`RENAME TABLE ${await draw("large%")} TO shop.large_new${round}`),
  ];
  for (const change of chance.shuffled(changes)) await change();
}

t.test("differential backups", async (t) => {
  const folder = t.testdir({ key: { key: "a text that has more than 32 characters" } });
  const stage = await openStage(t, 13_870);
  await stage.formCluster(PORTS);
  let primary = stage.server(4101);
  await primary.query("CREATE DATABASE shop");
  for (let at = 0; at < LARGE_TABLES; at++) await createTable(primary, `large${at}`, ROWS);
  for (let at = 0; at < 6; at++) await createTable(primary, `small${at}`, 500);

  const chance = new Chance(98);
  const recovery = new Recovery(folder, 17_970);
  const taken: { location: string; contents: unknown }[] = [];
  const backUp = async (base: string) => {
    const result = await recovery.createBackup(primary, { base });
    taken.push({ location: result.location, contents: await contentsOf(primary) });
    return result;
  };
  const changePages = async (): Promise<void> => {
    const rest = chance.below(ROWS_PER_CHANGE);
    for (const name of await listTables(primary, "large%")) {
      await primary.query(
        `UPDATE shop.${name} SET body = RANDOM_BYTES(1000) WHERE id % ${ROWS_PER_CHANGE} = ${rest}`,
      );
    }
  };
  const full = await backUp(NEW_BASE);
  await changePages();
  await changeTables(primary, chance, 0);
  const first = await backUp(full.location);
  const share = first.storedBytes / full.storedBytes;
  t.equal(first.base, full.location);
  t.ok(share <= 0.05, `1 % of the pages, and changed tables, store ${(100 * share).toFixed(2)} %`);

  await changeTables(primary, chance, 1);
  await primary.kill();
  await waitFor("a new primary", 120_000, async () => {
    for (const server of PORTS.slice(1).map((port) => stage.server(port))) {
      const [row] = await server.query("SELECT @@super_read_only isReadOnly");
      if (!row?.isReadOnly) primary = server;
    }
    return primary.pid !== undefined || "none yet";
  });
  await changePages();
  await changeTables(primary, chance, 2);
  const second = await backUp(full.location);
  // These servers share a host name, so the Job cannot tell that it copies another member.
  t.equal(second.base, full.location, "a differential of another member's base is exact too");

  await t.test(safety("each restore equals its source"), async (t) => {
    for (const { contents, location } of taken) {
      const { server } = await recovery.unpack(t, location);
      t.strictSame(await contentsOf(server), contents, location);
      await server.destroy();
    }
  });

  await t.test("backups in an offline tier stop no new backup", async (t) => {
    const { get } = FolderStore.prototype;
    const stored = await listObjectKeys(
      new FolderStore(`${folder}/store`),
      "",
      AbortSignal.timeout(60_000),
    );
    let offline = stored.filter((key) => key.startsWith(first.location));
    t.intercept(FolderStore.prototype, "get", {
      value(this: FolderStore, ...args: Parameters<typeof get>) {
        return offline.includes(args[0])
          ? Promise.reject(new StoreError("409 BlobArchived"))
          : get.apply(this, args);
      },
    });
    t.match(await recovery.createBackup(primary, { base: full.location }), { base: full.location });
    offline = stored;
    t.match(await recovery.createBackup(primary, { base: full.location }), {
      base: undefined,
      full: { because: /cannot be checked: 409 BlobArchived/, isBaseDamaged: undefined },
    });
  });

  await t.test("a backup of release 0.5.0 is no base", async (t) => {
    const released = new Recovery(folder, 17_970, await releasedPrograms(`${folder}/old`, "0.5.0"));
    const { location: old } = await released.createBackup(primary, { path: `${ROOT}/backups/old` });
    t.match(await recovery.createBackup(primary, { base: old }), {
      base: undefined,
      full: { because: /has no page hashes/ },
    });
  });

  await t.test(safety("pages that are written during the clone are no damage"), async (t) => {
    const formats = ["ROW_FORMAT = COMPRESSED", "COMPRESSION = 'zlib'", "COMPRESSION = 'lz4'", ""];
    for (const [at, format] of formats.entries()) {
      await createTable(primary, `busy${at}`, 2_000, format);
    }
    let isWriting = true;
    const write = async (): Promise<void> => {
      while (isWriting) {
        const table = `shop.busy${chance.below(formats.length)}`;
        await primary.query(
          `UPDATE ${table} SET body = REPEAT(RANDOM_BYTES(10), RAND() * 99) WHERE id % 10 = ${
            chance.below(10)
          }`,
        );
      }
    };
    const writing = write();
    const result = await recovery.createBackup(primary, { checkTables: true })
      .finally(() => isWriting = false);
    await writing;
    t.strictSame([result.warnings, result.full], [undefined, undefined]);
  });

  await t.test(safety("a damaged page on the donor fails the backup"), async (t) => {
    const donor = PORTS.slice(1).map((port) => stage.server(port)).find((one) => one !== primary)!;
    const table = (await listTables(primary, "large%")).at(-1);
    await donor.query(`DO WAIT_FOR_EXECUTED_GTID_SET('${await executed(primary)}', 60)`);
    const release = await donor.hold(`FLUSH TABLES shop.${table} FOR EXPORT`);
    const path = `${donor.directory}/data/shop/${table}.ibd`;
    const content = readFileSync(path);
    content[1000 * 16_384 + 5000]! ^= 1;
    writeFileSync(path, content, { flag: "r+" });
    release();
    const before = readdirSync(`${folder}/store`, { recursive: true }).filter(isManifest).length;
    for (const checkTables of [false, true]) {
      const error = await recovery.createBackup(primary, { checkTables }).then(
        () => "",
        describeError,
      );
      t.match(error, `page 1000 of shop/${table}.ibd has a wrong checksum`, error);
    }
    t.equal(readdirSync(`${folder}/store`, { recursive: true }).filter(isManifest).length, before);
  });
});

const isManifest = (name: unknown): boolean => String(name).endsWith("manifest.json");
