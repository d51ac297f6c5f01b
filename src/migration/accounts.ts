// Copies the applications' accounts, roles and grants for a dump, with their password hashes.
// After either method, an account whose authentication plugin the copy lacks is locked.

import { TerminalError } from "../base/errors.ts";
import { quoteAccount } from "../mysql/accounts/accounts.ts";
import { type Session, sqlErrno } from "../mysql/session.ts";
import type { CopyContext } from "./context.ts";
import { accountOf, ACCOUNTS_SQL, firstColumnOf, PLUGINS_SQL } from "./facts.ts";
import { isApplicationAccount } from "../api/cluster/source-scope.ts";

type Login = { readonly name: string; readonly plugin: string; readonly isLocked: boolean };

export type CopiedAccount = Login & {
  /** It contains the password's hash, and must not be logged. */
  readonly create: string;
  readonly grants: readonly string[];
};

const NAME = "`(?:[^`]|``)*`";
const DEFAULT_ROLES = new RegExp(` DEFAULT ROLE (?:${NAME}@${NAME},?)+(?= REQUIRE )`);

/** What follows the plugin and its hash in SHOW CREATE USER. */
const ACCOUNT_OPTIONS = / REQUIRE (NONE|SSL|X509|SUBJECT|ISSUER|CIPHER)\b.*/s;
/** The random password is discarded, so no client can log in even if the account is unlocked. */
const UNKNOWN_PASSWORD = "IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD";

async function readLogins(session: Session): Promise<Login[]> {
  return (await session.query(ACCOUNTS_SQL)).filter((row) => isApplicationAccount(accountOf(row)))
    .map((row) => (
      {
        name: quoteAccount(accountOf(row)),
        plugin: String(row.plugin),
        isLocked: row.locked === "Y",
      }
    ));
}

/** @throws SqlError */
export async function readAccounts(session: Session): Promise<CopiedAccount[]> {
  const accounts: CopiedAccount[] = [];
  for (const login of await readLogins(session)) {
    const { name } = login;
    const [create = ""] = (await session.query(`SHOW CREATE USER ${name}`)).map(firstColumnOf);
    const grants = (await session.query(`SHOW GRANTS FOR ${name}`)).map(firstColumnOf);
    // A default role can be set only after that role is created and granted.
    const roles = DEFAULT_ROLES.exec(create)?.map((clause) => `ALTER USER ${name}${clause}`) ?? [];
    accounts.push({
      ...login,
      create: create.replace(DEFAULT_ROLES, ""),
      grants: [...grants.flatMap(splitGlobalGrant), ...roles],
    });
  }
  return accounts;
}

/** One statement for each global privilege, so that an unknown one does not fail the others. */
function splitGlobalGrant(grant: string): string[] {
  const [, privileges, rest] = /^GRANT ([A-Z_0-9, ]+)( ON \*\.\* TO .*)$/s.exec(grant) ?? [];
  return privileges?.split(/, ?/).map((privilege) => `GRANT ${privilege}${rest}`) ?? [grant];
}

/** Creates the accounts without their grants, which may need tables and routines. */
export async function createAccounts(
  session: Session,
  accounts: readonly CopiedAccount[],
  warn: CopyContext["warn"],
): Promise<void> {
  const plugins = (await session.query(PLUGINS_SQL)).map(firstColumnOf);
  for (const account of accounts) {
    const { create, name, plugin } = account;
    const hasPlugin = plugins.includes(plugin);
    const options = ACCOUNT_OPTIONS.exec(create)?.[0] ?? "";
    const statement = hasPlugin ? create : `CREATE USER ${name} ${UNKNOWN_PASSWORD}${options}`;
    await session.query(statement).catch((error: unknown) => {
      const errno = sqlErrno(error);
      if (errno === undefined) throw error;
      // Leave out the server's message, which may quote the hash.
      throw new TerminalError(
        `cannot create the account ${name} (MySQL error ${errno}): use the method Clone, or ` +
          "move its clients to a new account and then drop it",
      );
    });
    if (!hasPlugin) await lockAccount(session, account, warn);
  }
}

/** For a clone, which has the source's accounts but perhaps not their plugins. */
export async function lockAccountsWithoutPlugin(
  session: Session,
  warn: CopyContext["warn"],
): Promise<void> {
  const plugins = (await session.query(PLUGINS_SQL)).map(firstColumnOf);
  for (const login of await readLogins(session)) {
    if (!plugins.includes(login.plugin)) await lockAccount(session, login, warn);
  }
}

async function lockAccount(
  session: Session,
  { isLocked, name, plugin }: Login,
  warn: CopyContext["warn"],
): Promise<void> {
  await session.query(`ALTER USER ${name} ${UNKNOWN_PASSWORD} ACCOUNT LOCK`);
  if (isLocked) return;
  warn(
    `${name} was copied with its grants but is locked, because this Cluster lacks the plugin ` +
      `${plugin}. On the Cluster, run: ALTER USER ${name} IDENTIFIED BY '...' ACCOUNT UNLOCK;`,
  );
}
