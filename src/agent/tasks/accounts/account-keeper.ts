// Checks and repairs the MySQL accounts that the Cluster needs. It also grants the agents' account
// any privileges that a newer operator or server requires. Every repair runs on the primary and is
// replicated, so it leaves no errant transaction.
//
// A problem is reported or repaired only after two consecutive checks have found it. Loading a
// dump, rotating a password and joining the group all pass through states that look like damage.

import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { agentAccount, quoteAccount, ROOT_ACCOUNT } from "../../../mysql/accounts/accounts.ts";
import { hashPassword } from "../../../mysql/accounts/password-hash.ts";
import { planAccount, systemPolicyOf } from "../../../mysql/accounts/plan-account.ts";
import { readAccounts } from "../../../mysql/accounts/read-accounts.ts";
import { type MemberFacts, readMemberFacts } from "../../../mysql/queries.ts";
import {
  ACCESS_ERRORS,
  hasErrno,
  ignoreErrno,
  isConnectionLimitError,
  isMysqlAccessError,
  type Login,
  type Session,
  sqlErrno,
} from "../../../mysql/session.ts";
import type { Endpoint } from "../../../mysql/shell/request.ts";
import { isLoggedInAs, repairRootAccount, runSteps } from "../../../mysql/accounts/repair.ts";
import type { ContextFields } from "../../context.ts";
import { isCoordinatingPrimary, isOnline, primariesOf } from "../../decide/facts.ts";
import {
  type DamagedAccount,
  damagedAccountsWarning,
  findAccount,
  needsAuthPluginChange,
  rootAccountProblemWarning,
} from "./account-damage.ts";
import {
  type AccountProblem,
  AccountProblemFinder,
  type AccountProblemFinderOptions,
} from "./damaged-accounts.ts";
import { podNameOfMember } from "../../settings.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "../task.ts";
import type { PasswordRotatingConnector } from "./secret-login.ts";

export type AccountRepairTaskOptions =
  & ContextFields<"clock" | "identity" | "log" | "open">
  & AccountProblemFinderOptions
  & {
    /** `isLockedOut` is true if the server refused every known password from root's Secret. */
    readonly root: { readonly isLockedOut: boolean };
    readonly rootConnector: Pick<PasswordRotatingConnector, "forgetRefusal">;
  };

const CHECK_INTERVAL_MS = 20_000;
const RECHECK_DELAY_MS = 5_000;
/** A table or column is missing, or a table of the schema `mysql` has another definition. */
const SYSTEM_TABLE_ERRORS = [1054, 1146, 1726, 1728, 1805];
/** The delay before an account repair is repeated. It lets the first repair replicate. */
const REPAIR_RETRY_DELAY_MS = 60_000;
/** The delay before a refused root password is retried. Failed logins can lock the account. */
const ROOT_RETRY_DELAY_MS = 10 * 60_000;
/** The delay between root login attempts while the agent's own account is unusable. */
const URGENT_RETRY_DELAY_MS = 30_000;
const TIMEOUTS = { connectTimeoutMs: 5_000, queryTimeoutMs: 5_000 };

/** The state of one account check: the task's input, and the sessions to close afterwards. */
type CheckRun = { readonly view: TaskView; readonly sessions: DisposableStack };

type Observation = {
  readonly session: Session;
  readonly member: MemberFacts;
  readonly problems: readonly AccountProblem[];
};

export class AccountRepairTask implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "account-repair",
    runsOn: "any",
    whilePaused: "observe",
    writes: ["damaged accounts of root, the agents and distributed recovery"],
    intervalMs: CHECK_INTERVAL_MS,
    retryMs: RECHECK_DELAY_MS,
    activity: "checking or repairing the Cluster's accounts",
    remedy: {
      when: hasErrno([...ACCESS_ERRORS, ...SYSTEM_TABLE_ERRORS]),
      text:
        "Restart the member to repair the agent's account. If the mysql schema was overwritten by a " +
        "dump from another MySQL version, restore a backup",
    },
    testedBy: "contract/mysql-accounts.test.ts",
  };
  readonly #options: AccountRepairTaskOptions;
  readonly #observer: AccountProblemFinder;
  findings: readonly Finding[] = [];
  /** True if the server refuses both the agents' account and root. */
  isLockedOut = false;
  /** The account problems that the previous check found, as JSON. */
  #previousState = "";
  #repaired = { state: "", at: -Infinity };
  #rootRefused = { state: "", at: -Infinity };

  constructor(options: AccountRepairTaskOptions) {
    this.#options = options;
    this.#observer = new AccountProblemFinder(options);
  }

  observe(view: TaskView): void {
    // Keep the warnings while the server is briefly unresponsive: its accounts have not changed.
    if (this.isNeeded(view) || view.local.server === "unusable") return;
    this.findings = [];
    this.isLockedOut = false;
    this.#previousState = "";
  }

  isNeeded({ local }: TaskView): boolean {
    return local.server === "up"
      ? isOnline(local.member)
      : ACCESS_ERRORS.includes(local.errno ?? 0);
  }

  async run(view: TaskView): Promise<number> {
    using sessions = new DisposableStack();
    return await this.#checkAndRepair({ view, sessions });
  }

  isExpected(error: unknown): boolean {
    return isLostConnection(error) || isConnectionLimitError(sqlErrno(error));
  }

  async #checkAndRepair(round: CheckRun): Promise<number> {
    const seen = await this.#observe(round);
    const { damaged, root } = await this.#classify(round, seen);
    const state = JSON.stringify(
      damaged.map(({ account, damage }) => [account.user, damage]).concat(root ? [[root]] : []),
    );
    const isConfirmed = state === this.#previousState;
    if (state === "[]" && !isConfirmed) this.#options.rootConnector.forgetRefusal();
    this.#previousState = state;
    this.isLockedOut = isConfirmed && seen === undefined;
    if (!isConfirmed && (damaged.length > 0 || root !== undefined)) return RECHECK_DELAY_MS;
    const isPaused = !round.view.mayWrite;
    const reported = damaged.filter(({ damage }) => damage !== "outdated");
    this.findings = [
      ...reported.length > 0 ? [damagedAccountsWarning(reported, isPaused)] : [],
      ...root === undefined ? [] : [rootAccountProblemWarning(root)],
    ];
    if (damaged.length === 0) this.#repaired = { state: "", at: -Infinity };
    else if (!isPaused && seen !== undefined) {
      const problems = seen.problems.filter((problem) => damaged.includes(problem));
      await this.#repairOnce(round, { ...seen, problems }, state);
    }
    return damaged.length > 0 ? RECHECK_DELAY_MS : CHECK_INTERVAL_MS;
  }

  /** Checks the accounts using the agent's login, or else root's. Undefined if both are refused. */
  async #observe(round: CheckRun): Promise<Observation | undefined> {
    const { identity, login } = this.#options;
    const { cluster, isSteady } = round.view;
    const isStaying = isSteady && identity.ordinal < (cluster?.members ?? 0);
    const read = async (session: Session): Promise<Observation> => {
      const member = await readMemberFacts(session);
      const checks = await this.#observer.checksOf(session, member, isStaying);
      return { session, member, problems: await this.#observer.problemsOf(session, checks) };
    };
    const ignoreRefusal = ignoreErrno(...ACCESS_ERRORS);
    const opening = this.#open(round, identity.local, await login());
    const own = await opening.then(read).catch(ignoreRefusal);
    if (own !== undefined) return own;
    const root = await this.#openRoot(round, "locked out", URGENT_RETRY_DELAY_MS);
    return root && await read(root).catch(ignoreRefusal);
  }

  /**
   * Splits the account problems into those to repair (`damaged`) and an administrator's change to
   * the root account (`root`), which is only reported. Ignores problems caused by replication lag.
   */
  async #classify(
    round: CheckRun,
    seen: Observation | undefined,
  ): Promise<{ damaged: DamagedAccount[]; root?: AccountProblem["damage"] }> {
    if (seen === undefined) {
      return { damaged: [{ account: agentAccount(AGENT_USER, false), damage: "refused" }] };
    }
    const problemOf = (role: AccountProblem["role"]) =>
      seen.problems.find((one) => one.role === role);
    const without = (problem: AccountProblem) => seen.problems.filter((one) => one !== problem);
    const root = problemOf("root");
    const recovery = problemOf("recovery");
    if (recovery !== undefined && !isCoordinatingPrimary(seen.member)) {
      // Check the recovery account on the primary too, because this secondary may not have applied
      // a recent password change yet. If the login to the primary is refused, ignore the problem.
      // The primary's agent reports refused logins.
      const primary = await this.#openPrimary(round, seen.member);
      const isReal = primary && (await this.#observer.problemsOf(primary, [recovery])).length > 0;
      if (!isReal) return { damaged: without(recovery) };
    }
    if (root === undefined) return { damaged: [...seen.problems] };
    if (root.damage === "privileges") return { damaged: without(root), root: root.damage };
    // root's row in mysql.user is wrong. Test a root login, which uses the server's in-memory copy
    // of the account. A deliberate DROP USER or ALTER USER changes that copy too. So a successful
    // login means that only the table was overwritten (e.g. by a dump), and the agent repairs it.
    const session = await this.#openRoot(
      round,
      JSON.stringify([root.damage, root.stored?.hash, root.stored?.retainedHash]),
    );
    if (session !== undefined) {
      const isOverwritten = await isLoggedInAs(session, ROOT_ACCOUNT);
      return { damaged: isOverwritten ? [...seen.problems] : without(root) };
    }
    const isRotating = root.damage === "password" && !this.#options.root.isLockedOut;
    return { damaged: without(root), ...(!isRotating && { root: root.damage }) };
  }

  async #repairOnce(round: CheckRun, seen: Observation, state: string): Promise<void> {
    const { clock, log } = this.#options;
    const now = clock.monotonic();
    if (state === this.#repaired.state && now - this.#repaired.at < REPAIR_RETRY_DELAY_MS) return;
    if (!isOnline(seen.member)) return;
    const repaired = isCoordinatingPrimary(seen.member)
      ? await this.#repairLocally(round, seen)
      : await this.#repairThroughPrimary(round, seen);
    if (repaired.length === 0) return;
    this.#repaired = { state, at: now };
    const accounts = repaired.map(({ account, damage }) => `${quoteAccount(account)} ${damage}`);
    log.info("ran the account repair; the next check verifies the result", { accounts });
  }

  /** Repairs the primary's accounts. Root comes last, as repairing it needs the agent's account. */
  async #repairLocally(round: CheckRun, seen: Observation): Promise<readonly AccountProblem[]> {
    const { identity, login } = this.#options;
    // Log in as root first. If the grant tables were overwritten, a failed repair statement makes
    // the server reload them, and root's password may then stop working.
    const needsRoot = seen.problems.some(({ damage, role }) =>
      role === "root" || role === "agent" && damage !== "outdated"
    );
    const root = needsRoot
      ? await this.#openRoot(round, "repair", URGENT_RETRY_DELAY_MS)
      : undefined;
    for (const problem of seen.problems) {
      if (problem.role !== "root") {
        // Prefer root, because the agent cannot grant itself a static privilege. If the agent's row
        // is missing from mysql.user, root is required: the repair drops and recreates the account.
        if (problem.role === "agent" && problem.damage === "missing" && !root) return [];
        await this.#repair(root ?? seen.session, problem);
      } else if (root !== undefined) {
        const agent = await this.#open(round, identity.local, await login());
        const all = await readAccounts(agent, [ROOT_ACCOUNT.user]);
        const sessions = { root, agent };
        await repairRootAccount(sessions, {
          hash: this.#hashOf(problem),
          found: problem.stored,
          hasLocalhost: findAccount(all, { ...ROOT_ACCOUNT, host: "localhost" }) !== undefined,
          version: seen.member.version,
        });
      }
    }
    return seen.problems;
  }

  /**
   * Repairs a secondary's accounts by running statements on the primary, from where they replicate.
   * It repairs the secondary's recovery account. It also grants the agents' account any privileges
   * that it lacks on this secondary. That can happen because grants made at server startup are not
   * replicated. Does nothing while the agents' account is also damaged on the primary.
   */
  async #repairThroughPrimary(
    round: CheckRun,
    seen: Observation,
  ): Promise<readonly AccountProblem[]> {
    const primary = await this.#openPrimary(round, seen.member);
    if (primary === undefined) return [];
    const checks = await this.#observer.checksOf(seen.session, seen.member, true);
    const onPrimary = await this.#observer.problemsOf(primary, checks);
    if (onPrimary.some(({ role }) => role === "agent")) return [];
    const repaired: AccountProblem[] = [];
    for (const problem of seen.problems) {
      const { damage, role, stored } = problem;
      const recovery = role === "recovery" ? onPrimary.find((one) => one.role === role) : undefined;
      const lacksGrants = role === "agent" && stored !== undefined &&
        !needsAuthPluginChange(stored) &&
        (damage === "outdated" || damage === "privileges");
      if (recovery !== undefined) await this.#repair(primary, recovery);
      else if (lacksGrants) await this.#repair(primary, problem);
      else continue;
      repaired.push(problem);
    }
    return repaired;
  }

  async #repair(session: Session, problem: AccountProblem): Promise<void> {
    const { account, damage, role, stored } = problem;
    const keepsLogin = (damage === "outdated" || damage === "privileges") && stored !== undefined &&
      (role === "recovery" || !needsAuthPluginChange(stored));
    const login = keepsLogin ? undefined : { hash: this.#hashOf(problem) };
    await runSteps(session, planAccount(systemPolicyOf(account), stored, login));
  }

  #hashOf({ account, passwords: [password] }: AccountProblem): string {
    const seed = `${account.user} ${this.#options.identity.podUid}`;
    return hashPassword(password.reveal(), seed);
  }

  /** Opens a session on the primary. Undefined if there is no primary or the login is refused. */
  async #openPrimary(round: CheckRun, member: MemberFacts): Promise<Session | undefined> {
    const { identity, login } = this.#options;
    const [primary] = primariesOf(member);
    if (primary === undefined || podNameOfMember(identity, primary) === undefined) return undefined;
    return await this.#open(round, primary, await login()).catch(ignoreErrno(...ACCESS_ERRORS));
  }

  /**
   * Opens a root session, or returns undefined if the login is refused. A refused password is not
   * tried again for `retryMs`, unless `situation` (the reason for the login) has changed.
   */
  async #openRoot(
    round: CheckRun,
    situation: string,
    retryMs = ROOT_RETRY_DELAY_MS,
  ): Promise<Session | undefined> {
    const { clock, identity, rootAccount } = this.#options;
    const login = await rootAccount.login();
    const state = `${situation} ${login.password.reveal()}`;
    const now = clock.monotonic();
    const refused = this.#rootRefused;
    if (state === refused.state && now - refused.at < retryMs) return undefined;
    try {
      return await this.#open(round, identity.local, login);
    } catch (error) {
      if (!isMysqlAccessError(error)) throw error;
      this.#rootRefused = { state, at: now };
      return undefined;
    }
  }

  async #open({ sessions }: CheckRun, server: Endpoint, login: Login): Promise<Session> {
    const { clock, open } = this.#options;
    return sessions.use(await open({ server, login, clock, ...TIMEOUTS }));
  }
}
