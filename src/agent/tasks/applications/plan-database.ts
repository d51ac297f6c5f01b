// Pure: the statement that makes a database match its Database object.

import type { WantedDatabase } from "../../../api/agent/applications.ts";
import type { PlannedStatement } from "../../../mysql/accounts/plan-account.ts";
import type { FoundDatabase, NameRules } from "../../../mysql/databases.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";

/** The name of a database or table as the server stores it. */
export const storedName = (name: string, { isLowerCase }: NameRules): string =>
  isLowerCase ? name.toLowerCase() : name;

/** MySQL reports the alias utf8 as utf8mb3. */
const canonical = (name: string): string => name.toLowerCase().replace(/^utf8(?=_|$)/, "utf8mb3");

export function planDatabase(
  wanted: WantedDatabase,
  found: FoundDatabase | undefined,
): PlannedStatement[] {
  const database = `DATABASE ${quoteIdentifier(wanted.name)}`;
  if (wanted.drop) return found ? [{ sql: `DROP ${database}`, what: "drop the database" }] : [];
  const { characterSet, collation } = wanted;
  const options = (characterSet ? ` CHARACTER SET ${quoteIdentifier(characterSet)}` : "") +
    (collation ? ` COLLATE ${quoteIdentifier(collation)}` : "");
  if (found === undefined) {
    return [{ sql: `CREATE ${database}${options}`, what: "create an empty database" }];
  }
  const differs = (field: keyof FoundDatabase): boolean =>
    canonical(wanted[field] ?? found[field]) !== canonical(found[field]);
  return differs("characterSet") || differs("collation")
    ? [{ sql: `ALTER ${database}${options}`, what: "set the character set and collation" }]
    : [];
}
