// Pure: whether a database belongs to its Database object, and the statement that makes it match.

import type {
  ApplicationProblem,
  DatabaseOrigin,
  WantedDatabase,
} from "../../../api/agent/applications.ts";
import type { PlannedStatement } from "../../../mysql/accounts/plan-account.ts";
import type { FoundDatabase, NameRules } from "../../../mysql/applications/databases.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";

/** The name of a database or table as the server stores it. */
export const storedName = (name: string, { isLowerCase }: NameRules): string =>
  isLowerCase ? name.toLowerCase() : name;

/** MySQL reports the alias utf8 as utf8mb3. */
const canonical = (name: string): string => name.toLowerCase().replace(/^utf8(?=_|$)/, "utf8mb3");

/** An empty database counts as created, because the agent may have died just after creating it. */
export function decideOrigin(
  { drop, origin }: WantedDatabase,
  facts: Readonly<Record<"exists" | "hasContent" | "isActive", boolean>>,
): DatabaseOrigin | undefined {
  if (origin === undefined || origin === "Unknown") {
    return !facts.exists ? origin : facts.hasContent ? "Existing" : "Created";
  }
  return facts.exists || drop || !facts.isActive ? origin : "Dropped";
}

/** What exists after a drop was made by someone else. */
const isForeign = ({ adopt, origin }: WantedDatabase): boolean =>
  !adopt && (origin === "Existing" || origin === "Dropped");

export function classifyDatabaseConflict(
  wanted: WantedDatabase,
  found: FoundDatabase | undefined,
): ApplicationProblem | undefined {
  if (!found || wanted.drop || !isForeign(wanted) || planChange(wanted, found).length === 0) {
    return undefined;
  }
  const message =
    `The database already exists, with the collation ${found.collation}. Set spec.adopt to change it`;
  return { reason: "NameConflict", message };
}

export function planDatabase(
  wanted: WantedDatabase,
  found: FoundDatabase | undefined,
): PlannedStatement[] {
  const awaitsAcknowledgement = wanted.origin === "Dropped" && !wanted.drop;
  return awaitsAcknowledgement || found && isForeign(wanted) ? [] : planChange(wanted, found);
}

function planChange(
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
