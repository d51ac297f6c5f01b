// Which statements are removed from a dump before it is loaded, and when a dump is complete.

import t from "tap";
import { assertDumpComplete, DumpEndCheck, DumpLoadFilter } from "../../../src/backup/dump-text.ts";
import { Chance } from "../../model/random.ts";

const SET = "'11111111-1111-1111-1111-111111111111:1-5,\n22222222-1111-1111-1111-111111111111:1-5'";
const DUMP: readonly [text: string, isKept: boolean][] = [
  ["-- MySQL dump 10.13\n\n", true],
  ["SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN;\n", true],
  ["SET @@SESSION.SQL_LOG_BIN= 0;\n", false],
  ["\n--\n-- GTID state at the beginning of the backup \n--\n\n", true],
  [`SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ ${SET};\n`, false],
  [
    "INSERT INTO `t` VALUES ('SET @@SESSION.SQL_LOG_BIN= 0;\\nSET @@GLOBAL.GTID_PURGED=1;');\n",
    true,
  ],
  ["DELIMITER ;;\n", true],
  ["CREATE PROCEDURE p () BEGIN\nSET @@SESSION.SQL_LOG_BIN= 0;\nEND ;;\n", true],
  ["DELIMITER ;\n", true],
  ["SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;\n", false],
  ["-- Dump completed", true],
];

t.test("only mysqldump's own GTID statements are removed, however the input is split", (t) => {
  const text = Buffer.from(DUMP.map(([part]) => part).join(""));
  const expected = DUMP.filter(([, isKept]) => isKept).map(([part]) => part).join("");
  let wrong: object | undefined;
  for (let seed = 1; seed <= 300; seed++) {
    const chance = new Chance(seed);
    const filter = new DumpLoadFilter();
    let kept = "";
    for (let at = 0; at < text.length;) {
      const length = 1 + chance.below(seed % 2 === 0 ? 5 : 200);
      kept += filter.push(text.subarray(at, at + length));
      at += length;
    }
    kept += filter.end();
    wrong ??= kept === expected ? undefined : { seed, kept };
  }
  t.equal(wrong, undefined, "300 ways to split it");
  t.end();
});

t.test("assertDumpComplete() throws if mysqldump failed or left no closing line", (t) => {
  const end = "-- Dump completed on 2026-01-02  3:04:05\n";
  t.doesNotThrow(() => assertDumpComplete({ code: 0, stderr: "" }, end));
  const rows: [string, { code: number | null; stderr: string }, string, RegExp][] = [
    [
      "an error",
      { code: 2, stderr: "[Warning] x\nmysqldump: Got error: 1\n" },
      end,
      /Got error: 1$/,
    ],
    ["killed", { code: null, stderr: "" }, "", /ended with a signal/],
    ["no closing line", { code: 0, stderr: "" }, "INSERT", /ended with exit code 0/],
  ];
  for (const [name, given, text, message] of rows) {
    t.throws(() => assertDumpComplete(given, text), { message }, name);
  }
  t.end();
});

function isComplete(text: string, chance: Chance): boolean {
  const data = Buffer.from(text);
  const check = new DumpEndCheck();
  for (let at = 0; at < data.length;) {
    const length = 1 + chance.below(data.length / 4);
    check.push(data.subarray(at, at + length));
    at += length;
  }
  return check.end();
}

t.test("a dump is complete only with its closing line, wherever it is cut", async (t) => {
  const body = "-- MySQL dump 10.13\nINSERT INTO `t` VALUES ('\\n-- Dump completed\\n');\n" +
    "DELIMITER ;;\nCREATE PROCEDURE p () BEGIN\n-- Dump completed\nEND ;;\nDELIMITER ;\n\n";
  const closed = `${body}-- Dump completed on 2026-01-02  3:04:05\n`;
  const enabling = "ALTER DEFINER = `a`@`%` EVENT `gröbe`.`a ``b``\nc` ENABLE;\n";
  const chance = new Chance(1);
  const rows: [name: string, text: string, expected: boolean][] = [
    ["of the original operator", closed, true],
    ["with CRLF", closed.replaceAll("\n", "\r\n"), true],
    ["long", "DO 0;\n".repeat(500_000) + closed, true],
    ["of an earlier version, with events last", closed + enabling.repeat(2000), true],
    ["cut in those events", closed + enabling.slice(0, -5), false],
    ["followed by half of another", `${closed}DROP TABLE t;\n`, false],
  ];
  for (const [name, text, expected] of rows) t.equal(isComplete(text, chance), expected, name);
  const cuts = Array.from({ length: body.length + 1 }, (_, length) => body.slice(0, length));
  t.strictSame(cuts.filter((cut) => isComplete(cut, chance)), []);
});
