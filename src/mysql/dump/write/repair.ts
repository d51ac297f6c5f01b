// Repairs the definitions that SHOW CREATE does not show exactly.

import { shortHash } from "../../../base/hash.ts";
import { quoteSql } from "../../accounts/accounts.ts";
import { exactValueSql } from "../exact-value.ts";
import { type Session, sqlErrno } from "../../session.ts";
import { buildDialect } from "../lexer.ts";
import { queryText } from "../session.ts";
import { joinList, quoteName, SqlText } from "../sql-text.ts";
import { columnOf, parseSubject, parseTable } from "../syntax.ts";
import type { Definition } from "./definitions.ts";
import { toHex } from "./literals.ts";

/** Reports a column or a function whose values a load may change. It may throw to end the dump. */
export type OnInexact = (names: readonly string[], reason: string) => void;

const ER_DBACCESS_DENIED = 1044;
const NOT_ASCII = /[\x80-\xff]/;
const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");

/** @throws SqlError */
export async function repairTable(
  session: Session,
  table: Definition,
  onInexact: OnInexact,
): Promise<SqlText> {
  const sql = new SqlText(table.statement);
  const parts = parseTable(sql);
  if (parts === undefined) return sql;
  const elements: SqlText[] = [];
  for (const element of parts.elements) {
    const repaired = await repairLabels(session, table, element);
    if (repaired === undefined) {
      const reason = 'the account needs CREATE TEMPORARY TABLES to tell "?" from an emoji';
      onInexact([table.schema, table.name, columnOf(element)?.name ?? ""], reason);
    }
    elements.push(await repairDefault(session, table, repaired ?? element));
  }
  return sql.with(parts.head.text + joinList(elements) + parts.tail.text);
}

/** The labels of an ENUM or SET are shown in utf8mb3. A temporary copy of the column has them all. */
async function repairLabels(
  session: Session,
  table: Definition,
  column: SqlText,
): Promise<SqlText | undefined> {
  const start = column.find(/^\s*`_*` (enum|set)\(/)?.end;
  if (start === undefined) return column;
  const { end, items } = column.list(start);
  if (!/[?\x80-\xff]/.test(joinList(items))) return column;
  const numbers = items.map((_, at) => column.has(/^\s*`_*` set/) ? `(1 << ${at})` : `(${at + 1})`);
  const copy = quoteName(table.schema, "dump labels");
  // The copy keeps the column's default, which may name other columns.
  const [name, ...others] = new Set(column.findAll(/`_*`/).map(({ parts }) => parts[0].text));
  const list = [name, ...others.map((other) => `NULL ${other}`)].join();
  try {
    const rows = await queryText(
      session,
      `CREATE TEMPORARY TABLE ${copy} (\`dump row\` INT AUTO_INCREMENT PRIMARY KEY) ENGINE = InnoDB
         SELECT ${list} FROM ${quoteName(table.schema, table.name)} LIMIT 0;
       INSERT INTO ${copy} (${name}) VALUES ${numbers.join()};
       SELECT CAST(${name} AS BINARY) label, CHARSET(${name}) encoding
         FROM ${copy} ORDER BY \`dump row\`;
       DROP TEMPORARY TABLE ${copy}`,
    );
    const labels = rows.map(({ encoding, label = "" }) =>
      encoding?.startsWith("utf8") ? quoteSql(label) : toHex(bytesOf(label))
    );
    return column.splice(start, end, labels.join());
  } catch (error) {
    if (sqlErrno(error) !== ER_DBACCESS_DENIED) throw error;
    return joinList(items).includes("?") ? undefined : column;
  }
}

/** The default of a FLOAT is shown with six digits. SQL can read it with a row, or beside an aggregate. */
async function repairDefault(
  session: Session,
  table: Definition,
  column: SqlText,
): Promise<SqlText> {
  if (!column.has(/^\s*`_*` float .*DEFAULT '/)) return column;
  const value = exactValueSql(`DEFAULT(${columnOf(column)?.text})`, "float");
  const from = quoteName(table.schema, table.name);
  const read = async (sql: string) => (await queryText(session, sql))[0]?.v;
  const exact = await read(`SELECT ${value} v FROM ${from} LIMIT 1`) ??
    await read(`SELECT ANY_VALUE(${value}) v, COUNT(*) FROM ${from}`);
  return column.replace(/(?<=DEFAULT )'_*'/, () => exact && `'${exact}'`);
}

/** For each kind, the parts after the name that the server generates. */
const GENERATED_PARTS = {
  TRIGGER: /^[^]*? FOR EACH ROW /,
  EVENT: /^[^]*? DO /,
  FUNCTION: /(?<=\) RETURNS )[^\n]*|(?<=\n {4}COMMENT )'_*'/,
  PROCEDURE: /(?<=\n {4}COMMENT )'_*'/,
};

/**
 * A stored program keeps its text in its creator's character set, but the server adds names and
 * comments in UTF-8. This converts those to the same character set.
 * @throws SqlError
 */
export async function repairProgram(session: Session, program: Definition): Promise<SqlText> {
  const { kind, settings: { character_set_client: encoding = "", sql_mode: mode = "" } } = program;
  const dialect = buildDialect(mode, encoding);
  if (kind === "VIEW") {
    // MySQL names an inner column after its expression, and then rejects that name as too long.
    return new SqlText(program.statement, dialect).replace(
      /`_{65,}`/,
      ([{ name }]) => name.length > 64 ? `\`expression ${shortHash(name)}\`` : undefined,
    );
  }
  let sql = new SqlText(program.statement, buildDialect(mode, ""));
  if (/^(utf8|binary)/.test(encoding) || !NOT_ASCII.test(sql.text)) {
    return new SqlText(sql.text, dialect);
  }
  const ranges: { start: number; end: number }[] = sql.findAll(GENERATED_PARTS[kind as "EVENT"]);
  if (ranges[0]?.start !== 0) ranges.unshift({ start: 0, end: parseSubject(sql).end });
  for (const { end, start } of ranges.reverse()) {
    const hex = toHex(bytesOf(sql.text.slice(start, end)));
    const convert = `SELECT CAST(CONVERT(_utf8mb4 ${hex} USING ${
      quoteName(encoding)
    }) AS BINARY) v`;
    sql = sql.splice(start, end, (await queryText(session, convert))[0]?.v ?? "");
  }
  return new SqlText(sql.text, dialect);
}
