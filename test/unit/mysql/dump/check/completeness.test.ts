import t from "tap";
import {
  type ClosingLine,
  CompletenessCheck,
} from "../../../../../src/mysql/dump/check/completeness.ts";
import { DumpError } from "../../../../../src/mysql/dump/error.ts";
import { StatementReader } from "../../../../../src/mysql/dump/source/statement-reader.ts";
import { ADMINER, MARIADB, MYSQL_5_7, PHPMYADMIN } from "../../../../e2e/dump-forms.ts";

function isComplete(text: string, closingLine: ClosingLine = "expected"): boolean {
  const [reader, check] = [new StatementReader(), new CompletenessCheck(closingLine)];
  try {
    for (const item of [...reader.push(Buffer.from(text)), ...reader.end()]) check.push(item);
    check.end();
    return true;
  } catch (error) {
    if (error instanceof DumpError) return false;
    throw error;
  }
}

t.test("a dump is refused if it is cut at any line after its header", async (t) => {
  const HEIDISQL = `-- HeidiSQL Version: 12.6\n${"DO 1;\n".repeat(4)}` +
    "/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;";
  for (
    const [name, dump] of Object.entries({ ADMINER, HEIDISQL, MARIADB, MYSQL_5_7, PHPMYADMIN })
  ) {
    const cuts = dump.trimEnd().split("\n").map((_, at, all) => all.slice(0, at + 1).join("\n"));
    t.strictSame(cuts.slice(3).filter((cut) => isComplete(cut)), [dump.trimEnd()], name);
  }
  t.notOk(isComplete(`-- MySQL dump 10.13\n${MARIADB}`));
  t.notOk(isComplete("-- nothing\n"));
  t.ok(isComplete("-- MySQL dump 10.13\nDO 1;", "optional"));
});

t.test("a stored dump is complete only with its closing line, wherever it is cut", async (t) => {
  const body = "-- MySQL dump 10.13\nINSERT INTO `t` VALUES ('\\n-- Dump completed\\n');\n" +
    "DELIMITER ;;\nCREATE PROCEDURE p () BEGIN\n-- Dump completed\nEND ;;\nDELIMITER ;\n\n";
  const closed = `${body}-- Dump completed on 2026-01-02  3:04:05\n`;
  const enabling = "ALTER DEFINER = `a`@`%` EVENT `gröbe`.`a ``b``\nc` ENABLE;\n";
  const rows: [name: string, text: string, expected: boolean][] = [
    ["of the original operator", closed, true],
    ["with CRLF", closed.replaceAll("\n", "\r\n"), true],
    ["long", "DO 0;\n".repeat(5_000) + closed, true],
    ["of an earlier version, with events last", closed + enabling.repeat(2000), true],
    ["cut in those events", closed + enabling.slice(0, -5), false],
    ["followed by half of another", `${closed}DROP TABLE t;\n`, false],
  ];
  for (const [name, text, expected] of rows) t.equal(isComplete(text, "required"), expected, name);
  const cuts = Array.from({ length: body.length + 1 }, (_, length) => body.slice(0, length));
  t.strictSame(cuts.filter((cut) => isComplete(cut, "required")), []);
});
