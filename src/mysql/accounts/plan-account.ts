// Pure: the statements that give an account what its policy demands. They contain password hashes,
// but never passwords. Each statement leaves a state from which the next plan can continue.
//
// They never change rows of the grant tables. Those may differ between members, so a replicated row
// change could stop a member's applier.

import { quoteIdentifier } from "../quote.ts";
import { type AccountDefinition, type AccountName, identifiedAs } from "./accounts.ts";
import type { FoundAccount } from "./read-accounts.ts";

/** One statement, and what it does in words that contain no secret. */
export type PlannedStatement = {
  readonly sql: string;
  readonly what: string;
  /** If true, the later steps run even if this one fails. */
  readonly isOptional?: boolean;
};

/** A scope as GRANT spells it, and a privilege. */
export type Privilege = readonly [scope: string, name: string];

export type AccountPolicy = Omit<AccountDefinition, "grants"> & {
  readonly privileges: readonly Privilege[];
  /** True for a User, which has no other privileges. A system account may have more. */
  readonly isExact: boolean;
};

/** Sets the account's options and unlocks it. With a `hash`, also sets its password. */
export type LoginChange = {
  readonly hash?: string | undefined;
  readonly keepsOldPassword?: boolean;
};

/** The privileges that root needs for scheduled events, backups and account repair. */
const REQUIRED_ROOT_PRIVILEGES = ["SELECT", "EVENT", "CREATE USER", "BACKUP_ADMIN"];

export const spellAccount = ({ host, user }: AccountName): string =>
  `${quoteIdentifier(user)}@${quoteIdentifier(host)}`;

export function systemPolicyOf({ grants, ...account }: AccountDefinition): AccountPolicy {
  const privileges = grants.flatMap(({ privileges, schema }) =>
    privileges.map((
      name,
    ): Privilege => [schema === "*" ? "*.*" : `${quoteIdentifier(schema)}.*`, name])
  );
  return { ...account, privileges, isExact: false };
}

export function findMissingPrivileges(
  { grantOption, isExact, privileges }: AccountPolicy,
  found: FoundAccount | undefined,
): Privilege[] {
  const has = (scope: string, name: string): boolean =>
    found?.privileges.has(`${name} ON ${scope}`) === true;
  return privileges.filter(([scope, name]) => {
    const needed = [
      name === "ALL" ? REQUIRED_ROOT_PRIVILEGES : name,
      grantOption ? "GRANT OPTION" : [],
    ].flat();
    return !needed.every((one) => has(scope, one) || !isExact && has("*.*", one));
  });
}

/** A missing account needs a `login` with a hash. */
export function planAccount(
  policy: AccountPolicy,
  found: FoundAccount | undefined,
  login?: LoginChange,
): PlannedStatement[] {
  const steps = login === undefined ? [] : planLogin(policy, found, login);
  // Revoke first, so that a new password never opens the privileges of an adopted account.
  if (policy.isExact && found !== undefined) return [...planPrivileges(policy, found), ...steps];
  // A damaged system account gets all of its grants, because other members may lack more of them.
  const isIntact = login === undefined && findMissingPrivileges(policy, found).length === 0;
  return isIntact ? [] : [...steps, ...planPrivileges(policy, undefined)];
}

export function planDrop(account: AccountName): PlannedStatement[] {
  return [{ sql: `DROP USER IF EXISTS ${spellAccount(account)}`, what: "drop the account" }];
}

export function planLogin(
  policy: AccountPolicy,
  found: FoundAccount | undefined,
  { hash, keepsOldPassword }: LoginChange,
): PlannedStatement[] {
  const password = hash === undefined ? "" : ` ${identifiedAs(hash)}`;
  const retain = keepsOldPassword ? " RETAIN CURRENT PASSWORD" : "";
  const options = policy.isExact ? policy.options : `${policy.options} ACCOUNT UNLOCK`;
  const clauses = `${spellAccount(policy)}${password}${retain} ${options}`;
  if (found !== undefined) {
    // ALTER USER alone would stop the applier of a member that lacks a damaged system account.
    const create = {
      sql: `CREATE USER IF NOT EXISTS ${spellAccount(policy)}${password} ${options}`,
      what: "create the account where it is missing",
    };
    return [...!policy.isExact && hash ? [create] : [], {
      sql: `ALTER USER ${clauses}`,
      what: hash ? "set the password" : "set the account's options",
    }];
  }
  if (hash === undefined) throw new Error(`${policy.user} would have no password`);
  // The server may still have cached an account that a dump has removed from the grant tables.
  return [...policy.isExact ? [] : planDrop(policy), {
    sql: `CREATE USER ${clauses}`,
    what: "create the account",
  }];
}

export function planPrivileges(
  policy: AccountPolicy,
  found: FoundAccount | undefined,
): PlannedStatement[] {
  const account = spellAccount(policy);
  const option = policy.grantOption ? " WITH GRANT OPTION" : "";
  const missing = Map.groupBy(findMissingPrivileges(policy, found), ([scope]) => scope);
  // A grant on a table that does not exist yet fails, and must not hold up the other changes.
  const grants = [...missing].map(([scope, group]) => {
    const list = `${[...new Set(group.map(([, name]) => name))].join(", ")} ON ${scope}`;
    return { sql: `GRANT ${list} TO ${account}${option}`, what: `grant ${list}`, isOptional: true };
  });
  const wanted = new Set(policy.privileges.map(([scope, name]) => `${name} ON ${scope}`));
  // IF EXISTS is needed because revoking a table's privilege also revokes it from the columns.
  // GRANT OPTION comes last, because MySQL otherwise keeps dynamic privileges in its cache.
  const revocations = [...found?.privileges ?? []].filter((key) =>
    policy.isExact && !wanted.has(key)
  )
    .sort((a, b) => Number(a.startsWith("GRANT OPTION")) - Number(b.startsWith("GRANT OPTION")))
    .map((key) => ({ sql: `REVOKE IF EXISTS ${key} FROM ${account}`, what: `revoke ${key}` }));
  return [...grants, ...revocations];
}
