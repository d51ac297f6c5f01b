// Runs the plans for system accounts. Use it on the primary only.

import { type AccountName, identifiedAs, ROOT_ACCOUNT } from "./accounts.ts";
import type { Session } from "../session.ts";
import {
  planAccount,
  planLogin,
  type PlannedStatement,
  planPrivileges,
  systemPolicyOf,
} from "./plan-account.ts";
import type { FoundAccount } from "./read-accounts.ts";

/** The timeout is long, because each statement waits for the group to certify it. */
const STATEMENT_TIMEOUT_MS = 30_000;

/** Whether the session is logged in as this account, and not as the same user at another host. */
export async function isLoggedInAs(session: Session, account: AccountName): Promise<boolean> {
  const [row] = await session.query("SELECT CURRENT_USER() account");
  return row?.account === `${account.user}@${account.host}`;
}

/** @throws SqlError */
export async function runSteps(
  session: Session,
  steps: readonly PlannedStatement[],
): Promise<void> {
  await runStatements(session, steps.map(({ sql }) => sql));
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
  state: { hash: string; found: FoundAccount | undefined; hasLocalhost: boolean; version: string },
): Promise<void> {
  const { agent, root } = sessions;
  const policy = systemPolicyOf(ROOT_ACCOUNT);
  if (state.found === undefined) {
    const definerPrivilege = /^8\.[01]\./.test(state.version)
      ? "SET_USER_ID"
      : "ALLOW_NONEXISTENT_DEFINER";
    // The agent needs this privilege to recreate an account that is the definer of a view. The
    // GRANT is not replicated, because a member with another MySQL version may not know the
    // privilege. The other members do not need it to apply the statements below.
    await runWithoutBinlog(agent, `GRANT ${definerPrivilege} ON *.* TO CURRENT_USER()`);
    await runSteps(agent, planLogin(policy, undefined, state));
    await runSteps(root, planPrivileges(policy, undefined));
    await runWithoutBinlog(agent, `REVOKE ${definerPrivilege} ON *.* FROM CURRENT_USER()`);
  } else await runSteps(root, planAccount(policy, state.found, state));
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
