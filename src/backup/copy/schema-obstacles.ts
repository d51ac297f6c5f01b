// Pure: the obstacles in a source's tables and stored programs (see obstacles.ts).

import { quoteAccount } from "../../mysql/accounts/accounts.ts";
import type { ServerFacts, TableFacts } from "./facts.ts";
import { isApplicationAccount, isBuiltInAccount } from "../../api/cluster/source-scope.ts";

/** Returns one list for each kind of obstacle. */
export function classifyTables({ tables }: ServerFacts, target: ServerFacts): string[][] {
  return [
    tables.filter(({ engine }) => engine !== "InnoDB").map(({ engine, name }) =>
      `A table uses ${engine}. Run: ALTER TABLE ${name} ENGINE = InnoDB;`
    ),
    tables.filter(({ hasKey }) => !hasKey).map(describeMissingKey),
    tables.filter(({ isEncrypted }) => isEncrypted && !target.hasKeyring).map(({ name }) =>
      `A table is encrypted, and this Cluster has no keyring. Run: ALTER TABLE ${name} ENCRYPTION = 'N';`
    ),
  ];
}

function describeMissingKey({ counter, isPartitioned, name }: TableFacts): string {
  if (isPartitioned) {
    return "A table has no primary key, which must include its partitioning columns. " +
      `Run: ALTER TABLE ${name} ADD PRIMARY KEY (...);`;
  }
  const key = counter === undefined
    ? "my_row_id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY FIRST"
    : `PRIMARY KEY (${counter})`;
  return `A table has no primary key. Run: ALTER TABLE ${name} ADD ${key};`;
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
      `The definer of ${one.object} does not exist. Run: CREATE USER ${
        quoteAccount(one)
      } ACCOUNT LOCK;`
    );
}
