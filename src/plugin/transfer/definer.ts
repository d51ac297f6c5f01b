// Pure: checks the DEFINER of a view, routine, trigger or event. Such an object fails while its
// DEFINER does not exist, and the import never chooses whose privileges it gets instead.

import { maskSql, NAME, nameOf } from "../../mysql/dump/mask.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { refuse, run, type Verdict } from "./verdict.ts";

/** Accounts are written as `user@host`. */
export type Definers = {
  /** The Cluster's accounts. */
  readonly accounts: ReadonlySet<string>;
  /** The account that --definer names. */
  readonly replacement: string | undefined;
};

const PART = `(?:'_*'|${NAME})`;
const DEFINER = new RegExp(
  "^(?<head>\\s*(?:CREATE|ALTER)\\s+(?:OR\\s+REPLACE\\s+)?(?:ALGORITHM\\s*=\\s*\\w+\\s+)?" +
    `DEFINER\\s*=\\s*)(?!CURRENT_USER\\b)(?<user>${PART})(?:@(?<host>[\\w.$]+|${PART}))?`,
  "di",
);

export function decideDefiner(sql: string, { accounts, replacement }: Definers): Verdict {
  const match = DEFINER.exec(maskSql(sql));
  if (match === null) return run(sql);
  const host = nameOf(sql, match, "host") ?? "%";
  const account = `${nameOf(sql, match, "user")}@${host.replace(/[A-Z]/g, (c) => c.toLowerCase())}`;
  if (accounts.has(account)) return run(sql);
  if (replacement === undefined) {
    return refuse(
      `the DEFINER ${account} does not exist; create it, or name another account with --definer`,
    );
  }
  const at = replacement.lastIndexOf("@");
  const quoted = [replacement.slice(0, at), replacement.slice(at + 1)]
    .map((part) => quoteIdentifier(part)).join("@");
  const head = sql.slice(0, match.groups?.["head"]?.length);
  return run(head + quoted + sql.slice(match[0].length), [
    `Replaced the DEFINER ${account} with ${replacement}`,
  ]);
}
