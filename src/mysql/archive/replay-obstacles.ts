// Recognises the transactions that the members apply, but a point-in-time recovery cannot. A backup
// lacks MySQL Shell's metadata schema and the recovery accounts, the replay filters changes to that
// schema, and the applier needs its own tables in the schema `mysql`.
// test/contract/replay-obstacles.test.ts compares these rules with a real applier.

import { type Token, tokenize } from "../dump/lexer.ts";
import type { Session } from "../session.ts";
import type { QueryEvent } from "./events.ts";
import type { BinlogTransaction } from "./file.ts";
import {
  classifyStatementForReplay,
  consumeQualifiedName,
  consumeStatementHead,
  consumeWords,
  isRecoveryAccount,
} from "./logged-statements.ts";

/** Why a transaction cannot be replayed. The texts are published, so they quote no statement. */
export const REPLAY_OBSTACLES = {
  filtered:
    "changes tables or views both inside and outside the schema mysql_innodb_cluster_metadata",
  metadata: "needs the schema mysql_innodb_cluster_metadata, which backups lack",
  recoveryAccount: "needs one of the group's recovery accounts, which backups lack",
  systemTable: "replaces a table of the schema mysql, as the load of a dump of that schema does",
  tablespace: "imports a tablespace file, which is not in the binary log",
  incident: "reports that changes are missing from the binary log",
} as const;

/** The applier skips a "filtered" statement without an error. It stops at the other kinds. */
export type ReplayObstacle = keyof typeof REPLAY_OBSTACLES;

/** `undo --apply` drops this table of the schema `mysql` as a barrier. The table never exists. */
export const UNDO_BARRIER_TABLE = "undo_of_mysql_operator";

/** The schemas that a backup drops and the replay filters. */
const isMetadata = (schema: string): boolean => /^mysql_innodb_cluster_metadata/.test(schema);
const APPLIER_TABLE = /^(slave_\w+_info|gtid_executed)$/;
/** Most statements lack these words, and need not be tokenised. */
const RELEVANT_WORDS = /mysql|\bIMPORT\b/i;

/**
 * Pure. `metadataViews` are the names from readViewsOnMetadata(); only statements for which
 * mayOpenViews() is true need them.
 */
export function findReplayObstacle(
  { editsRecoveryAccount, hasIncident, statement }: Pick<
    BinlogTransaction,
    "editsRecoveryAccount" | "hasIncident" | "statement"
  >,
  metadataViews: readonly string[] = [],
): ReplayObstacle | undefined {
  if (hasIncident) return "incident";
  if (editsRecoveryAccount) return "recoveryAccount";
  if (statement === undefined || statement.text === "BEGIN") return undefined;
  const { schema, text } = statement;
  const views = mayOpenViews(statement) ? metadataViews : [];
  if (views.length === 0 && !RELEVANT_WORDS.test(`${schema} ${text}`)) return undefined;
  if (classifyStatementForReplay(statement)?.type === "ofOldGroup") return undefined;
  const tokens = tokenize(text);
  const namesView = tokens.some((token) => views.includes(token.text.toLowerCase()));
  const verb = tokens.shift()?.word ?? "";
  consumeStatementHead(tokens);
  const kind = tokens[0]?.word ?? "";
  if (["GRANT", "REVOKE", "SET"].includes(verb) || ["USER", "ROLE"].includes(kind)) {
    if (tokens.some((token) => isRecoveryAccount(token.text))) return "recoveryAccount";
    // Only a grant on columns opens the view.
    return namesView && tokens.some(({ word }) => word === "(") ? "metadata" : undefined;
  }
  tokens.shift();
  if (!consumeWords(tokens, "IF", "NOT", "EXISTS")) consumeWords(tokens, "IF", "EXISTS");
  if (!["CREATE", "ALTER", "DROP", "RENAME"].includes(verb)) {
    return undefined;
  }
  if (kind === "TABLE" || kind === "TABLES" || kind === "VIEW" && verb === "DROP") {
    return findTableObstacle(verb, tokens, schema);
  }
  if (kind === "VIEW") {
    const namesMetadata = isMetadata(schema) ||
      tokens.some((token, at) => isMetadata(token.text) && tokens[at + 1]?.word === ".");
    return namesMetadata || namesView ? "metadata" : undefined;
  }
  if (!["EVENT", "PROCEDURE", "FUNCTION"].includes(kind)) return undefined;
  return isMetadata(consumeQualifiedName(tokens, schema).schema) ? "metadata" : undefined;
}

/** `tokens` start at the first table's name. */
function findTableObstacle(
  verb: string,
  tokens: readonly Token[],
  defaultSchema: string,
): ReplayObstacle | undefined {
  const nameAt = (at: number) => consumeQualifiedName(tokens.slice(at, at + 3), defaultSchema);
  const wordAt = (at: number): string => tokens[at]?.word ?? "";
  const isList = verb === "DROP" || verb === "RENAME";
  const subject = nameAt(0);
  const changed = [subject];
  const read = [];
  for (const [at, { word }] of tokens.entries()) {
    const next = wordAt(at + 1);
    if (isList ? word === "," || word === "TO" : word === "WITH" && next === "TABLE") {
      changed.push(nameAt(isList ? at + 1 : at + 2));
    } else if (word === "RENAME" && !["COLUMN", "INDEX", "KEY"].includes(next)) {
      changed.push(nameAt(["TO", "AS", "="].includes(next) ? at + 2 : at + 1));
    } else if (word === "LIKE" || word === "REFERENCES") read.push(nameAt(at + 1));
  }
  const inMetadata = changed.filter(({ schema }) => isMetadata(schema)).length;
  if (inMetadata > 0) return inMetadata < changed.length ? "filtered" : undefined;
  if (read.some(({ schema }) => isMetadata(schema))) return "metadata";
  if (verb === "CREATE") return undefined;
  const isSystemTable = changed.some(({ name, schema }) =>
    schema === "mysql" && name !== UNDO_BARRIER_TABLE && (isList || APPLIER_TABLE.test(name))
  );
  if (isSystemTable) return "systemTable";
  const imports = wordAt(tokens.length - 1) === "TABLESPACE" &&
    tokens.some(({ word }) => word === "IMPORT");
  return imports ? "tablespace" : undefined;
}

/** True if the statement may fail on a view whose tables are missing. */
export function mayOpenViews({ text }: QueryEvent): boolean {
  return /\bVIEW\b/i.test(text) || /^(GRANT|REVOKE)\b[^(]*\(/i.test(text);
}

/** Long enough for many views, and shorter than the lag at which archiving counts as late. */
const VIEWS_TIMEOUT_MS = 20_000;
const VIEWS_ON_METADATA_SQL = `
  WITH RECURSIVE uses AS (SELECT VIEW_SCHEMA, VIEW_NAME, TABLE_SCHEMA, TABLE_NAME
                            FROM information_schema.VIEW_TABLE_USAGE
                           WHERE VIEW_SCHEMA <> 'sys' AND VIEW_SCHEMA NOT LIKE ?),
    broken AS (SELECT VIEW_SCHEMA db, VIEW_NAME name FROM uses WHERE TABLE_SCHEMA LIKE ?
      UNION SELECT VIEW_SCHEMA, VIEW_NAME FROM uses JOIN broken ON TABLE_SCHEMA = db AND TABLE_NAME = name)
  SELECT name FROM broken`;

/**
 * Lists, in lower case, the applications' views that read the metadata schema, also through other
 * views. They are broken in every backup. The session needs SHOW VIEW.
 * @throws SqlError
 */
export async function readViewsOnMetadata(session: Session): Promise<string[]> {
  const pattern = "mysql_innodb_cluster_metadata%";
  const rows = await session.query(VIEWS_ON_METADATA_SQL, [pattern, pattern], VIEWS_TIMEOUT_MS);
  return rows.map(({ name }) => String(name).toLowerCase());
}
