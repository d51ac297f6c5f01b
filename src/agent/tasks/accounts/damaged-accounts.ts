// Finds the damaged accounts of one server. Every member checks the agent's account and its own
// recovery account, whose password no other member has. The primary also checks root and the exporter.

import { AGENT_USER, EXPORTER_USER } from "../../../api/names.ts";
import type { Secret } from "../../../base/secret.ts";
import {
  type AccountDefinition,
  agentAccount,
  recoveryAccount,
  ROOT_ACCOUNT,
} from "../../../mysql/accounts/accounts.ts";
import { exporterAccount } from "../../../mysql/accounts/exporter-account.ts";
import { matchesHash } from "../../../mysql/accounts/password-hash.ts";
import { type MemberFacts, readRecoveryLogin } from "../../../mysql/queries.ts";
import type { Login, Session } from "../../../mysql/session.ts";
import type { readAccounts, StoredAccount } from "../../../mysql/accounts/stored-accounts.ts";
import { speaksForAll } from "../../decide/facts.ts";
import { type Damage, damageOf, findAccount, needsOtherPlugin } from "./account-damage.ts";

export type AccountCheck = {
  readonly role: "agent" | "root" | "recovery" | "exporter";
  readonly account: AccountDefinition;
  /** The first is the wanted one; the others are those of a rotation. */
  readonly passwords: readonly [Secret, ...Secret[]];
};

export type AccountProblem = AccountCheck & {
  readonly damage: Damage;
  readonly stored: StoredAccount | undefined;
};

export type AccountObserverOptions = {
  readonly login: () => Promise<Login>;
  readonly rootAccount: { readonly login: () => Promise<Login> };
  /** The password with which the exporter's account was set up; undefined before that, or without one. */
  readonly exporter: { settledPassword(): Promise<Secret | undefined> };
  readonly readAccounts: typeof readAccounts;
};

const OLDEST_VERSION_SQL = "SELECT MEMBER_VERSION version FROM " +
  "performance_schema.replication_group_members WHERE MEMBER_VERSION REGEXP '^8[.][012][.]'";
const REMEMBERED_HASHES = 32;

export class AccountObserver {
  readonly #options: AccountObserverOptions;
  /** A comparison takes 5,000 rounds of SHA-256, and its result does not change. */
  readonly #matches = new Map<string, boolean>();

  constructor(options: AccountObserverOptions) {
    this.#options = options;
  }

  /** The accounts that this member answers for. `isStaying`: it is steady and not being removed. */
  async checksOf(
    session: Session,
    member: MemberFacts,
    isStaying: boolean,
  ): Promise<AccountCheck[]> {
    const { exporter, login, rootAccount } = this.#options;
    const { others = [], password } = await login();
    // The GRANT is replicated, and would stop the applier of a member that does not know GTID tags.
    const gtidTags = (await session.query(OLDEST_VERSION_SQL)).length === 0;
    const agent = agentAccount(AGENT_USER, gtidTags);
    const checks: AccountCheck[] = [
      { role: "agent", account: agent, passwords: [password, ...others] },
    ];
    if (speaksForAll(member)) {
      const root = await rootAccount.login();
      checks.push({ role: "root", account: ROOT_ACCOUNT, passwords: [root.password] });
      const known = await exporter.settledPassword();
      const account = exporterAccount(EXPORTER_USER);
      if (known !== undefined) checks.push({ role: "exporter", account, passwords: [known] });
    }
    // While a member joins, MySQL Shell replaces the recovery accounts and their passwords.
    if (!isStaying || member.members.some(({ state }) => state !== "ONLINE")) return checks;
    const [account, used] = [recoveryAccount(member.serverId), await readRecoveryLogin(session)];
    if (used?.user !== account.user) return checks;
    return [...checks, { role: "recovery", account, passwords: [used.password] }];
  }

  /** Of the server behind `session`, which may be another member. @throws SqlError */
  async problemsOf(session: Session, checks: readonly AccountCheck[]): Promise<AccountProblem[]> {
    const all = await this.#options.readAccounts(
      session,
      checks.map(({ account }) => account.user),
    );
    return checks.flatMap((check) => {
      const stored = findAccount(all, check.account);
      const found = damageOf(check.account, stored, (one) => this.#hasPassword(one, check));
      // Root's plugin may be a choice for old clients, and a recovery account's is MySQL Shell's.
      const isOurs = check.role === "agent" || check.role === "exporter";
      const damage = found ??
        (isOurs && stored && needsOtherPlugin(stored) ? "outdated" : undefined);
      return damage === undefined ? [] : [{ ...check, damage, stored }];
    });
  }

  #hasPassword({ hashes, plugin }: StoredAccount, { passwords }: AccountCheck): boolean {
    if (this.#matches.size > REMEMBERED_HASHES) this.#matches.clear();
    return passwords.some((password) =>
      hashes.some((hash) => {
        const key = JSON.stringify([plugin, hash, password.reveal()]);
        const matches = this.#matches.get(key) ?? matchesHash(plugin, hash, password.reveal());
        // A hash of an unknown format is no evidence of damage.
        this.#matches.set(key, matches ?? true);
        return matches ?? true;
      })
    );
  }
}
