// Compares a MySQL account in the grant tables with the definition that the Cluster needs, and
// builds the warning messages for any difference. It does no I/O.

import type { Finding } from "../../../api/agent/findings.ts";
import { Secret } from "../../../base/secret.ts";
import {
  type AccountDefinition,
  type AccountName,
  PRIVILEGES_ADDED_LATER,
  quoteAccount,
} from "../../../mysql/accounts/accounts.ts";
import { passwordMatchesHash, SHA2_PLUGIN } from "../../../mysql/accounts/password-hash.ts";
import { findMissingPrivileges, systemPolicyOf } from "../../../mysql/accounts/plan-account.ts";
import type { FoundAccount } from "../../../mysql/accounts/read-accounts.ts";

/**
 * How a MySQL account differs from its definition. "outdated" means that the account works, but
 * lacks some of PRIVILEGES_ADDED_LATER. Such an account is updated without a warning.
 */
export type AccountProblemKind = "missing" | "locked" | "password" | "privileges" | "outdated";

export function findAccount(
  all: readonly (AccountName & FoundAccount)[],
  { host, user }: AccountName,
): FoundAccount | undefined {
  return all.find((one) => one.user === user && one.host === host);
}

/** Returns the most serious difference from the wanted account; undefined if there is none. */
export function findAccountProblemKind(
  wanted: AccountDefinition,
  stored: FoundAccount | undefined,
  passwords: readonly Secret[],
): AccountProblemKind | undefined {
  if (stored === undefined) return "missing";
  if (stored.isLocked || stored.isExpired) return "locked";
  if (!hasPassword(stored, passwords)) return "password";
  const lacking = findMissingPrivileges(systemPolicyOf(wanted), stored);
  if (lacking.some(([, name]) => !PRIVILEGES_ADDED_LATER.includes(name))) return "privileges";
  return lacking.length > 0 ? "outdated" : undefined;
}

/**
 * Whether the account should be switched to the caching_sha2_password plugin now. False during a
 * password rotation, because changing the plugin would discard the previous password.
 */
export function needsAuthPluginChange({ plugin, retainedHash }: FoundAccount): boolean {
  return plugin !== SHA2_PLUGIN && retainedHash === undefined;
}

/** Each comparison takes 5,000 rounds of SHA-256. */
const comparisons = new Map<string, boolean>();
const MAX_CACHED_COMPARISONS = 32;

/** A hash of an unknown format counts as correct. */
export function hasPassword(
  { hash, plugin, retainedHash = hash }: FoundAccount,
  passwords: readonly Secret[],
): boolean {
  if (comparisons.size > MAX_CACHED_COMPARISONS) comparisons.clear();
  return passwords.some((password) =>
    [hash, retainedHash].some((one) => {
      const key = JSON.stringify([plugin, one, password.reveal()]);
      const matches = comparisons.get(key) ?? passwordMatchesHash(plugin, one, password.reveal()) ??
        true;
      comparisons.set(key, matches);
      return matches;
    })
  );
}

const DAMAGE_DESCRIPTIONS: Readonly<Record<AccountProblemKind | "refused", string>> = {
  missing: "is missing from mysql.user",
  locked: "is locked or has an expired password",
  password: "has an unexpected password",
  privileges: "lacks privileges",
  outdated: "lacks privileges",
  refused: "is refused by the server",
};

export type DamagedAccount = {
  readonly account: AccountName;
  readonly damage: AccountProblemKind | "refused";
};

/** Builds one warning that lists all of a member's damaged accounts. */
export function damagedAccountsWarning(
  damaged: readonly DamagedAccount[],
  isPaused: boolean,
): Finding {
  const facts = damaged.map(({ account, damage }) =>
    `${quoteAccount(account)} ${DAMAGE_DESCRIPTIONS[damage]}`
  );
  const repair = isPaused
    ? "The agents do not repair accounts while spec.paused is set"
    : "The agents normally repair the accounts within a minute; do not run FLUSH PRIVILEGES " +
      "meanwhile. If this warning persists, the agents cannot log in as root. In that case, grant " +
      "all privileges to 'root'@'%' and set its password to the value in root's Secret. " +
      "Alternatively, approve the plan RestartMembers if status.plans has it";
  const cause = "A common cause is loading a dump that includes the mysql schema. After such a " +
    "load, create a new Backup, because point-in-time recovery cannot replay it";
  return { reason: "AccountsDamaged", message: `${facts.join(", ")}. ${cause}. ${repair}` };
}

const ROOT = "'root'@'%'";
const PASSWORD = "IDENTIFIED BY 'the password in the Secret'";
const GRANT_ALL = `GRANT ALL ON *.* TO ${ROOT} WITH GRANT OPTION`;

const ROOT_REPAIR_STATEMENTS: Readonly<Record<AccountProblemKind, string>> = {
  missing: `CREATE USER ${ROOT} ${PASSWORD}; ${GRANT_ALL}`,
  locked: `ALTER USER ${ROOT} ${PASSWORD} ACCOUNT UNLOCK`,
  password: `ALTER USER ${ROOT} ${PASSWORD}`,
  privileges: GRANT_ALL,
  outdated: GRANT_ALL,
};

/**
 * Builds the warning that an administrator has changed the MySQL root account. The agents do not
 * undo such a change.
 */
export function rootAccountProblemWarning(damage: AccountProblemKind): Finding {
  const remedy = `run on the primary, as an administrator: ${ROOT_REPAIR_STATEMENTS[damage]}`;
  if (damage === "password") {
    const message =
      `the password of ${ROOT} in MySQL differs from the password in root's Secret. ` +
      `A restart does not fix this. Put the MySQL password into the Secret, or ${remedy}`;
    return { reason: "RootPasswordDiffers", message };
  }
  const message =
    `${ROOT} ${DAMAGE_DESCRIPTIONS[damage]}. Replication is not affected. But the account is ` +
    "needed for backups, for restores, for kubectl mysql connect, and to enable scheduled events " +
    `after a failover. To repair the account, ${remedy}`;
  return { reason: "RootAccountUnusable", message };
}
