// Finds MySQL accounts that are missing, are locked, or have the wrong password or privileges.
// Every member checks the agents' account. It also checks its own Group Replication recovery
// account, because no other member knows that password. The primary also checks root.

import { AGENT_USER } from "../../../api/names.ts";
import type { Secret } from "../../../base/secret.ts";
import {
  type AccountDefinition,
  agentAccount,
  recoveryAccount,
  ROOT_ACCOUNT,
} from "../../../mysql/accounts/accounts.ts";
import { type FoundAccount, readAccounts } from "../../../mysql/accounts/read-accounts.ts";
import { type MemberFacts } from "../../../mysql/queries.ts";
import { readRecoveryChannelCredentials } from "../../../mysql/replication/recovery-credentials.ts";
import type { Login, Session } from "../../../mysql/session.ts";
import { isCoordinatingPrimary } from "../../decide/facts.ts";
import {
  type AccountProblemKind,
  findAccount,
  findAccountProblemKind,
  needsAuthPluginChange,
} from "./account-damage.ts";

export type ExpectedAccount = {
  readonly role: "agent" | "root" | "recovery";
  readonly account: AccountDefinition;
  /** The current password, followed by previous ones that are acceptable during a rotation. */
  readonly passwords: readonly [Secret, ...Secret[]];
};

export type AccountProblem = ExpectedAccount & {
  readonly damage: AccountProblemKind;
  readonly stored: FoundAccount | undefined;
};

export type AccountProblemFinderOptions = {
  readonly login: () => Promise<Login>;
  readonly rootAccount: { readonly login: () => Promise<Login> };
};

const MEMBERS_BEFORE_8_3_SQL = "SELECT MEMBER_VERSION version FROM " +
  "performance_schema.replication_group_members WHERE MEMBER_VERSION REGEXP '^8[.][012][.]'";

export class AccountProblemFinder {
  readonly #options: AccountProblemFinderOptions;

  constructor(options: AccountProblemFinderOptions) {
    this.#options = options;
  }

  /**
   * Returns the accounts that this member must check. The member's recovery account is included
   * only if `isStaying` is true: the agent is idle, and the member is not being removed by a
   * scale-down.
   */
  async checksOf(
    session: Session,
    member: MemberFacts,
    isStaying: boolean,
  ): Promise<ExpectedAccount[]> {
    const { login, rootAccount } = this.#options;
    const { others = [], password } = await login();
    // Require the privilege for GTID tags only if every member runs MySQL 8.3 or later. The GRANT
    // is replicated, and would stop the applier of an older member.
    const gtidTags = (await session.query(MEMBERS_BEFORE_8_3_SQL)).length === 0;
    const agent = agentAccount(AGENT_USER, gtidTags);
    const checks: ExpectedAccount[] = [
      { role: "agent", account: agent, passwords: [password, ...others] },
    ];
    if (isCoordinatingPrimary(member)) {
      const root = await rootAccount.login();
      checks.push({ role: "root", account: ROOT_ACCOUNT, passwords: [root.password] });
    }
    // Skip the recovery account unless the group is stable. MySQL Shell replaces the recovery
    // accounts and their passwords while a member joins.
    if (!isStaying || member.members.some(({ state }) => state !== "ONLINE")) return checks;
    const account = recoveryAccount(member.serverId);
    const used = await readRecoveryChannelCredentials(session);
    if (used?.user !== account.user) return checks;
    return [...checks, { role: "recovery", account, passwords: [used.password] }];
  }

  /** Checks the accounts through `session`, on the local server or on a peer. @throws SqlError */
  async problemsOf(
    session: Session,
    checks: readonly ExpectedAccount[],
  ): Promise<AccountProblem[]> {
    const all = await readAccounts(
      session,
      checks.map(({ account }) => account.user),
    );
    return checks.flatMap((check) => {
      const stored = findAccount(all, check.account);
      const found = findAccountProblemKind(
        check.account,
        stored,
        check.passwords,
      );
      // Only the agents' account is switched to another authentication plugin.
      // The user may have chosen root's plugin for old clients, and MySQL Shell chooses the plugin
      // of a recovery account.
      const managesPlugin = check.role === "agent";
      const damage = found ??
        (managesPlugin && stored && needsAuthPluginChange(stored) ? "outdated" : undefined);
      return damage === undefined ? [] : [{ ...check, damage, stored }];
    });
  }
}
