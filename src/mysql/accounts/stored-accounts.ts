// Reads accounts from the grant tables, and repairs them. Loading a dump can overwrite these
// tables. Logins still succeed then, because the server uses its cached accounts until it restarts.
// So a test login cannot detect the damage.
//
// Repairs use only account statements such as CREATE USER and GRANT, written to succeed whatever
// the grant tables contain. They never change rows directly. The grant tables may differ between
// members, so a replicated row change could fail on a member and stop its applier.

import {
  type AccountDefinition,
  type AccountName,
  createOrResetUserStatements,
  grantStatements,
  identifiedAs,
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

/**
 * Maps irregularly named grant table columns to their privileges. Any other column is named after
 * its privilege: for example, Create_view_priv stands for CREATE VIEW.
 */
const PRIVILEGE_OF_COLUMN: Readonly<Record<string, string>> = {
  Repl_slave_priv: "REPLICATION SLAVE",
  Repl_client_priv: "REPLICATION CLIENT",
  Create_tmp_table_priv: "CREATE TEMPORARY TABLES",
  Grant_priv: "GRANT OPTION",
};

/** The timeout is long, because each statement waits for the group to certify it. */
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

/** Grants the account its privileges. Run it on the primary only. @throws SqlError */
export async function grantPrivileges(session: Session, account: AccountDefinition): Promise<void> {
  await runStatements(session, grantStatements(account));
}

/**
 * Sets the account's password and privileges. Run it on the primary only.
 *
 * If the account is missing from the grant tables (`isMissing`), DROP USER runs first to remove it
 * from the server's memory too. While the server has it cached, CREATE USER would do nothing and
 * ALTER USER would fail.
 * @throws SqlError
 */
export async function repairAccount(
  session: Session,
  account: AccountDefinition,
  { hash, isMissing }: { hash: string; isMissing: boolean },
): Promise<void> {
  if (isMissing) await runStatements(session, [`DROP USER IF EXISTS ${quoteAccount(account)}`]);
  await runStatements(session, [
    ...createOrResetUserStatements(account, hash),
    ...grantStatements(account),
  ]);
}

/**
 * Sets root's password and privileges. If root is missing from the grant tables, the repair takes
 * two steps in two sessions:
 *
 * 1. The agent's session drops and recreates root. If root is the definer of a view, CREATE USER
 * needs a dynamic privilege, and root's own session loses those at DROP USER.
 * 2. Root's session runs the GRANT statements. It keeps its static privileges after DROP USER,
 * whereas the agent's account lacks some of them.
 * @throws SqlError
 */
export async function repairRootAccount(
  sessions: { root: Session; agent: Session },
  state: { hash: string; isMissing: boolean; hasLocalhost: boolean; version: string },
): Promise<void> {
  const { agent, root } = sessions;
  const login = createOrResetUserStatements(ROOT_ACCOUNT, state.hash);
  if (state.isMissing) {
    const definerPrivilege = /^8\.[01]\./.test(state.version)
      ? "SET_USER_ID"
      : "ALLOW_NONEXISTENT_DEFINER";
    // The agent needs this privilege to recreate an account that is the definer of a view. The
    // GRANT is not replicated, because a member with another MySQL version may not know the
    // privilege. The other members do not need it to apply the statements below.
    await runWithoutBinlog(agent, `GRANT ${definerPrivilege} ON *.* TO CURRENT_USER()`);
    await runStatements(agent, [`DROP USER IF EXISTS ${quoteAccount(ROOT_ACCOUNT)}`, ...login]);
    await grantPrivileges(root, ROOT_ACCOUNT);
    await runWithoutBinlog(agent, `REVOKE ${definerPrivilege} ON *.* FROM CURRENT_USER()`);
  } else await runStatements(root, [...login, ...grantStatements(ROOT_ACCOUNT)]);
  if (!state.hasLocalhost) return;
  await runStatements(agent, [
    `ALTER USER IF EXISTS 'root'@'localhost' ${identifiedAs(state.hash)}`,
  ]);
}

async function runWithoutBinlog(session: Session, statement: string): Promise<void> {
  await runStatements(session, [
    "SET SESSION sql_log_bin = 0",
    statement,
    "SET SESSION sql_log_bin = 1",
  ]);
}

async function runStatements(session: Session, statements: readonly string[]): Promise<void> {
  for (const statement of statements) await session.query(statement, [], STATEMENT_TIMEOUT_MS);
}
