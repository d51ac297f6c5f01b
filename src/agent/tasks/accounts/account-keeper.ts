// Reports and repairs the accounts that the Cluster needs, and grants the agent's account what a
// newer operator or server requires. Every repair runs on the primary and is replicated, so it leaves
// no errant transaction.
//
// Nothing is reported or repaired before two rounds have seen the same: a dump that is being loaded,
// a password rotation and a join all pass through states that look like damage.

import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import { agentAccount, quoteAccount, ROOT_ACCOUNT } from "../../../mysql/accounts/accounts.ts";
import { hashPassword } from "../../../mysql/accounts/password-hash.ts";
import { type MemberFacts, readMember } from "../../../mysql/queries.ts";
import { type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import type { Endpoint } from "../../../mysql/shell/request.ts";
import {
  grantPrivileges,
  isLoggedInAs,
  restoreAccount,
  restoreRoot,
} from "../../../mysql/accounts/stored-accounts.ts";
import type { Uses } from "../../context.ts";
import { isOnline, primariesOf, speaksForAll } from "../../decide/facts.ts";
import {
  type DamagedAccount,
  damageFinding,
  findAccount,
  needsOtherPlugin,
  rootFinding,
} from "./account-damage.ts";
import {
  AccountObserver,
  type AccountObserverOptions,
  type AccountProblem,
} from "./damaged-accounts.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { Task, TaskView } from "../../observe/task.ts";
import { podOfMember } from "../../settings.ts";

export type AccountKeeperOptions =
  & Uses<"clock" | "identity" | "log" | "open">
  & AccountObserverOptions
  & {
    /** `isLockedOut`: root's login has failed with every password that its Secret had. */
    readonly events: { readonly isLockedOut: boolean };
  };

const EVERY_MS = 20_000;
const CONFIRM_MS = 5_000;
/** A secondary that lags sees a repair late, and must not ask for it in every round. */
const REPAIR_AGAIN_MS = 60_000;
/** Some accounts are locked after a few wrong passwords. */
const ROOT_AGAIN_MS = 10 * 60_000;
/** While the agent is locked out, it waits for an administrator to correct root. */
const LOCKED_OUT_AGAIN_MS = 30_000;
const LIMITS = { connectTimeoutMs: 5_000, queryTimeoutMs: 5_000 };

/** Access denied (five forms), password expired (two), offline mode, account locked. */
const REFUSALS = [1044, 1045, 1142, 1143, 1227, 1820, 1862, 3032, 3118];
/** Unknown column, unknown table: the grant tables come from another version of MySQL. */
const FOREIGN_TABLES = [1054, 1146];

export const isRefusal = (error: unknown): boolean => REFUSALS.includes(sqlErrno(error) ?? 0);

/** What one round works with. Its sessions are closed at its end. */
type Round = { readonly view: TaskView; readonly sessions: Session[] };

type Seen = {
  readonly session: Session;
  readonly member: MemberFacts;
  readonly problems: readonly AccountProblem[];
};

export class AccountKeeper implements Task {
  readonly #options: AccountKeeperOptions;
  readonly #observer: AccountObserver;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "checking or repairing the Cluster's accounts",
    "A restart of the member restores the agent's account. If a dump of another MySQL version has " +
      "replaced the mysql schema, restore a backup",
  );
  #findings: readonly Finding[] = [];
  /** The problems of the last round, as a text. */
  #before = "";
  #repaired = { state: "", at: -Infinity };
  #rootRefused = { state: "", at: -Infinity };

  constructor(options: AccountKeeperOptions) {
    this.#options = options;
    this.#observer = new AccountObserver(options);
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return [...this.#findings, ...this.#failure.findings];
  }

  look(view: TaskView): void {
    const { local } = view;
    if (local.server === "up" ? isOnline(local.member) : REFUSALS.includes(local.errno ?? 0)) {
      return this.#rounds.begin(() => this.#run({ view, sessions: [] }));
    }
    // A server that does not answer for a moment has the same accounts afterwards.
    if (local.server === "unusable") return;
    this.#findings = [];
    this.#before = "";
    this.#failure.succeeded();
  }

  async #run(round: Round): Promise<number> {
    try {
      return await this.#keep(round);
    } catch (error) {
      if (FOREIGN_TABLES.includes(sqlErrno(error) ?? 0)) this.#failure.failed(error);
      this.#options.log.debug("accounts not checked", { err: describeError(error) });
      return EVERY_MS;
    } finally {
      for (const session of round.sessions) session.close();
    }
  }

  async #keep(round: Round): Promise<number> {
    const seen = await this.#observe(round);
    const { damaged, root } = await this.#classify(round, seen);
    const state = JSON.stringify(
      damaged.map(({ account, damage }) => [account.user, damage]).concat(root ? [[root]] : []),
    );
    const isConfirmed = state === this.#before;
    this.#before = state;
    if (!isConfirmed && (damaged.length > 0 || root !== undefined)) return CONFIRM_MS;
    const isPaused = round.view.cluster?.paused === true;
    const reported = damaged.filter(({ damage }) => damage !== "outdated");
    this.#findings = [
      ...reported.length > 0 ? [damageFinding(reported, isPaused)] : [],
      ...root === undefined ? [] : [rootFinding(root)],
    ];
    if (damaged.length === 0) this.#repaired = { state: "", at: -Infinity };
    if (damaged.length === 0 || isPaused) this.#failure.succeeded();
    else if (seen !== undefined) {
      const problems = seen.problems.filter((problem) => damaged.includes(problem));
      await this.#repairOnce(round, { ...seen, problems }, state);
    }
    return damaged.length > 0 ? CONFIRM_MS : EVERY_MS;
  }

  /** As the agent, or else as root. Undefined if the server refuses both. */
  async #observe(round: Round): Promise<Seen | undefined> {
    const { identity, login } = this.#options;
    const { cluster, isSteady } = round.view;
    const isStaying = isSteady && identity.ordinal < (cluster?.members ?? 0);
    const read = async (session: Session): Promise<Seen> => {
      const member = await readMember(session);
      const checks = await this.#observer.checksOf(session, member, isStaying);
      return { session, member, problems: await this.#observer.problemsOf(session, checks) };
    };
    try {
      return await read(await this.#open(round, identity.local, await login()));
    } catch (error) {
      if (!isRefusal(error)) throw error;
    }
    const root = await this.#openRoot(round, "locked out", LOCKED_OUT_AGAIN_MS);
    return root && await read(root).catch((error: unknown) => {
      if (isRefusal(error)) return undefined;
      throw error;
    });
  }

  /** Sets apart what an administrator did to root, and what only the lag of a secondary shows. */
  async #classify(
    round: Round,
    seen: Seen | undefined,
  ): Promise<{ damaged: DamagedAccount[]; root?: AccountProblem["damage"] }> {
    if (seen === undefined) {
      return { damaged: [{ account: agentAccount(AGENT_USER, false), damage: "refused" }] };
    }
    const of = (role: AccountProblem["role"]) => seen.problems.find((one) => one.role === role);
    const without = (problem: AccountProblem) => seen.problems.filter((one) => one !== problem);
    const [root, recovery] = [of("root"), of("recovery")];
    if (recovery !== undefined && !speaksForAll(seen.member)) {
      // Its password changes on the primary first. If the agent is refused there, the primary reports.
      const there = await this.#openPrimary(round, seen.member);
      const isReal = there && (await this.#observer.problemsOf(there, [recovery])).length > 0;
      if (!isReal) return { damaged: without(recovery) };
    }
    if (root === undefined) return { damaged: [...seen.problems] };
    if (root.damage === "privileges") return { damaged: without(root), root: root.damage };
    // DROP USER and ALTER USER change the server's memory too. An overwritten table does not.
    const session = await this.#openRoot(round, JSON.stringify([root.damage, root.stored?.hashes]));
    if (session !== undefined) {
      const isOverwritten = await isLoggedInAs(session, ROOT_ACCOUNT);
      return { damaged: isOverwritten ? [...seen.problems] : without(root) };
    }
    const isRotating = root.damage === "password" && !this.#options.events.isLockedOut;
    return { damaged: without(root), ...(!isRotating && { root: root.damage }) };
  }

  async #repairOnce(round: Round, seen: Seen, state: string): Promise<void> {
    const { clock, log } = this.#options;
    const now = clock.monotonic();
    if (state === this.#repaired.state && now - this.#repaired.at < REPAIR_AGAIN_MS) return;
    if (!isOnline(seen.member)) return;
    try {
      const repaired = speaksForAll(seen.member)
        ? await this.#repairLocally(round, seen)
        : await this.#repairThroughPrimary(round, seen);
      this.#failure.succeeded();
      if (repaired.length === 0) return;
      this.#repaired = { state, at: now };
      const accounts = repaired.map(({ account, damage }) => `${quoteAccount(account)} ${damage}`);
      log.info("account repair has run; the next check verifies it", { accounts });
    } catch (error) {
      this.#failure.failed(error);
      log.warn("accounts not repaired", { err: describeError(error) });
    }
  }

  /** The agent's account comes first: the repair of root needs it. */
  async #repairLocally(round: Round, seen: Seen): Promise<readonly AccountProblem[]> {
    const { identity, login, readAccounts } = this.#options;
    // Opened before any statement: one that fails makes the server reload the overwritten tables.
    const needsRoot = seen.problems.some(({ damage, role }) =>
      role === "root" || role === "agent" && damage !== "outdated"
    );
    const root = needsRoot ? await this.#openRoot(round, "repair", LOCKED_OUT_AGAIN_MS) : undefined;
    for (const problem of seen.problems) {
      if (problem.role !== "root") {
        // The agent cannot grant itself a static privilege, and must not drop its own account.
        if (problem.role === "agent" && problem.damage === "missing" && !root) return [];
        await this.#repair(root ?? seen.session, problem);
      } else if (root !== undefined) {
        const agent = await this.#open(round, identity.local, await login());
        const all = await readAccounts(agent, [ROOT_ACCOUNT.user]);
        await restoreRoot({ root, agent }, {
          hash: this.#hashOf(problem),
          isMissing: problem.damage === "missing",
          hasLocalhost: findAccount(all, { ...ROOT_ACCOUNT, host: "localhost" }) !== undefined,
          version: seen.member.version,
        });
      }
    }
    return seen.problems;
  }

  /**
   * A secondary repairs its own recovery account, and asks for privileges that the primary may have
   * received at its start, outside the binary log. The rest is the primary's, and comes first.
   */
  async #repairThroughPrimary(round: Round, seen: Seen): Promise<readonly AccountProblem[]> {
    const primary = await this.#openPrimary(round, seen.member);
    if (primary === undefined) return [];
    const checks = await this.#observer.checksOf(seen.session, seen.member, true);
    const there = await this.#observer.problemsOf(primary, checks);
    if (there.some(({ role }) => role === "agent")) return [];
    const repaired: AccountProblem[] = [];
    for (const problem of seen.problems) {
      const { account, damage, role, stored } = problem;
      const recovery = role === "recovery" ? there.find((one) => one.role === role) : undefined;
      const lacksGrants = role === "agent" && stored !== undefined && !needsOtherPlugin(stored) &&
        (damage === "outdated" || damage === "privileges");
      if (recovery !== undefined) await this.#repair(primary, recovery);
      else if (lacksGrants) await grantPrivileges(primary, account);
      else continue;
      repaired.push(problem);
    }
    return repaired;
  }

  async #repair(session: Session, problem: AccountProblem): Promise<void> {
    const { account, damage, role, stored } = problem;
    const keepsLogin = (damage === "outdated" || damage === "privileges") && stored !== undefined &&
      (role === "recovery" || !needsOtherPlugin(stored));
    if (keepsLogin) return await grantPrivileges(session, account);
    const isMissing = damage === "missing";
    await restoreAccount(session, account, { hash: this.#hashOf(problem), isMissing });
  }

  #hashOf({ account, passwords: [password] }: AccountProblem): string {
    const seed = `${account.user} ${this.#options.identity.podUid}`;
    return hashPassword(password.reveal(), seed);
  }

  /** Undefined if there is none of this Cluster, or it refuses the agent. */
  async #openPrimary(round: Round, member: MemberFacts): Promise<Session | undefined> {
    const { identity, login } = this.#options;
    const [primary] = primariesOf(member);
    if (primary === undefined || podOfMember(identity, primary) === undefined) return undefined;
    try {
      return await this.#open(round, primary, await login());
    } catch (error) {
      if (isRefusal(error)) return undefined;
      throw error;
    }
  }

  /** Undefined if root is refused. In the same `situation` the same password is not tried again soon. */
  async #openRoot(
    round: Round,
    situation: string,
    againMs = ROOT_AGAIN_MS,
  ): Promise<Session | undefined> {
    const { clock, identity, rootAccount } = this.#options;
    const login = await rootAccount.login();
    const [state, now] = [`${situation} ${login.password.reveal()}`, clock.monotonic()];
    const refused = this.#rootRefused;
    if (state === refused.state && now - refused.at < againMs) return undefined;
    try {
      return await this.#open(round, identity.local, login);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.#rootRefused = { state, at: now };
      return undefined;
    }
  }

  async #open({ sessions }: Round, server: Endpoint, login: Login): Promise<Session> {
    const { clock, open } = this.#options;
    const session = await open({ server, login, clock, ...LIMITS });
    sessions.push(session);
    return session;
  }
}
