// Pure: how a grant spells a database. "_" and "%" are wildcards unless partial_revokes is on, and
// MySQL reinterprets the existing grants when that variable changes.

import type { ApplicationProblem, WantedUser } from "../../../api/agent/applications.ts";
import { SYSTEM_SCHEMAS } from "../../../api/cluster/source-scope.ts";
import type { NameRules } from "../../../mysql/applications/databases.ts";
import { METADATA_SCHEMA } from "../../../mysql/queries.ts";
import { storedName } from "./plan-database.ts";

export type GrantRules = NameRules & {
  /** While the members change partial_revokes, the names of all databases. */
  readonly duringChange?: readonly string[] | undefined;
};

const RESERVED = [...SYSTEM_SCHEMAS, METADATA_SCHEMA];

export function spellDatabase(name: string, { duringChange, hasWildcards }: GrantRules): string[] {
  const escaped = name.replace(/[_%]/g, "\\$&");
  if (escaped === name || hasWildcards && duringChange === undefined) return [escaped];
  const literal =
    [...RESERVED, ...duringChange ?? []].some((other) => other !== name && matches(name, other))
      ? []
      : [name];
  return duringChange === undefined ? literal : [escaped, ...literal];
}

export function classifyUnsafeGrant(
  { drop, grants }: WantedUser,
  rules: NameRules,
): ApplicationProblem | undefined {
  const grant = grants.find(({ database, table }) =>
    table === undefined && spellDatabase(storedName(database, rules), rules).length === 0
  );
  if (drop || grant === undefined) return undefined;
  const message =
    `Cannot grant access to ${grant.database}, because that name would match a system ` +
    "schema once partial_revokes is off. Choose another name";
  return { reason: "StatementFailed", message };
}

/** Like SQL's LIKE, without backtracking. */
function matches(pattern: string, name: string): boolean {
  const letters = [...name];
  let ends = [true, ...letters.map(() => false)];
  for (const symbol of pattern) {
    const first = ends.indexOf(true);
    ends = ends.map((_, at, before) =>
      symbol === "%"
        ? first >= 0 && at >= first
        : before[at - 1] === true && (symbol === "_" || symbol === letters[at - 1])
    );
  }
  return ends.at(-1) === true;
}
