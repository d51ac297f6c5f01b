// The parts of `kubectl mysql import` that need no server. e2e/import.test.ts covers the rest.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough, Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { gzipSync, zstdCompressSync } from "node:zlib";
import t from "tap";
import type { StreamingProcess } from "../../../../src/mysql/pipe.ts";
import {
  ClientOutput,
  describeClientError,
} from "../../../../src/plugin/transfer/client-output.ts";
import { readDumpFile } from "../../../../src/plugin/transfer/dump-file.ts";
import { checkDump, importDump } from "../../../../src/plugin/transfer/import.ts";
import type { Members } from "../../../../src/plugin/transfer/members.ts";
import { createProgress } from "../../../../src/plugin/transfer/progress.ts";
import { END_MARKER, ImportScript } from "../../../../src/plugin/transfer/script.ts";
import { ADMINER, MARIADB, MYSQL_5_7, PHPMYADMIN } from "../../../e2e/dump-forms.ts";

const file = join(t.testdir(), "dump");
const OPTIONS = {
  file,
  database: "legacy",
  definer: "root",
  accounts: ["root@%", "root@localhost"],
  maxAllowedPacket: 2 ** 20,
  progress: () => {},
};
const SQL = "DO 'Zoë 🐬';\nDO 2;\n";

async function readStatements(content: Buffer | string): Promise<string> {
  writeFileSync(file, content);
  let text = "";
  for await (const items of readDumpFile(file, { onProgress: () => {} })) {
    text += items.map((item) => `${item.text};\n`).join("");
  }
  return Buffer.from(text, "latin1").toString();
}

function check(content: string): Promise<string[]> {
  writeFileSync(file, content);
  return checkDump(OPTIONS);
}

t.test("compression and encoding are recognised by content", async (t) => {
  const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
  const halves = [SQL.slice(0, 3), SQL.slice(3)];
  const skippableFrame = Buffer.from("502a4d1802000000abcd", "hex");
  const rows: [string, Buffer | string][] = [
    ["plain", SQL],
    ["BOM", `\ufeff${SQL}`],
    ["UTF-16LE", utf16(`\ufeff${SQL}`)],
    ["UTF-16LE without a BOM", utf16(SQL)],
    ["UTF-16BE", utf16(`\ufeff${SQL}`).swap16()],
    ["gzip of UTF-16", gzipSync(utf16(`\ufeff${SQL}`))],
    ["two gzip members", Buffer.concat(halves.map((half) => gzipSync(half)))],
    ["zstd frames", Buffer.concat([skippableFrame, ...halves.map((h) => zstdCompressSync(h))])],
  ];
  for (const [name, content] of rows) t.equal(await readStatements(content), SQL, name);
});

t.test("an unusable file is refused", async (t) => {
  const tar = Buffer.alloc(1024);
  tar.write("dump.sql");
  tar.write("ustar", 257);
  const rows: [string, Buffer, RegExp][] = [
    ["cut gzip", gzipSync(SQL).subarray(0, -4), /truncated or damaged/],
    ["cut zstd", zstdCompressSync(SQL).subarray(0, -1), /truncated/],
    ["text after zstd", Buffer.concat([zstdCompressSync(SQL), Buffer.from(SQL)]), /damaged/],
    ["cut UTF-16", Buffer.from(SQL, "utf16le").subarray(0, -1), /truncated or damaged/],
    ["zip", Buffer.from("PK\x03\x04"), /unpack it first/],
    ["tar.gz", gzipSync(tar), /unpack it first/],
  ];
  for (const [name, content, message] of rows) {
    await t.rejects(readStatements(content), { message }, name);
  }
  await t.rejects(check("-- nothing\n"), { message: /no SQL statement/ });
  await t.rejects(checkDump({ ...OPTIONS, file: `${file}.missing` }), {
    message: /cannot be read/,
  });
});

t.test("a dump is refused if it is cut at any line after its header", async (t) => {
  for (const [name, dump] of Object.entries({ ADMINER, MARIADB, MYSQL_5_7, PHPMYADMIN })) {
    await t.resolves(check(dump), name);
    const lines = dump.trimEnd().split("\n");
    const accepted: number[] = [];
    for (let count = 4; count < lines.length; count++) {
      const outcome = await check(lines.slice(0, count).join("\n")).catch(String);
      if (!/truncated/.test(String(outcome))) accepted.push(count);
    }
    t.strictSame(accepted, [], name);
  }
  await t.rejects(check(`-- MySQL dump 10.13\n${MARIADB}`), { message: /^line 1: .* truncated/ });
  t.match(await check(SQL), [/no known closing line/]);
});

t.test("the report lists each kind of change once", async (t) => {
  t.strictSame(await check(PHPMYADMIN), [
    "Committed each statement separately, because a group limits the size of a transaction (line 3).",
    "Converted MyISAM tables to InnoDB (line 8).",
    "Made the AUTO_INCREMENT column of legacy.tickets its primary key (line 35).",
    "Added the invisible primary key my_row_id to legacy.visits (line 9).",
  ]);
});

t.test("the script skips all parts of a long INSERT, and quotes the flags", async (t) => {
  const script = new ImportScript({ ...OPTIONS, database: "a`; b" });
  t.match(String(script.start()), "USE `a``; b`;");
  const output = script.push([
    { kind: "statement", text: "INSERT INTO mysql.user VALUES (", line: 1 },
    { kind: "continuation", text: "1)", line: 1, terminator: ";" },
    { kind: "statement", text: "INSERT INTO t VALUES (", line: 3 },
    { kind: "continuation", text: "2)", line: 3, terminator: ";" },
  ]);
  t.equal(String(output), "\n\nINSERT INTO t VALUES (2);");
  t.throws(() => new ImportScript({ ...OPTIONS, database: "mysql" }), { message: /--database/ });
  t.throws(() => new ImportScript({ ...OPTIONS, definer: "nobody" }), { message: /nobody@%/ });
});

t.test("the check refuses a statement above max_allowed_packet, unless it is skipped", async (t) => {
  const insert = (table: string, bytes: number) =>
    `INSERT INTO ${table} VALUES ('${"a".repeat(bytes)}');\n`;
  await t.rejects(check(SQL + insert("t", 2 ** 21) + SQL), { message: /line 3 .* at least 3M$/ });
  await t.resolves(check(insert("t", 2 ** 19).repeat(3) + insert("mysql.t", 2 ** 21)));
});

t.test("changed values and skipped rows are counted by column and key", async (t) => {
  const output = new ClientOutput();
  output.push("Warning (Code 1681): Integer display width is deprecated");
  for (const row of [1, 2]) {
    output.push(`Warning (Code 1265): Data truncated for column 'e' at row ${row}`);
    output.push(`Warning (Code 1062): Duplicate entry '${row}' for key 't.PRIMARY'`);
  }
  t.strictSame(output.describeChanges(), [
    "Warning: the server changed values: Data truncated for column 'e' (at least 2).",
    "Warning: the server skipped rows: Duplicate entry for key 't.PRIMARY' (at least 2).",
  ]);
  for (let column = 0; column < 100; column++) {
    output.push(`Warning (Code 1264): Out of range value for column 'c${column}' at row 1`);
  }
  t.strictSame(output.describeChanges().slice(20), [
    "Warning: the server changed or skipped other data (at least 82).",
  ]);
});

t.test("constraints, NULLs and rounding are reported too", async (t) => {
  const rows = [
    [
      "Warning (Code 1452): Cannot add or update a child row",
      "skipped rows: Cannot add or update a child row",
    ],
    [
      "Warning (Code 3819): Check constraint 'c' is violated.",
      "skipped rows: Check constraint 'c' is violated.",
    ],
    [
      "Warning (Code 1526): Table has no partition for value 9",
      "skipped rows: Table has no partition for value",
    ],
    ["Warning (Code 1048): Column 'n' cannot be null", "changed values: Column 'n' cannot be null"],
    [
      "Note (Code 1265): Data truncated for column 'd' at row 2",
      "changed values: Data truncated for column 'd'",
    ],
    [
      "Note (Code 1292): Incorrect date value: '2020-01-01 10:00' for column 'd' at row 1",
      "changed values: Incorrect date value for column 'd'",
    ],
  ] as const;
  for (const [line, change] of rows) {
    const output = new ClientOutput();
    output.push("Note (Code 1051): Unknown table 'shop.t'");
    output.push(line);
    t.strictSame(output.describeChanges(), [`Warning: the server ${change} (at least 1).`]);
  }
});

t.test("describeClientError() gives the dump's line and the client's error", async (t) => {
  const rows: [code: number | null, stderr: string, expected: RegExp][] = [
    [
      1,
      "ERROR 3100 (HY000) at line 8: hook\nexit code 1",
      /^line 7: error 3100: hook \(.*Limit\)$/,
    ],
    [1, "ERROR 1044 (42000) at line 1: denied", /^error 1044: denied$/],
    [1, "error: pod not found\n", /^error: pod not found$/],
    [null, "", /ended early, with a signal/],
  ];
  for (const [code, stderr, expected] of rows) {
    t.match(describeClientError({ code, stderr }), expected);
  }
});

t.test("progress is written for a new activity, and then every two seconds", async (t) => {
  const lines: string[] = [];
  const times = [0, 1999, 2000, 2001];
  const progress = createProgress({ monotonic: () => times.shift() ?? 0 }, (l) => lines.push(l));
  for (const mebibytes of [1, 2, 3]) progress("Loading", mebibytes * 2 ** 20, 4 * 2 ** 20);
  progress("Waiting");
  t.strictSame(lines, [
    "Loading: 1.0 of 4.0 MiB (25%)\n",
    "Loading: 3.0 of 4.0 MiB (75%)\n",
    "Waiting\n",
  ]);
});

type Answers = { isOnline?: boolean; lastRow?: string; secondary?: string; preemptive?: string };

/** Two members whose clients exit with code 0 after giving these answers. */
function scriptedMembers(
  { isOnline = true, lastRow = `${END_MARKER}\t1\ta:1-5\n`, secondary = "0\n", preemptive = "ON" }:
    Answers,
): Members {
  function answer(text: string): StreamingProcess {
    const stdout = new PassThrough().end(text);
    const stdin = new Writable({ write: (_chunk, _encoding, done) => done() });
    const end = finished(stdout).then(() => ({ code: 0, stderr: "" }));
    return { stdin, stdout, end };
  }
  return {
    list: () => [{ name: "main-0", isOnline: true }, { name: "main-1", isOnline }],
    startDump: () => answer(""),
    startClient(flags, member) {
      if (member !== undefined) return answer(member === "main-1" ? secondary : "0\n");
      return answer(flags.includes("--show-warnings") ? lastRow : `1024\t${preemptive}\nroot@%\n`);
    },
  };
}

t.test("an import succeeds only if the script ends and every member confirms it", async (t) => {
  writeFileSync(file, SQL);
  t.match(await importDump(scriptedMembers({}), OPTIONS), /confirmed on main-0, main-1\.\n$/);
  const rows: [Answers, RegExp][] = [
    [{ isOnline: false }, /main-1 is not ONLINE, so nothing was imported/],
    [{ lastRow: "" }, /the client ended early/],
    [{ secondary: "1\n" }, /main-1 has not applied the dump[^]*not every member has confirmed/],
  ];
  for (const [answers, message] of rows) {
    await t.rejects(importDump(scriptedMembers(answers), OPTIONS), { message }, String(message));
  }
});

t.test("a large import warns first if the group's memory use has no bound", async (t) => {
  const large = `${SQL}${`-- ${"x".repeat(1020)}\n`.repeat(9000)}`;
  const rows = [[large, "OFF", true], [large, "NULL", true], [large, "ON", false], [
    SQL,
    "OFF",
    false,
  ]] as const;
  for (const [content, preemptive, warns] of rows) {
    writeFileSync(file, content);
    const lines: string[] = [];
    await importDump(scriptedMembers({ preemptive }), {
      ...OPTIONS,
      progress: (line) => lines.push(line),
    });
    t.equal(
      lines[0]?.includes("preemptiveGarbageCollection"),
      warns,
      `${content.length} ${preemptive}`,
    );
  }
});
