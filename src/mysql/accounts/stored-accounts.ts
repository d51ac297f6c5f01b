// Reads accounts from the grant tables, and repairs them. A successful login does not prove that
// the grant tables are intact. If loading a dump overwrites them, the server keeps using its cached
// accounts until it restarts.
//
// Repairs use only statements such as CREATE USER and GRANT, in forms that succeed whatever the
// grant tables contain. They never change rows directly. Every member replays the repair, and a row
// change could stop the applier of a member whose grant tables differ.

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
 * `isMissing` means that the account is not in the grant tables. The server may still have it
 * cached in memory. CREATE USER would then do nothing and ALTER USER would fail, so the account is
 * dropped first.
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
 * Sets root's password and privileges. It needs two sessions: one as root and one as the agent.
 *
 * If the root account is missing, the agent's session drops and recreates it. Root's session cannot
 * do this reliably. After DROP USER, that session loses its dynamic privileges. If root is the
 * definer of a view, the following CREATE USER needs one of those privileges.
 *
 * Root's session then runs the GRANT statements, because it still has all static privileges. The
 * agent's account lacks some of them.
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
    // Keep this GRANT out of the binary log, because a member that runs another MySQL release
    // series may not know the privilege. The other members can apply the following statements
    // without it.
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
