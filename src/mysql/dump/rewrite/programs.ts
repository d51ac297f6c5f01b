// Pure: adapts the DEFINER of a view or stored program, and the status of an event.

import { WARNING_TAG } from "../error.ts";
import { NAME, pattern, quoteName, type SqlText } from "../sql-text.ts";
import type { Reporter } from "./report.ts";

/** What to do about a DEFINER that does not exist. The account is written as `user@host`. */
export type MissingDefiner = "keep" | "refuse" | { readonly replacement: string };

const PART = `(?:'_*'|${NAME})`;
const HEAD = "^\\s*(?:CREATE|ALTER) (?:OR REPLACE )?(?:ALGORITHM\\s*=\\s*\\w+ )?DEFINER\\s*=\\s*";
const DEFINER = pattern`(${HEAD})(?!CURRENT_USER\b)(${PART})(?:@([\w.$]+|${PART}))?`;

/** An object fails while its DEFINER is missing, and a load never chooses another by itself. */
export function rewriteDefiner(
  sql: SqlText,
  { accounts, missing }: {
    readonly accounts: ReadonlySet<string>;
    readonly missing: MissingDefiner;
  },
  { note, refuse }: Reporter,
): SqlText {
  return sql.replace(DEFINER, ([, head, user, host]) => {
    const account = `${user?.name}@${host?.name.toLowerCase() ?? "%"}`;
    if (accounts.has(account)) return undefined;
    if (missing === "keep") {
      note(
        `${WARNING_TAG}the DEFINER ${account} does not exist; its objects fail until you create it`,
      );
    } else if (missing === "refuse") {
      refuse(`The DEFINER ${account} does not exist; create it, or name another with --definer`);
    } else {
      note(`Replaced the DEFINER ${account} with ${missing.replacement}`);
      const parts = missing.replacement.split(/@(?!.*@)/).map((part) => quoteName(part));
      return `${head?.text}${parts.join("@")}`;
    }
    return undefined;
  });
}

const STATUS_OR_BODY = pattern`\b(ENABLE|DISABLE(?: ON (?:REPLICA|SLAVE))?)\b|(?=\b(COMMENT|DO)\b)`;

/**
 * Whether an event is DISABLE ON REPLICA. A server gives that status to every event that it got by
 * replication, enabled or not.
 */
export function isReplicatedEvent(sql: SqlText): boolean {
  return sql.find(STATUS_OR_BODY)?.parts[1]?.has(/\bON\b/i) ?? false;
}

export function withEventStatus(sql: SqlText, status: "ENABLE" | "DISABLE"): SqlText {
  const found = sql.find(STATUS_OR_BODY);
  if (found === undefined) return sql;
  return sql.splice(found.start, found.end, found.parts[1] ? status : `${status} `);
}
