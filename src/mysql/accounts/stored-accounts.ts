// Reads accounts from the grant tables, and repairs them. The tables matter because the server
// loads them at its next start: after a dump has overwritten them, it still uses the accounts in
// memory.
//
// A repair uses only account statements that succeed from any state, because every member runs them
// and their tables may differ. A replicated row change could stop a member's applier.

import {
  type AccountDefinition,
  type AccountName,
  grantStatements,
  identifiedAs,
  loginStatements,
  quoteAccount,
  ROOT_ACCOUNT,
} from "./accounts.ts";
import type { Row, Session } from "../session.ts";

export type StoredAccount = AccountName & {
  readonly plugin: string;
  /** The password hashes, in latin1. There are two during a password rotation. */
  readonly hashes: readonly string[];
  /** True if the account is locked or its password is marked as expired. */
  readonly isLocked: boolean;
  /** Privileges by schema; global ones are under `*`. GRANT OPTION is listed as a privilege. */
  readonly privileges: ReadonlyMap<string, ReadonlySet<string>>;
};

/** A column is named after its privilege, as in Create_view_priv, except for these. */
const PRIVILEGE_OF_COLUMN: Readonly<Record<string, string>> = {
  Repl_slave_priv: "REPLICATION SLAVE",
  Repl_client_priv: "REPLICATION CLIENT",
  Create_tmp_table_priv: "CREATE TEMPORARY TABLES",
  Grant_priv: "GRANT OPTION",
};

/** Generous, because each statement waits for the group to certify it. */
const STATEMENT_TIMEOUT_MS = 30_000;

/** All accounts with one of these user names. @throws SqlError */
export async function readAccounts(
  session: Session,
  users: readonly string[],
): Promise<StoredAccount[]> {
  const where = `WHERE User IN (${users.map(() => "?").join(", ")})`;
  const accounts = await session.query(
    `SELECT *, HEX(authentication_string) hash,
        HEX(User_attributes->>'$.additional_password') retained FROM mysql.user ${where}`,
    users,
  );
  const schemas = await session.query(`SELECT * FROM mysql.db ${where}`, users);
  const dynamic = await session.query(
    `SELECT USER User, HOST Host, PRIV privilege FROM mysql.global_grants ${where}`,
    users,
  );
  return accounts.map((row) => {
    const isSameAccount = ({ Host, User }: Row): boolean => User === row.User && Host === row.Host;
    const privileges = new Map(
      schemas.filter(isSameAccount).map((one) => [String(one.Db), grantedPrivileges(one)]),
    );
    const names = dynamic.filter(isSameAccount).map(({ privilege }) => String(privilege));
    privileges.set("*", new Set([...grantedPrivileges(row), ...names]));
    const hashes = [row.hash, row.retained].filter((hex) => typeof hex === "string");
    return {
      user: String(row.User),
      host: String(row.Host),
      plugin: String(row.plugin),
      hashes: hashes.map((hex) => Buffer.from(hex, "hex").toString("latin1")),
      isLocked: row.account_locked === "Y" || row.password_expired === "Y",
      privileges,
    };
  });
}

function grantedPrivileges(row: Row): Set<string> {
  const columns = Object.keys(row).filter((name) => name.endsWith("_priv") && row[name] === "Y");
  return new Set(
    columns.map((name) =>
      PRIVILEGE_OF_COLUMN[name] ?? name.replace(/_priv$/, "").replaceAll("_", " ").toUpperCase()
    ),
  );
}

/** Whether the session is logged in as this account, and not as the same user at another host. */
export async function isLoggedInAs(session: Session, account: AccountName): Promise<boolean> {
  const [row] = await session.query("SELECT CURRENT_USER() account");
  return row?.account === `${account.user}@${account.host}`;
}

/** Run this and the following functions on the primary only. @throws SqlError */
export async function grantPrivileges(session: Session, account: AccountDefinition): Promise<void> {
  await run(session, grantStatements(account));
}

/**
 * Sets the account's password and privileges. `isMissing` means that the grant tables lack the
 * account. If the server still has it in memory, CREATE USER does nothing and ALTER USER fails, so
 * it is dropped first.
 * @throws SqlError
 */
export async function restoreAccount(
  session: Session,
  account: AccountDefinition,
  { hash, isMissing }: { hash: string; isMissing: boolean },
): Promise<void> {
  if (isMissing) await run(session, [`DROP USER IF EXISTS ${quoteAccount(account)}`]);
  await run(session, [...loginStatements(account, hash), ...grantStatements(account)]);
}

/**
 * Like `restoreAccount`, for root. It needs both sessions. Root cannot recreate itself once it is
 * the definer of a view, because DROP USER removes the required dynamic privilege from root's
 * session, so the agent recreates it. Root's session keeps its static privileges and grants them
 * again, which the agent cannot.
 * @throws SqlError
 */
export async function restoreRoot(
  sessions: { root: Session; agent: Session },
  state: { hash: string; isMissing: boolean; hasLocalhost: boolean; version: string },
): Promise<void> {
  const { agent, root } = sessions;
  const login = loginStatements(ROOT_ACCOUNT, state.hash);
  if (state.isMissing) {
    const definerPrivilege = /^8\.[01]\./.test(state.version)
      ? "SET_USER_ID"
      : "ALLOW_NONEXISTENT_DEFINER";
    // Kept out of the binary log: a member of another release series may not know this privilege,
    // and appliers do not need it.
    await runWithoutBinlog(agent, `GRANT ${definerPrivilege} ON *.* TO CURRENT_USER()`);
    await run(agent, [`DROP USER IF EXISTS ${quoteAccount(ROOT_ACCOUNT)}`, ...login]);
    await grantPrivileges(root, ROOT_ACCOUNT);
    await runWithoutBinlog(agent, `REVOKE ${definerPrivilege} ON *.* FROM CURRENT_USER()`);
  } else await run(root, [...login, ...grantStatements(ROOT_ACCOUNT)]);
  if (!state.hasLocalhost) return;
  await run(agent, [`ALTER USER IF EXISTS 'root'@'localhost' ${identifiedAs(state.hash)}`]);
}

async function runWithoutBinlog(session: Session, statement: string): Promise<void> {
  await run(session, ["SET SESSION sql_log_bin = 0", statement, "SET SESSION sql_log_bin = 1"]);
}

async function run(session: Session, statements: readonly string[]): Promise<void> {
  for (const statement of statements) await session.query(statement, [], STATEMENT_TIMEOUT_MS);
}
