import t from "tap";
import { maskSql } from "../../../../../src/mysql/dump/lexer.ts";
import {
  type DumpItem,
  StatementReader,
} from "../../../../../src/mysql/dump/source/statement-reader.ts";
import { Chance } from "../../../../model/random.ts";

function read(text: string, chunkBytes = (): number => Infinity): DumpItem[] {
  const data = Buffer.from(text, "latin1");
  const reader = new StatementReader();
  const items: DumpItem[] = [];
  for (let at = 0; at < data.length;) {
    items.push(...reader.push(data.subarray(at, at += chunkBytes())));
  }
  return [...items, ...reader.end()];
}

/** Each statement as `LINE:TEXT`. */
function statementsOf(items: readonly DumpItem[]): string[] {
  return items.flatMap((item) =>
    item.kind === "statement" ? `${item.place.slice(5)}:${item.sql.text}` : []
  );
}

t.test("statements end where the mysql client ends them", async (t) => {
  const rows: [name: string, text: string, expected: string[]][] = [
    ["several on a line", "DO 1; DO 2;;\n\nDO\n3;", ["1:DO 1", "1:DO 2", "3:DO\n3"]],
    ["CRLF", "DELIMITER ;;\r\nDO 1;;\r\nDELIMITER ;\r\nDO 2;\r\n", ["2:DO 1", "4:DO 2"]],
    ["quotes", "DO ';\\';', \";\", `\\`;", ["1:DO ';\\';', \";\", `\\`"]],
    ["continued lines", "DO \\\n1,\\\r\n'\\\n'; \\\nDO 2;", ["1:DO  \n1, \r\n'\\\n'", "5:DO 2"]],
    ["two minus signs", "DO 1--1;", ["1:DO 1--1"]],
    ["comments", "--x;\n/* ;\n */ DO # ';\n1; -- end", ["3:DO # ';\n1"]],
    ["a version comment", "/*!40101 SET a = '*/;' */;", ["1:/*!40101 SET a = '*/;' */"]],
    ["MariaDB's sandbox markers", "/*!999999\\- a */\n/*M!999999\\- a */\nDO 1;", ["3:DO 1"]],
    ["a column named delimiter", "SELECT\ndelimiter x;", ["1:SELECT\ndelimiter x"]],
    ["commands", "use my-shop\nDO 1\\Gquit\nDO 2;", ["1:use `my-shop`", "2:DO 1"]],
    ["a BOM after concatenation", "DO 1;\xef\xbb\xbfDO 2;", ["1:DO 1", "1:DO 2"]],
    ["ANSI_QUOTES", 'SET sql_mode=ANSI;DO "\\";', ["1:SET sql_mode=ANSI", '1:DO "\\"']],
    [
      "a restored character set",
      "SET NAMES gbk;SET @a=@@character_set_client, NAMES utf8;SET character_set_client=@a;DO '\x95\\';",
      [
        "1:SET NAMES gbk",
        "1:SET @a=@@character_set_client, NAMES utf8",
        "1:SET character_set_client=@a",
        "1:DO '\x95\\'",
      ],
    ],
    [
      "a block",
      "DELIMITER //\nDO 1;\nCREATE PROCEDURE p () REPEAT DO 2; UNTIL end END REPEAT; DO 3;//",
      ["2:DO 1", "3:CREATE PROCEDURE p () REPEAT DO 2; UNTIL end END REPEAT", "3:DO 3"],
    ],
    ["NULL", "DO \\N;", ["1:DO \\N"]],
    ["a warning", "mysqldump: [Warning] it's insecure\nDO 1;", ["2:DO 1"]],
    [
      "NO_BACKSLASH_ESCAPES, until the mode is restored",
      "SET sql_mode='NO_BACKSLASH_ESCAPES';DO '\\';SET @sql_mode=1;DO '\\';SET sql_mode=@a;DO '\\'';",
      [
        "1:SET sql_mode='NO_BACKSLASH_ESCAPES'",
        "1:DO '\\'",
        "1:SET @sql_mode=1",
        "1:DO '\\'",
        "1:SET sql_mode=@a",
        "1:DO '\\''",
      ],
    ],
  ];
  for (const [name, text, expected] of rows) t.strictSame(statementsOf(read(text)), expected, name);
});

t.test("an error names the line and the cause", async (t) => {
  const rows: [text: string, message: RegExp][] = [
    ["DO 1;\nDO\n'a;", /^line 2: the file is truncated: it ends inside this statement/],
    ["INSERT t VALUES (1),", /truncated/],
    ["DO 1;\r-- a\rDO 2;\r", /lines end in CR/],
    ["INSERT t VALUES (1", /truncated/],
    ["\n/* a", /^line 2: the file is truncated/],
    ["DO 1;\nsystem ls", /^line 2: "system" is not SQL/],
    ["\nDO 1 \\! ls", /^line 2: "\\!" is not SQL/],
    ["DO \\\n1,\n2 \\ \n;", /^line 3: "\\" is not SQL/],
    ["DELIMITER\n", /^line 1: DELIMITER needs/],
    ["DO 1;\nmysqldump: Error 2013: Lost connection\n", /^line 2: .* Lost connection$/],
  ];
  for (const [text, message] of rows) t.throws(() => read(text), { message }, String(message));
});

t.test("a string with millions of escapes is one statement", async (t) => {
  const insert = `INSERT INTO t VALUES ('${"a\\'".repeat(3_000_000)}')`;
  t.ok(statementsOf(read(`${insert};`, () => 4096)).join() === `1:${insert}`);
});

/** Pieces that would end a statement, string or comment if they were read in the wrong context. */
const TRAPS = [";", ";;", "$$", "//", "-- ", "#", "/*", "\n", "\r\n", "\nDELIMITER x\n", "\0\xa0"];

/** A random dump, its statements, and the offsets that lie inside a statement. */
function generateDump(chance: Chance): { text: string; expected: string[]; inside: number[] } {
  const pick = (all: readonly string[]): string => chance.of(all) ?? "";
  const some = (limit: number, make: () => string): string =>
    Array.from({ length: chance.below(limit) }, make).join("");
  const traps = (...more: string[]): string => some(30, () => pick([...TRAPS, ...more]) + " ");
  const lineComment = (): string =>
    `${pick(["-- ", "#"])}${traps("'", "`", "\\").replace(/[\r\n]/g, "")}\n`;
  const blockComment = (): string => `/* ${traps("'", '"', "\\")}*/`;
  const tokens: readonly (() => string)[] = [
    () => `'${traps("\\'", "''", "\\\\", '"', "`", "*/")}'`,
    () => `"${traps('\\"', '""', "\\\\", "'")}"`,
    () => `\`${traps("``", "\\", "'")}\``,
    () => pick(["1--1", "a/b", "\\N", "\n", "/*!50003 a */", "\xc3\xa0"]),
    lineComment,
    blockComment,
  ];
  let text = "";
  let delimiter = ";";
  const expected: string[] = [];
  const inside: number[] = [];
  for (let count = chance.below(8); count >= 0; count--) {
    text += some(3, () => pick(["\n", " ", "\r\n", lineComment(), blockComment()]));
    if (chance.is(0.3)) text += `\nDELIMITER ${delimiter = pick([";", ";;", "$$", "//"])}\n`;
    const statement = pick(["INSERT ", "CREATE ", "/*!50001 DO */ "]) +
      some(8, () => `${chance.of(tokens)?.()} `);
    expected.push(`${text.split("\n").length}:${statement}`);
    inside.push(text.length + 1 + chance.below(statement.length));
    text += statement + delimiter;
  }
  return { text, expected, inside };
}

t.test("random dumps are split and masked correctly, and truncation is detected", async (t) => {
  const failures = { read: [] as number[], masked: [] as number[], cut: [] as number[] };
  for (let seed = 1; seed <= 500; seed++) {
    const chance = new Chance(seed);
    const { expected, inside, text } = generateDump(chance);
    const chunkBytes = (): number => 1 + chance.below(seed % 2 === 0 ? 4 : 300);
    const matches = (items: DumpItem[]): boolean =>
      JSON.stringify(statementsOf(items)) === JSON.stringify(expected);
    const items = read(text, chunkBytes);
    if (!matches(items)) failures.read.push(seed);
    if (expected.some((one) => maskSql(one).length !== one.length || /[;#$]/.test(maskSql(one)))) {
      failures.masked.push(seed);
    }
    try {
      const cut = read(text.slice(0, chance.of(inside)), chunkBytes);
      if (!cut.some(({ kind }) => kind === "note")) failures.cut.push(seed);
    } catch (error) {
      if (!/truncated/.test(String(error))) throw error;
    }
  }
  t.strictSame(failures.read, [], "every statement and its line are found, for any chunk sizes");
  t.strictSame(failures.masked, [], "a mask hides all strings and comments");
  t.strictSame(failures.cut, [], "a cut inside a statement is noticed");
});
