// The check of a backup's pages, on files that real servers have written. Healthy files of every
// kind pass, and damage is found wherever MySQL's innochecksum finds it. PAGE_FAULTS is the
// number of faults for each file.

import { spawnSync } from "node:child_process";
import { copyFileSync, globSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { PageChecker } from "../../src/backup/create/check-pages.ts";
import { uploadDataDirectory } from "../../src/backup/pack.ts";
import { pathsInDataDirectory } from "../../src/backup/server-files.ts";
import { listInnodbFiles } from "../../src/mysql/pages/files.ts";
import { parseTablespaceHeader } from "../../src/mysql/pages/classify.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(900_000);
const signal = AbortSignal.timeout(900_000);
/** The purge rewrites some pages later, which must not lose their checksum. */
const ALGORITHMS = ["none", "innodb", "crc32"];
const FAULTS_PER_FILE = Number(process.env["PAGE_FAULTS"] ?? 12);
const [INNOCHECKSUM = "", ...LOADER_ARGS] = programCommand(
  findServerRoot(),
  "usr/bin/innochecksum",
);

function formatsFor(pageKb: number): Record<string, string> {
  const blockSizes = pageKb > 16 ? [] : [1, 2, 4, 8, 16].filter((kb) => kb <= pageKb);
  return {
    redundant: "ROW_FORMAT = REDUNDANT",
    compact: "ROW_FORMAT = COMPACT",
    dynamic: "ROW_FORMAT = DYNAMIC",
    // A page must be larger than a block of the file system.
    ...pageKb > 4 && { zlib: "COMPRESSION = 'zlib'", lz4: "COMPRESSION = 'lz4'" },
    ...Object.fromEntries(blockSizes.map((kb) => [`block${kb}`, `KEY_BLOCK_SIZE = ${kb}`])),
  };
}

async function createTable(server: Mysqld, name: string, format: string, rows = 300) {
  await server.query(
    `CREATE TABLE ${name} (id INT PRIMARY KEY, n INT, body BLOB, KEY (n)) ${format}`,
  );
  await server.query(
    `INSERT ${name} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    SELECT i, i * 7 % 100, CONCAT(RANDOM_BYTES(50), REPEAT(i, IF(i % 50, 100, 20000))) FROM n`,
  );
  await server.query(`DELETE FROM ${name} WHERE id BETWEEN 100 AND 150`);
}

/** Writes the table's pages with the current checksum algorithm, and runs `meanwhile`. */
async function flush(server: Mysqld, table: string, meanwhile = () => {}): Promise<void> {
  const release = await server.hold(`FLUSH TABLES ${table} FOR EXPORT`);
  meanwhile();
  release();
}

async function fill(server: Mysqld, pageKb: number): Promise<void> {
  for (const algorithm of ALGORITHMS) {
    await server.query(`CREATE DATABASE \`${algorithm}\``);
    await server.query(`SET GLOBAL innodb_checksum_algorithm = '${algorithm}'`);
    for (const [name, format] of Object.entries(formatsFor(pageKb))) {
      await createTable(server, `\`${algorithm}\`.${name}`, format);
      await flush(server, `\`${algorithm}\`.${name}`);
    }
  }
  await server.query("CREATE DATABASE other");
  await server.query("CREATE TABLESPACE general ADD DATAFILE 'general.ibd'");
  await createTable(server, "other.shared", "TABLESPACE general");
  await createTable(server, "other.parts", "PARTITION BY HASH (id) PARTITIONS 2");
  // It reaches into the system tablespace's second file.
  await createTable(server, "other.system", "TABLESPACE innodb_system");
  await server.query("INSERT other.system VALUES (0, 0, NULL)");
  await server.query("ALTER TABLE other.system MODIFY body LONGBLOB");
  await server.query("UPDATE other.system SET body = REPEAT('x', 30e6) WHERE id = 0");
  await server.query(`CREATE TABLE other.search (id INT PRIMARY KEY, words TEXT,
    place POINT NOT NULL SRID 0, FULLTEXT (words), SPATIAL KEY (place))`);
  await server.query(
    "INSERT other.search SELECT id, HEX(LEFT(body, 50)), POINT(id, n) FROM other.parts",
  );
  // An import changes the tablespace's ID in all pages, also in freed ones.
  await server.query("CREATE TABLE other.imported LIKE crc32.dynamic");
  await server.query("ALTER TABLE other.imported DISCARD TABLESPACE");
  const data = `${server.directory}/data`;
  await flush(server, "crc32.dynamic", () => {
    for (const suffix of ["ibd", "cfg"]) {
      copyFileSync(`${data}/crc32/dynamic.${suffix}`, `${data}/other/imported.${suffix}`);
    }
  });
  await server.query("ALTER TABLE other.imported IMPORT TABLESPACE");
}

/** Returns the damaged file, and the numbers of the pages that were changed. */
function damage(healthy: Buffer, pageBytes: number, chance: Chance): [Buffer, number[]] {
  const file = Buffer.from(healthy);
  const pageOf = (number: number) => healthy.subarray(number * pageBytes, (number + 1) * pageBytes);
  const all = Array.from({ length: healthy.length / pageBytes }, (_, number) => number);
  const used = all.filter((number) => pageOf(number).some(Boolean));
  const [first = 0, second = 0] = chance.shuffled(chance.is(0.9) ? used : all);
  const kind = chance.pick({ swap: 2, header: 2, trailer: 1, start: 2, anywhere: 2 });
  if (kind === "swap") {
    pageOf(first).copy(file, second * pageBytes);
    pageOf(second).copy(file, first * pageBytes);
    return [file, [first, second]];
  }
  const offsets = {
    header: chance.below(62),
    trailer: pageBytes - 1 - chance.below(8),
    start: chance.below(400),
    anywhere: chance.below(pageBytes),
  };
  file[first * pageBytes + offsets[kind]]! ^= 1 + chance.below(255);
  return [file, [first]];
}

for (const pageKb of [4, 8, 16, 32, 64]) {
  t.test(`pages of ${pageKb} KiB`, async (t) => {
    const folder = t.testdir({ store: {}, one: {} });
    const server = await startMysqld({
      port: 17_975,
      serverId: 1,
      fixed: {
        "innodb-page-size": `${pageKb}K`,
        "innodb-data-file-path": "ibdata1:24M;ibdata2:12M:autoextend",
      },
      options: { "innodb-log-buffer-size": "16M", "innodb-buffer-pool-size": "128M" },
    });
    t.teardown(() => server.destroy());
    await fill(server, pageKb);
    const files = pathsInDataDirectory(await withSession(server, listInnodbFiles));
    await server.stop();
    const data = `${server.directory}/data`;
    const copy = {
      donor: "main-1",
      innodbPageSize: pageKb * 1024,
      files,
      systemFiles: ["ibdata1", "ibdata2"],
    };
    const pages = await PageChecker.open(data, copy);
    const place = { store: new FolderStore(`${folder}/store`), folder: "b", pages };
    await t.resolves(uploadDataDirectory(data, place, signal), safety("healthy files pass"));
    t.ok(pages.unchecked?.count, "pages without a checksum are reported");

    /** Returns the error for a data directory in which `content` is the only table. */
    const judge = async (content: Buffer): Promise<[error: string, unchecked: number]> => {
      writeFileSync(`${folder}/one/t.ibd`, content);
      const one = await PageChecker.open(`${folder}/one`, {
        ...copy,
        files: ["t.ibd"],
        systemFiles: [],
      });
      try {
        one.check(content, { path: "t.ibd", position: 0, offset: 0, length: content.length });
        return ["", one.unchecked?.count ?? 0];
      } catch (error) {
        return [String(error), 0];
      }
    };
    const isRefusedByMysql = (): boolean =>
      spawnSync(INNOCHECKSUM, [...LOADER_ARGS, `${folder}/one/t.ibd`], { timeout: 20_000 })
        .status !== 0;
    const chance = new Chance(pageKb);
    const counts = { faults: 0, mysql: 0, ours: 0 };
    const missed: string[] = [];
    for (const path of globSync(`{${ALGORITHMS}}/*.ibd`, { cwd: data }).sort()) {
      const healthy = readFileSync(`${data}/${path}`);
      const [error, unchecked] = await judge(healthy);
      t.strictSame(
        [error, unchecked > 0, isRefusedByMysql()],
        ["", path.startsWith("none/"), false],
        path,
      );
      const { pageBytes } = parseTablespaceHeader(healthy, copy.innodbPageSize);
      for (let round = 0; round < FAULTS_PER_FILE; round++) {
        const [damaged, numbers] = damage(healthy, pageBytes, chance);
        const [found] = await judge(damaged);
        const isRefused = isRefusedByMysql();
        counts.faults++;
        counts.mysql += Number(isRefused);
        counts.ours += Number(found !== "");
        const isSwap = numbers.length === 2 && !damaged.equals(healthy);
        // A damaged page 0 makes the other pages look wrong too.
        const named = Number(/page (\d+) of t\.ibd/.exec(found)?.[1]);
        const isNamed = numbers.includes(named) || numbers.includes(0) && found !== "";
        if ((isRefused || isSwap || found) && !isNamed) {
          missed.push(`${path} ${numbers} ${round}: ${found}`);
        }
      }
    }
    t.strictSame(missed, [], safety(`damaged pages are named: ${JSON.stringify(counts)}`));
    t.ok(counts.mysql > counts.faults / 4, "innochecksum finds many of the faults");
  });
}
