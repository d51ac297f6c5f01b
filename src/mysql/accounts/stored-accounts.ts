// Accounts as the grant tables store them, and their repair. The tables are what a server will load
// at its next start: after a dump has overwritten them, it keeps the accounts in its memory.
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
  /** In latin1. There are two during a password rotation. */
  readonly hashes: readonly string[];
  /** Locked, or with a password that was marked as expired. */
  readonly isLocked: boolean;
  /** By schema, and under `*` the global ones. GRANT OPTION counts as a privilege. */
  readonly privileges: ReadonlyMap<string, ReadonlySet<string>>;
};

/** A column is named after its privilege, as in Create_view_priv, except for these. */
const PRIVILEGE_OF_COLUMN: Readonly<Record<string, string>> = {
  Repl_slave_priv: "REPLICATION SLAVE",
  Repl_client_priv: "REPLICATION CLIENT",
  Create_tmp_table_priv: "CREATE TEMPORARY TABLES",
  Grant_priv: "GRANT OPTION",
};

/** Each statement waits for the group. */
const STATEMENT_MS = 30_000;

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
    const isOwn = ({ Host, User }: Row): boolean => User === row.User && Host === row.Host;
    const privileges = new Map(schemas.filter(isOwn).map((one) => [String(one.Db), granted(one)]));
    const names = dynamic.filter(isOwn).map(({ privilege }) => String(privilege));
    privileges.set("*", new Set([...granted(row), ...names]));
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

function granted(row: Row): Set<string> {
  const columns = Object.keys(row).filter((name) => name.endsWith("_priv") && row[name] === "Y");
  return new Set(
    columns.map((name) =>
      PRIVILEGE_OF_COLUMN[name] ?? name.replace(/_priv$/, "").replaceAll("_", " ").toUpperCase()
    ),
  );
}

/** Whether the server has matched this session to that account, and not to one of another host. */
export async function isLoggedInAs(session: Session, account: AccountName): Promise<boolean> {
  const [row] = await session.query("SELECT CURRENT_USER() account");
  return row?.account === `${account.user}@${account.host}`;
}

/** Only for a primary, like all that follow. @throws SqlError */
export async function grantPrivileges(session: Session, account: AccountDefinition): Promise<void> {
  await run(session, grantStatements(account));
}

/**
 * Gives the account its password and privileges. `isMissing`: the tables lack it. If the server still
 * has it in memory, CREATE USER does nothing and ALTER USER fails, so it is dropped first.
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
 * The same for root, which needs both sessions. Root cannot recreate itself once it is the definer of
 * a view, because DROP USER takes the dynamic privilege for that from its own session. Its static
 * privileges stay with the session, and the agent does not have those to grant. @throws SqlError
 */
export async function restoreRoot(
  sessions: { root: Session; agent: Session },
  state: { hash: string; isMissing: boolean; hasLocalhost: boolean; version: string },
): Promise<void> {
  const { agent, root } = sessions;
  const login = loginStatements(ROOT_ACCOUNT, state.hash);
  if (state.isMissing) {
    const definers = /^8\.[01]\./.test(state.version) ? "SET_USER_ID" : "ALLOW_NONEXISTENT_DEFINER";
    // Not logged: a member of another series may not know the privilege, and appliers need none.
    await unlogged(agent, `GRANT ${definers} ON *.* TO CURRENT_USER()`);
    await run(agent, [`DROP USER IF EXISTS ${quoteAccount(ROOT_ACCOUNT)}`, ...login]);
    await grantPrivileges(root, ROOT_ACCOUNT);
    await unlogged(agent, `REVOKE ${definers} ON *.* FROM CURRENT_USER()`);
  } else await run(root, [...login, ...grantStatements(ROOT_ACCOUNT)]);
  if (!state.hasLocalhost) return;
  await run(agent, [`ALTER USER IF EXISTS 'root'@'localhost' ${identifiedAs(state.hash)}`]);
}

async function unlogged(session: Session, statement: string): Promise<void> {
  await run(session, ["SET SESSION sql_log_bin = 0", statement, "SET SESSION sql_log_bin = 1"]);
}

async function run(session: Session, statements: readonly string[]): Promise<void> {
  for (const statement of statements) await session.query(statement, [], STATEMENT_MS);
}
