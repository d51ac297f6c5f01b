// Pure: describes a server's error during a check or a load, with a remedy if one is known.

import type { SqlError } from "../session.ts";

const NOT_UTF_8 =
  "if the file is not UTF-8, start it with its character set, as in SET NAMES latin1";

const REMEDIES: Readonly<Record<number, string>> = {
  1007: "drop the database, or load the dump under another name",
  1050: "drop the table, or load the dump into another database",
  1064: "correct or remove the statement",
  1067: "correct the default; for a zero date, start the file with SET sql_mode = ''",
  1118: 'make some columns TEXT, or set innodb_strict_mode: "OFF" in spec.mysqld',
  1170: "make the column a VARCHAR, or put the key on a hash of it: ((SHA2(column, 256)))",
  1193: "remove the statement",
  1205: "end the transactions that use the table",
  1273: "replace it with one that SHOW COLLATION lists",
  1290: "if the server is read-only, the primary changed; check kubectl mysql status",
  1298: "load the time zone tables",
  1300: NOT_UTF_8,
  1356: "grant the DEFINER its privileges on this database",
  1366: NOT_UTF_8,
  1449: "create that account",
  3098:
    "the table needs InnoDB, a primary key and, in multi-primary mode, no cascading foreign key",
  3100: "the transaction may exceed spec.groupReplication.transactionSizeLimit",
  3105: "replace the generated column's values in the dump with DEFAULT",
  3763: "use a deterministic function that is built into this MySQL version",
  3770: "remove the default; AUTO_INCREMENT can replace a sequence",
  4089: NOT_UTF_8,
  4094: "a switchover interrupted the load; start it again",
  6125: "add a unique key, or remove the foreign key",
};

export function describeServerError({ errno, message }: SqlError): string {
  if (errno === undefined) {
    return `${message} (the connection or the primary changed; check kubectl mysql status)`;
  }
  const remedy = REMEDIES[errno] === undefined ? "" : `; ${REMEDIES[errno]}`;
  const text = message.replace(/^You have an error in .*? near/, "syntax error near");
  return `error ${errno}: ${text.replace(/\s+/g, " ").replace(/\.$/, "")}${remedy}`;
}
