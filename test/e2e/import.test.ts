// `kubectl mysql import` and `export`: each form of a dump gives all three members the source's data.

import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync, zstdCompressSync } from "node:zlib";
import t, { type Test } from "tap";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../fixtures/mysqld/every-kind.ts";
import { renderOptionFile } from "../../src/mysql/accounts/accounts.ts";
import { safety } from "../safety.ts";
import { primaryOf, rootPassword, sql } from "./database.ts";
import * as forms from "./dump-forms.ts";
import { kubectlArgv } from "./kubectl.ts";
import { runPlugin } from "./run-plugin.ts";
import { makePrimary, standingCluster } from "./shared-cluster.ts";
import { untilSingleWorkers } from "./single-workers.ts";
import { waitFor } from "./wait.ts";

const MEMBERS = ["main-0", "main-1", "main-2"];
const SAMPLE_DATABASES = ["shop", "gröbe-Näme"];

type Source = { readonly databases: string[]; readonly queries: readonly string[] };
type Form = [name: string, content: Buffer | string, flags: string[], report: RegExp];

const withCrlf = (text: string): string => text.replaceAll("\n", "\r\n");

t.test("kubectl mysql import and export", async (t) => {
  const database = await standingCluster(t);
  const primary = await primaryOf(database);
  const folder = t.testdir();
  const plugin = (...args: string[]) => runPlugin(database.namespace, args, { limitMs: 240_000 });

  async function query(statements: readonly string[], member = primary): Promise<string[]> {
    const rows: string[] = [];
    for (const statement of statements) rows.push(...await sql(database, member, statement));
    return rows;
  }

  function importDump(content: Buffer | string, ...flags: string[]) {
    writeFileSync(join(folder, "dump"), content);
    return plugin("import", "main", join(folder, "dump"), ...flags);
  }

  async function mysqldump(...flags: string[]): Promise<Buffer> {
    const [program = "", ...args] = kubectlArgv();
    const exec = ["-n", database.namespace, "exec", "-i", primary, "-c", "mysql", "--"];
    const dump = ["mysqldump", "--defaults-file=/dev/stdin", "-h", "main-primary", "-R", "-E"];
    const input = renderOptionFile({ user: "root", password: await rootPassword(database) });
    const { status, stderr, stdout } = spawnSync(
      program,
      [...args, ...exec, ...dump, "--single-transaction", ...flags],
      { input, maxBuffer: 2 ** 27, timeout: 120_000 },
    );
    if (status !== 0) throw new Error(`mysqldump failed: ${stderr}`);
    return stdout;
  }

  /** Compares without waiting, because a successful import promises that all members are done. */
  async function importEach(t: Test, { databases, queries }: Source, rows: Form[]): Promise<void> {
    const expected = await query(queries);
    for (const [name, content, flags, stdout] of rows) {
      await query(databases.map((name) => `DROP DATABASE IF EXISTS \`${name}\``));
      t.match(await importDump(content, ...flags), { status: 0, stdout, stderr: /Loading/ }, name);
      const actual = await Promise.all(MEMBERS.map((member) => query(queries, member)));
      t.strictSame(actual, MEMBERS.map(() => expected), safety(`${name}: equal on all members`));
    }
  }

  await t.test("imports the output of export and of the real mysqldump", async (t) => {
    const accounts = "IF EXISTS reader, buyer, owner@localhost, gone@nowhere";
    t.teardown(() => query([`DROP USER ${accounts}`]));
    await query([`DROP USER ${accounts}`, "CREATE USER gone@nowhere", ...EVERY_KIND]);
    await untilSingleWorkers(database);
    await makePrimary(database, primary);
    const file = join(folder, "export.sql.zst");
    t.match(await plugin("export", "main", file), { status: 0, stdout: /gröbe-Näme, shop/ });
    const everything = await mysqldump("--all-databases");
    const hex = await mysqldump("--hex-blob", "--databases", ...SAMPLE_DATABASES);
    // The list of objects includes the accounts, so this shows if a dump overwrites them.
    await query(["DROP USER buyer"]);
    await importEach(t, { databases: SAMPLE_DATABASES, queries: [CHECKSUMS, WHAT_IS_THERE] }, [
      ["export, zstd", readFileSync(file), [], /^Imported \d+ statements, confirmed on main-0, /],
      [
        "all databases with GTIDs, gzip",
        gzipSync(everything, { level: 1 }),
        [],
        /SQL_LOG_BIN[^]*GTIDs[^]*system database mysql, [^]*mysql_innodb_cluster_metadata/,
      ],
      ["PowerShell", Buffer.from(`\ufeff${withCrlf(String(hex))}`, "utf16le"), [], /UTF-16/],
    ]);
  });

  await t.test("imports dumps in the formats of MySQL 5.7, MariaDB, phpMyAdmin and Adminer", async (t) => {
    await query(forms.LEGACY_SOURCE);
    const keyless = /invisible primary key my_row_id to legacy\.visits\./;
    await importEach(t, { databases: ["legacy"], queries: forms.LEGACY_CONTENT }, [
      ["MySQL 5.7, BOM and CRLF", `\ufeff${withCrlf(forms.MYSQL_5_7)}`, [], /MyISAM tables to/],
      ["MariaDB", forms.MARIADB, ["--database=legacy", "--definer=root"], /gone@10\.% with root/],
      ["phpMyAdmin", forms.PHPMYADMIN, ["--database=legacy"], keyless],
      ["Adminer, zstd", zstdCompressSync(forms.ADMINER), [], keyless],
    ]);
  });

  await t.test(safety("a dump that fails the check writes nothing"), async (t) => {
    // The GTIDs can change meanwhile, because the agent records the scheduled events.
    const look = () => query(["SHOW DATABASES", ...forms.LEGACY_CONTENT]);
    const before = await look();
    const cut = forms.MYSQL_5_7.slice(0, forms.MYSQL_5_7.indexOf("INSERT INTO `notes`"));
    t.match(await importDump(cut), { status: 1, stderr: /truncated.*\nNothing was imported/ });
    t.match(await importDump(forms.MARIADB, "--database=other"), {
      status: 1,
      stderr: /The DEFINER gone@10\.% does not exist.*line \d+/,
    });
    t.strictSame(await look(), before);
  });

  await t.test(safety("without a terminal, only --yes lets an import delete rows"), async (t) => {
    await query(["INSERT legacy.tickets VALUES (77)"]);
    const count = () => query(["SELECT COUNT(*) FROM legacy.tickets WHERE id = 77"]);
    const input = "DELETE FROM legacy.tickets WHERE id = 77;";
    const pipe = (...flags: string[]) =>
      runPlugin(database.namespace, ["import", "main", "-", ...flags], { input });
    t.match(await pipe(), { status: 1, stderr: /legacy\.tickets[^]*add --yes/ });
    t.strictSame(await count(), ["1"]);
    t.match(await pipe("--yes", "--strict"), { status: 0 });
    t.strictSame(await count(), ["0"]);
  });

  await t.test("a failure on the server is never reported as success", async (t) => {
    const rows: [name: string, script: string, stderr: RegExp][] = [
      [
        "an SQL error",
        "SET SQL_LOG_BIN=0;\n/* a\nb */\nDELIMITER $$\nDO\n1$$\nDELIMITER ;\n-- c\n" +
        "INSERT INTO tickets\nVALUES (1);\n",
        /line 9: error 1062: Duplicate entry/,
      ],
      [
        "an error before much more input",
        `DO x;\n${`DO '${"a".repeat(2 ** 20)}';\n`.repeat(50)}`,
        /line 1: error 1054/,
      ],
      [
        "text in the wrong encoding",
        "SET sql_mode = '';\nINSERT INTO notes VALUES (3, 'Zo\xeb!');\n",
        /Incorrect string value.* file's encoding/,
      ],
      ["a lost connection", "KILL CONNECTION_ID();\n", /line 1: /],
      [
        "no binary log",
        "SET @s = CONCAT('SET sql_', 'log_bin = 0'); PREPARE s FROM @s; EXECUTE s;",
        /on the primary only/,
      ],
    ];
    for (const [name, script, stderr] of rows) {
      const result = await importDump(Buffer.from(script, "latin1"), "--database=legacy");
      t.match(result, { status: 1, stdout: /^$/, stderr }, name);
    }
  });

  await t.test("a slow statement before much more input does not break an import", async (t) => {
    const rows = Array.from(
      { length: 600 },
      (_, id) => `INSERT note VALUES (${id}, '${"0".repeat(50_000)}');\n`,
    );
    const script = `CREATE TABLE note (id INT PRIMARY KEY, body TEXT); DO SLEEP(90);\n${
      rows.join("")
    }`;
    t.teardown(() => query(["DROP DATABASE slow"]));
    t.match(await importDump(script, "--database=slow"), { status: 0 });
    t.strictSame(await query(["SELECT COUNT(*) FROM slow.note"]), ["600"]);
  });

  await t.test(safety("after Ctrl-C, nothing runs on the server"), async (t) => {
    const running = () =>
      query(["SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO BENCH%'"]);
    const started = waitFor(
      "the statement",
      60_000,
      async () => (await running()).length > 0 || "not started",
    );
    const result = await runPlugin(database.namespace, ["import", "main", "-"], {
      input: "DO BENCHMARK(1e12, SHA2('a', 256));",
      interruptAfter: started,
    });
    t.match(result, { status: 1, stderr: /the load was interrupted\n/ });
    t.strictSame(await running(), []);
  });

  await t.test("an export goes through a pipe into a copy", async (t) => {
    const { stderr, stdout: input } = await plugin("export", "main", "-", "--database=legacy");
    t.match(stderr, /Exported legacy to the standard output/);
    t.teardown(() => query(["DROP DATABASE copy"]));
    t.match(
      await runPlugin(database.namespace, ["import", "main", "-", "--rename=legacy=copy"], {
        input,
      }),
      { status: 0, stdout: /checksums: 4/ },
    );
    t.strictSame(await query(["SELECT id FROM copy.tickets"]), ["1", "5"]);
  });

  await t.test("export keeps an existing file, and refuses a flag of import", async (t) => {
    t.match(await plugin("export", "main", join(folder, "dump")), { status: 1, stderr: /exists/ });
    t.match(await plugin("export", "main", "-", "--strict"), { status: 2, stderr: /--strict/ });
  });
});
