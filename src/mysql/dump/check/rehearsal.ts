// Lets the server judge a dump's definitions without changing anything: it parses each one, and
// creates each table as a temporary table. Neither reaches the binary log.

import { fromBinaryText } from "../../binary-text.ts";
import { type Session, SqlError } from "../../session.ts";
import type { Statement } from "../rewrite/rewriter.ts";
import { queryText } from "../session.ts";
import { joinList, NAME, pattern, type SqlText } from "../sql-text.ts";
import { FOREIGN_KEY, parseAssignments, parseTable } from "../syntax.ts";

/** The errors that depend neither on earlier statements nor on the table being temporary. */
const SYNTAX_ERRORS = [1064, 1115, 1273];
const TABLE_ERRORS = [
  [1060, 1063, 1253, 1291, 1425, 1426, 1427, 1439], // columns and types
  [1067, 1101, 1294, 3767, 3769, 3770, 3773], // defaults
  [1061, 1068, 1072, 1089, 1170, 1171, 3152], // keys
  [3102, 3107, 3109, 3763, 3812, 3813, 3814, 3815, 3818], // expressions
].flat();
/** Keys, columns and rows that are too long. That depends on the character set. */
const SIZE_ERRORS = [1071, 1074, 1118];

const ROUTINE_ACTION =
  /^(INSERT|REPLACE|UPDATE|DELETE|USE|(UN)?LOCK.*|DROP TABLE|START|BEGIN|COMMIT|DO|CALL|SELECT)$/;
const MAY_READ_DATA = pattern`\bFROM\b|(?!(?:IF|IFNULL|CONCAT|REPLACE)\b)${NAME}\s*\(`;
const CHARACTER_SET = pattern`\b(CHARSET|CHARACTER SET|COLLATE)\b[\s=]*('_*'|${NAME})`;

export type Outcome = {
  readonly error?: SqlError;
  /** For a table, the type and the collation of each column, by its name in lower case. */
  readonly types?: ReadonlyMap<string, string>;
};

/** `session` must have a default database. @throws SqlError if the connection fails */
export async function rehearse(session: Session, { action, sql }: Statement): Promise<Outcome> {
  if (action === "SET") return await rehearseSet(session, sql);
  if (ROUTINE_ACTION.test(action) || sql.has(/\b(DIS|EN)ABLE\s+KEYS\s*$/i)) return {};
  const hex = Buffer.from(sql.text, "latin1").toString("hex");
  const prepare = `SET @rehearsal = x'${hex}'; PREPARE rehearsal FROM @rehearsal`;
  const parsed = await attempt(session, prepare, SYNTAX_ERRORS);
  const table = action === "CREATE TABLE" && !parsed.error ? parseTable(sql) : undefined;
  if (table === undefined || table.tail.has(/\bSELECT\b/i)) return parsed;
  const elements = table.elements.filter((one) =>
    !one.has(FOREIGN_KEY) && !one.has(/\bFULLTEXT\b/i)
  );
  const options = table.tail.findAll(CHARACTER_SET).map(({ parts: [{ text }] }) => text).join(" ");
  const format = table.tail.find(pattern`\bROW_FORMAT[\s=]+(COMPACT|REDUNDANT)\b`)?.parts[0].text;
  return await attempt(
    session,
    `DROP TEMPORARY TABLE IF EXISTS rehearsal;
     CREATE TEMPORARY TABLE rehearsal (${joinList(elements)}) ENGINE = InnoDB
       ${format ?? ""} ${options}` +
      (options && "; SHOW FULL COLUMNS FROM rehearsal"),
    options ? [...TABLE_ERRORS, ...SIZE_ERRORS] : TABLE_ERRORS,
  );
}

/** The session follows the dump's settings, because they decide what is valid. */
async function rehearseSet(session: Session, sql: SqlText): Promise<Outcome> {
  const assignments = parseAssignments(sql);
  if (!sql.has(/@@/) && assignments.every(({ variable }) => variable.startsWith("@"))) return {};
  if (!sql.has(MAY_READ_DATA)) {
    const outcome = await attempt(session, sql.text);
    const needsUserVariable = assignments.some(({ value }) => value.has(/(?<!@)@(?!@)/));
    if (outcome.error === undefined || !needsUserVariable) return outcome;
  }
  // An unknown mode must not make a valid table fail.
  return sql.has(/\bsql_mode\b/i) ? await attempt(session, "SET sql_mode = ''") : {};
}

/** Returns only the errors in `certain`, or all if that is not given. */
async function attempt(session: Session, sql: string, certain?: number[]): Promise<Outcome> {
  try {
    const types = (await queryText(session, sql)).map(({ Collation, Field = "", Type }) =>
      [fromBinaryText(Field).toLowerCase(), [Type, Collation].join(" ").trim()] as const
    );
    return types.length === 0 ? {} : { types: new Map(types) };
  } catch (error) {
    if (!(error instanceof SqlError) || error.errno === undefined) throw error;
    return certain?.includes(error.errno) === false ? {} : { error };
  }
}
