// The fencing loop. When the local server must not serve clients or accept writes, the loop sets
// offline_mode or super_read_only. decide/guards.ts makes those decisions. The loop is separate
// from the agent's main loop, has its own SQL session and takes no Lease. So it never waits for
// peers, the API server or an action.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { AGENT_USER } from "../../api/names.ts";
import { killClientConnections } from "../../mysql/clients/connections.ts";
import { type MemberFacts, readMemberFacts } from "../../mysql/queries.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import type { Session } from "../../mysql/session.ts";
import { isWriteLockMissing, readWriteLock } from "../../mysql/standby/write-lock.ts";
import {
  disableReadOnly,
  enableSuperReadOnly,
  enterOfflineMode,
  leaveOfflineMode,
  rejectNewClients,
} from "../../mysql/statements.ts";
import {
  decideFencing,
  type FencingStep,
  isUnfencedOutsideGroup,
  OFFLINE_MODE_DELAY_MS,
} from "../decide/guards.ts";
import { type DiskProblem, isOnline, isPrimary, rejectsClients, stateOf } from "../decide/facts.ts";
import { ApplierBacklogCheck } from "./catch-up.ts";
import type { ExpulsionObserver } from "../observe/expulsion.ts";
import type { MemberStateObservation } from "../observe/local.ts";

/** What the fencing decision needs to know about the agent, in addition to the server's state. */
export type FencingContext = {
  /**
   * True if one of the agent's actions is executing, or has executed since the server was observed.
   * The observation may then be outdated.
   */
  readonly acting: boolean;
  /** The server is leaving the group or about to stop. */
  readonly leaving: boolean;
  readonly recorded: boolean;
  readonly paused: boolean;
  readonly disk: DiskProblem | undefined;
};

export type FencingLoopOptions = {
  readonly open: () => Promise<Session>;
  /** Returns the agent's state. `at` is the monotonic time at which the server was observed. */
  readonly context: (at: number) => FencingContext;
  readonly expulsion: Pick<ExpulsionObserver, "isSuspected" | "awaitsConfirmation" | "check">;
  readonly clock: Clock;
  readonly log: Logger;
};

/**
 * Poll interval while the group is healthy. Each poll also starts the peer queries of
 * observe/expulsion.ts, so this must not exceed NORMAL_POLL_INTERVAL_MS in that file.
 */
const HEALTHY_POLL_INTERVAL_MS = 500;
const UNHEALTHY_POLL_INTERVAL_MS = 200;
/** Poll interval while an expulsion is suspected. */
const EXPULSION_POLL_INTERVAL_MS = 100;
/** Reads of the member state that start within this time of each other share one SQL query. */
const SHARED_READ_WINDOW_MS = 10;
/**
 * How long another member's MySQL Shell may keep this server writable during a rejoin. After that,
 * the agent assumes that MySQL Shell has died, and sets super_read_only again.
 */
const REMOTE_SHELL_TIMEOUT_MS = 5_000;
/**
 * If the server becomes writable after the agent has set super_read_only, the agent does not set it
 * again until this long after the first time. MySQL Shell on another member may have made the
 * server writable on purpose, and needs time to finish. The delay must stay short, because the
 * cause may also be a failed START GROUP_REPLICATION.
 */
const REFENCE_DELAY_MS = 2_500;

const FENCING_STATEMENTS: Readonly<Record<FencingStep, (session: Session) => Promise<unknown>>> = {
  enterOfflineMode,
  leaveOfflineMode,
  refuseClients: rejectNewClients,
  fence: enableSuperReadOnly,
  liftFence: disableReadOnly,
  endClients: (session) => killClientConnections(session, AGENT_USER),
};

/** Whether the step would let applications write to a standby (see mysql/standby/write-lock.ts). */
async function wouldOpenStandby(
  session: Session,
  step: FencingStep,
  member: MemberFacts,
): Promise<boolean> {
  if (step === "liftFence") return (await readWriteLock(session)).survivesElection;
  return step === "leaveOfflineMode" && isOnline(member) &&
    await isWriteLockMissing(session, member.viewId);
}

export class FencingLoop {
  readonly #options: FencingLoopOptions;
  readonly #catchUp: ApplierBacklogCheck;
  readonly #session = new KeptSession();
  #isApplying = false;
  #reading: { at: number; member: Promise<MemberFacts> } | undefined;
  #before: MemberFacts | undefined;
  #readOnlyAt = -Infinity;
  #fencedAt = -Infinity;
  #isOwnFence = false;
  #fencedPrimarySince: number | undefined;
  #openSince: number | undefined;
  #fencedForDiskSince: number | undefined;
  #lastError = "";

  constructor(options: FencingLoopOptions) {
    this.#options = options;
    this.#catchUp = new ApplierBacklogCheck(options.open);
  }

  /** Polls until aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const pauseMs = await this.#poll();
      await this.#options.clock.rest(pauseMs, signal).catch(() => {}); // an abort ends the loop
    }
    this.#catchUp.close();
    this.#session.close();
  }

  /**
   * Reads the member state for the agent's main loop. The main loop and the fencing loop poll at
   * the same moment, so they can share one SQL query. Returns undefined if the fencing loop's
   * session is closed or is running a fencing statement, which may be slow.
   */
  share(): Promise<MemberStateObservation> | undefined {
    const session = this.#session.current;
    return session === undefined || this.#isApplying ? undefined : this.#read(session);
  }

  async #read(session: Session): Promise<MemberStateObservation> {
    const now = this.#options.clock.monotonic();
    if (this.#reading === undefined || now - this.#reading.at > SHARED_READ_WINDOW_MS) {
      this.#reading = { at: now, member: readMemberFacts(session) };
    }
    const { at, member } = this.#reading;
    return { at, member: await member };
  }

  // Polls once, fences as needed, and returns the delay until the next poll. Never throws.
  async #poll(): Promise<number> {
    const { clock, expulsion, log, open } = this.#options;
    let at = clock.monotonic();
    let member: MemberFacts | undefined;
    let session: Session | undefined;
    try {
      session = await this.#session.get(open);
      const seen = await this.#read(session);
      at = seen.at;
      member = expulsion.check(seen.member);
    } catch {
      this.#session.close(); // the agent's main loop reports why the server does not answer
    }
    const before = this.#before;
    this.#before = member;
    // The server did not answer, so poll again soon. A frozen mysqld serves clients as soon as it
    // resumes, even if the group has expelled it meanwhile. The agent must then fence it quickly.
    if (member === undefined || session === undefined) return UNHEALTHY_POLL_INTERVAL_MS;
    this.#isApplying = true;
    try {
      await this.#applyGuards(session, { at, before, member });
      this.#lastError = "";
    } catch (error) {
      const text = describeError(error);
      if (text !== this.#lastError) log.error("guard failed; retrying", { err: error });
      this.#lastError = text;
    }
    this.#isApplying = false;
    if (expulsion.isSuspected) return EXPULSION_POLL_INTERVAL_MS;
    const allOnline = member.members.every(({ state }) => state === "ONLINE");
    return allOnline && isOnline(member) && !rejectsClients(member)
      ? HEALTHY_POLL_INTERVAL_MS
      : UNHEALTHY_POLL_INTERVAL_MS;
  }

  async #applyGuards(
    session: Session,
    { at, before, member }: { at: number; before: MemberFacts | undefined; member: MemberFacts },
  ): Promise<void> {
    if (member.superReadOnly) this.#readOnlyAt = at;
    // A secondary is read-only anyway, and its election must end that only after the backlog.
    const isSecondary = at > this.#fencedAt && isOnline(member) && !isPrimary(member);
    if (!member.superReadOnly || isSecondary) this.#isOwnFence = false;
    const { acting, disk, leaving, paused, recorded } = this.#options.context(at);
    const isFencedPrimary = this.#isOwnFence && isPrimary(member) && !acting;
    this.#fencedPrimarySince = isFencedPrimary ? this.#fencedPrimarySince ?? at : undefined;
    const readOnlyMs = at - (this.#fencedPrimarySince ?? at);
    this.#openSince = isUnfencedOutsideGroup(member) ? this.#openSince ?? at : undefined;
    const unfencedMs = at - (this.#openSince ?? at);
    // Detect whether MySQL Shell in another member's Pod may be reconfiguring this server. In a
    // reboot from complete outage, one MySQL Shell process rejoins all other members. On each
    // member it creates an account, turns offline_mode off and starts Group Replication.
    const mayBeStarting = member.offlineMode || unfencedMs < OFFLINE_MODE_DELAY_MS;
    const isNewlyWritable = at - this.#readOnlyAt < REMOTE_SHELL_TIMEOUT_MS ||
      at - this.#fencedAt < REFENCE_DELAY_MS;
    const isRemoteShellActive = mayBeStarting && isNewlyWritable;
    const busy = acting || isRemoteShellActive;
    const { awaitsConfirmation } = this.#options.expulsion;
    // If the member is leaving the group, stop waiting for it to apply its backlog (catch-up.ts).
    // That wait would never end, and would delay mysqld's shutdown by a minute.
    if (leaving) this.#catchUp.close();
    const caughtUp = !leaving && this.#catchUp.check(member);
    const guards = decideFencing({
      before,
      member,
      unfencedMs,
      readOnlyMs,
      caughtUp,
      awaitsConfirmation,
      busy,
      leaving,
      recorded,
      paused,
    });
    for (const guard of guards) {
      if (guard === "fence" && this.#options.context(at).acting) return; // an action just began
      // On a failed disk, commits hang, and setting super_read_only waits for them. Try only once,
      // because every hanging attempt uses up a connection.
      if (guard === "fence" && disk !== undefined) {
        if (this.#fencedForDiskSince === disk.since) continue;
        this.#fencedForDiskSince = disk.since;
      }
      if (await wouldOpenStandby(session, guard, member)) continue;
      const result = await FENCING_STATEMENTS[guard](session);
      if (guard === "fence") {
        this.#fencedAt = this.#options.clock.monotonic();
        this.#isOwnFence = true;
      }
      // The step "endClients" returns the number of client connections that it killed. If it killed
      // none, there is nothing to log.
      if (result === 0) continue;
      const { expelledIn } = member;
      this.#options.log.info("guard", { guard, state: stateOf(member), expelledIn, ended: result });
    }
  }
}
