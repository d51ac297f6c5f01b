// The privileges that a User can have, and the accounts and databases that are out of its reach.
//
// The lists are closed. They contain no privilege that bypasses fencing (SUPER, CONNECTION_ADMIN),
// changes accounts, or passes privileges on.

import { z } from "zod";
import { AGENT_USER, EXPORTER_USER } from "../names.ts";
import { type ValidationRule, withValidationRules } from "../rule.ts";

export const TABLE_PRIVILEGES = [
  "ALTER",
  "CREATE",
  "CREATE VIEW",
  "DELETE",
  "DROP",
  "INDEX",
  "INSERT",
  "REFERENCES",
  "SELECT",
  "SHOW VIEW",
  "TRIGGER",
  "UPDATE",
] as const;

export const DATABASE_PRIVILEGES = [
  ...TABLE_PRIVILEGES,
  "ALTER ROUTINE",
  "CREATE ROUTINE",
  "CREATE TEMPORARY TABLES",
  "EVENT",
  "EXECUTE",
  "LOCK TABLES",
] as const;

export const ACCESS_LEVELS = {
  Owner: DATABASE_PRIVILEGES,
  ReadWrite: [
    "CREATE TEMPORARY TABLES",
    "DELETE",
    "EXECUTE",
    "INSERT",
    "LOCK TABLES",
    "SELECT",
    "SHOW VIEW",
    "UPDATE",
  ],
  ReadOnly: ["SELECT", "SHOW VIEW"],
  ChangeCapture: ["LOCK TABLES", "SELECT", "SHOW VIEW"],
} as const;

/** The global privileges that the access level ChangeCapture adds, for reading the binary log. */
export const CHANGE_CAPTURE_PRIVILEGES = [
  ["*.*", "REPLICATION CLIENT"],
  ["*.*", "REPLICATION SLAVE"],
] as const;

/** The access level Monitor, as pairs of a scope and a privilege. */
export const MONITOR_PRIVILEGES = [
  ["*.*", "PROCESS"],
  ["*.*", "REPLICATION CLIENT"],
  ["`performance_schema`.*", "SELECT"],
] as const;

/** The privilege behind spec.xaRecover. */
export const XA_RECOVER_PRIVILEGE = ["*.*", "XA_RECOVER_ADMIN"] as const;

/** No control characters, backslashes or outer spaces. */
const NAME_PATTERN = String.raw`^[^\x00-\x20\x7f\\]([^\x00-\x1f\x7f\\]*[^\x00-\x20\x7f\\])?$`;

export const sqlNameSchema = (maxLength: number): z.ZodString =>
  z.string().min(1).max(maxLength).regex(new RegExp(NAME_PATTERN));

/** MySQL stores names as utf8mb3, and replaces any other character with a question mark. */
const STORABLE_NAME_RULE: ValidationRule<string> = {
  cel: String.raw`!self.matches(r'[\x{10000}-\x{10ffff}]')`,
  check: (name) => !/[\u{10000}-\u{10ffff}]/u.test(name),
  message: "MySQL cannot store emoji or other characters above U+FFFF in a name",
  remedy: "choose another name",
};

function reservedNameRule(what: string, pattern: string): ValidationRule<string> {
  return {
    cel: `!self.matches('(?i)^(${pattern})$')`,
    check: (name) => !new RegExp(`^(${pattern})$`, "i").test(name),
    message: `this ${what} belongs to MySQL or to the operator`,
    remedy: "choose another name",
  };
}

export const databaseNameSchema = withValidationRules(sqlNameSchema(64), [
  STORABLE_NAME_RULE,
  reservedNameRule("database", "mysql|sys|(information|performance)_schema|mysql_innodb_.*"),
]);

export const accountNameSchema = withValidationRules(sqlNameSchema(32), [
  STORABLE_NAME_RULE,
  reservedNameRule("account", `root|${AGENT_USER}|${EXPORTER_USER}|mysql[.].*|mysql_innodb_.*`),
]);
