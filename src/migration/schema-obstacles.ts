// Pure: the obstacles in a source's tables and stored programs (see obstacles.ts).

import { isApplicationAccount, isBuiltInAccount } from "../api/cluster/source-scope.ts";
import { quoteAccount } from "../mysql/accounts/accounts.ts";
import type { Definition } from "../mysql/dump/write/definitions.ts";
import type { ServerFacts, TableFacts } from "./facts.ts";

/** Converting a table of another engine, such as BLACKHOLE or FEDERATED, changes what it does. */
const CONVERTIBLE_ENGINES = ["MyISAM", "MEMORY", "ARCHIVE", "CSV"];
/** Percona Server's clause, as SHOW CREATE TABLE prints it after a column. */
const COMPRESSED_COLUMN = /^ {2}(`(?:[^`]|``)+`) .*\/\*!\d+ COLUMN_FORMAT COMPRESSED/gm;

/** Returns one list for each kind of obstacle. `isReplicated`: the tables exist on replicas too. */
export function classifyTables(
  { tables, variables }: ServerFacts,
  target: ServerFacts,
  isReplicated: boolean,
): string[][] {
  const hasCopies = isReplicated || Boolean(variables.group_replication_group_name);
  return [
    tables.filter(({ engine }) => engine !== "InnoDB").map(describeEngine),
    tables.filter(({ hasKey }) => !hasKey).map((table) => describeMissingKey(table, hasCopies)),
    tables.filter(({ isEncrypted }) => isEncrypted && !target.hasKeyring).map(({ name }) =>
      `The table ${name} is encrypted, and this Cluster has no keyring. Give it one. Decrypting ` +
      "the table instead would leave it unprotected at the source and its replicas."
    ),
  ];
}

function describeEngine({ engine, name }: TableFacts): string {
  return CONVERTIBLE_ENGINES.includes(engine)
    ? `A table uses ${engine}. Converting it blocks its writers meanwhile. ` +
      `Run: ALTER TABLE ${name} ENGINE = InnoDB;`
    : `The table ${name} uses ${engine}, which a Cluster cannot replicate. Change the ` +
      "applications so that they no longer need it, and then drop it.";
}

function describeMissingKey(
  { counter, isPartitioned, name }: TableFacts,
  hasCopies: boolean,
): string {
  if (isPartitioned) {
    return "A table has no primary key. Make one of existing columns, including its partitioning " +
      `columns. Run: ALTER TABLE ${name} ADD PRIMARY KEY (...);`;
  }
  if (counter !== undefined) {
    return `A table has no primary key. Run: ALTER TABLE ${name} ADD PRIMARY KEY (${counter});`;
  }
  // Each replica would number the rows itself, and later updates would then change other rows.
  const safely =
    `The table ${name} has no primary key. Make one of existing columns, or pause its ` +
    "writers, fill a new table that has a key with INSERT ... SELECT, and swap the two. Adding " +
    "an AUTO_INCREMENT column in place can corrupt replicas";
  return hasCopies ? `${safely}.` : `${safely}, so use this statement only if the source has ` +
    `none, not even a stopped one. Run: ALTER TABLE ${name} ADD my_row_id BIGINT UNSIGNED ` +
    "NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY FIRST;";
}

/** A dump checks this before it copies anything, because only the definitions show it. */
export function classifyCompressedColumns(definitions: readonly Definition[]): string[] {
  return definitions.filter(({ kind }) => kind === "TABLE").flatMap(({ id, statement }) =>
    [...statement.matchAll(COMPRESSED_COLUMN)].map(([, column]) =>
      `The column ${id}.${column} has another vendor's compression. Check that the source and its ` +
      "replicas have space for it uncompressed, and remove COLUMN_FORMAT COMPRESSED from it."
    )
  );
}

export function classifyOmittedDefiners({ definers }: ServerFacts): string[] {
  return definers.filter((one) => !isBuiltInAccount(one) && !isApplicationAccount(one)).map((one) =>
    `The definer ${quoteAccount(one)} of ${one.object} is not copied. ` +
    "Create its objects again with another DEFINER."
  );
}

export function classifyMissingDefiners({ accounts, definers }: ServerFacts): string[] {
  if (accounts.length === 0) return [];
  const existing = new Set(accounts.map(quoteAccount));
  return definers.filter((one) => isApplicationAccount(one) && !existing.has(quoteAccount(one)))
    .map((one) =>
      // A locked account would also take the logins of that user at a less specific host.
      accounts.some(({ user }) => user === one.user)
        ? `The definer ${quoteAccount(one)} of ${one.object} does not exist. Create its objects ` +
          "again with an existing DEFINER. Creating that account could lock out its namesake."
        : `The definer of ${one.object} does not exist. ` +
          `Run: CREATE USER IF NOT EXISTS ${quoteAccount(one)} ACCOUNT LOCK;`
    );
}
