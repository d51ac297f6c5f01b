// Closes the clients whose locks block the local server, whenever decide/unblock.ts says so. It runs
// beside the blocked election or action, which therefore needs no code of its own for that.
//
// It only ever closes connections. MySQL keeps a prepared XA transaction when its connection ends.

import type { Finding } from "../../api/agent/findings.ts";
import { AGENT_USER } from "../../api/names.ts";
import { type Client, readClientConnections } from "../../mysql/clients/activity.ts";
import {
  readApplierBlockers,
  readBackupLockHolders,
  withoutOwnCopies,
} from "../../mysql/clients/applier-blockers.ts";
import { killConnection } from "../../mysql/clients/connections.ts";
import { type MemberFacts, readMemberFacts } from "../../mysql/queries.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import {
  ER_SWITCHOVER_IN_PROGRESS,
  isMysqlAccessError,
  type Session,
  sqlErrno,
} from "../../mysql/session.ts";
import type { ActionRunner } from "../act/actor.ts";
import { ClosedClients } from "../act/closed-clients.ts";
import type { ContextFields } from "../context.ts";
import { isOnline, isPrimary, primariesOf } from "../decide/facts.ts";
import { DEFAULT_MAX_LAG_SECONDS, type LagOption } from "../decide/lag.ts";
import { decideUnblocking, type Unblocking } from "../decide/unblock.ts";
import type { LocalServerObserver, MemberStateObservation } from "../observe/local.ts";
import {
  isLostConnection,
  type SiteRole,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "./task.ts";

type Options = ContextFields<"clock" | "identity" | "log"> & LagOption & {
  readonly local: Pick<LocalServerObserver, "anySession" | "open">;
  readonly actor: Pick<ActionRunner, "history" | "performing" | "running">;
  readonly site: { readonly role: SiteRole; readonly mayHaveChannel: boolean };
};

/** MySQL refreshes its list of transactions only if that has not been read for 100 ms. */
const FAST_INTERVAL_MS = 120;
/** A client that reconnects and locks again leaves the applier only a few milliseconds. */
const RETURNING_CLIENT_INTERVAL_MS = 10;
/** For this long after closing a client, the next one that blocks gets no grace period. */
const RETURNING_CLIENT_MS = 2_000;
/** For this long after a new primary became writable, a read Service may still route to it. */
const ROUTING_DELAY_MS = 5_000;
/** A primary that is read-only for longer after its election is polled at the normal interval. */
const FAST_ELECTION_MS = 60_000;
/** The retry of a failed action starts within this time after it is due. */
const RETRY_MS = 10_000;
/**
 * Closing a client this much before the lag limit usually keeps the member in the read Services.
 */
const CATCH_UP_SECONDS = 2;

type Election = {
  readonly at: number;
  writableAt?: number;
  /** The users whose connections have blocked it. */
  readonly users: Set<string>;
};

export class BlockingClientCloser implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "blocking-clients",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["the connections whose locks block an election, a recovery or replication"],
    intervalMs: 250,
    isEarly: true,
    activity: "closing the clients that block this member",
    remedy: {
      when: isMysqlAccessError,
      text: "Find them with SHOW PROCESSLIST, and close them with KILL",
    },
    testedBy: "integration/agent-blocking-clients.test.ts",
  };

  readonly #options: Options;
  #stop = new AbortController();
  readonly #session = new KeptSession();
  #spec: TaskView["spec"];
  #wantedMembers: number | undefined;
  #member: MemberFacts | undefined;
  #seenAt = -Infinity;
  /** The UUID of the primary, while this member is a secondary. */
  #primary: string | undefined;
  #election: Election | undefined;
  /** `since` restarts with each cause. The user's limit counts from `firstAt`. */
  #blocked:
    | { readonly cause: string; readonly since: number; readonly firstAt: number }
    | undefined;
  /** Closed connections keep their locks until they have rolled back. */
  #closing = new Set<number>();
  #closedAt = -Infinity;
  /** When a poll last found no blocking client. */
  #unblockedAt = -Infinity;
  readonly #closed: ClosedClients;

  constructor(options: Options) {
    this.#options = options;
    this.#closed = new ClosedClients(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#closed.findings;
  }

  observe({ cluster, local, mayWrite, spec }: TaskView): void {
    this.#spec = spec;
    this.#wantedMembers = cluster?.members;
    if (local.server === "up") this.#note(local);
    // A lock can also block the main loop's queries, so a slow server keeps its last state.
    else if (!local.isSlow) this.#member = this.#primary = this.#election = undefined;
    if (!mayWrite) this.#election = undefined;
  }

  isNeeded(): boolean {
    return this.#decide() !== undefined || this.#awaitsElection();
  }

  isExpected(error: unknown): boolean {
    return isLostConnection(error) || sqlErrno(error) === ER_SWITCHOVER_IN_PROGRESS;
  }

  async run(): Promise<void> {
    const { signal } = this.#stop = new AbortController();
    try {
      const session = await this.#connect();
      while (!signal.aborted) {
        await this.#poll(session);
        const isElecting = this.#awaitsElection() ||
          this.#msSince(this.#election?.at) < FAST_ELECTION_MS;
        if (!isElecting && this.#msSince(this.#closedAt) >= RETURNING_CLIENT_MS) return;
        const hasJustClosed = this.#msSince(this.#closedAt) < FAST_INTERVAL_MS;
        const pauseMs = hasJustClosed ? RETURNING_CLIENT_INTERVAL_MS : FAST_INTERVAL_MS;
        await this.#options.clock.sleep(pauseMs, signal).catch(() => {}); // an abort ends the loop
      }
    } finally {
      if (signal.aborted) this.standDown(); // the last poll may have changed the state since
    }
  }

  standDown(): void {
    this.#stop.abort();
    this.#session.close();
    this.#blocked = undefined;
  }

  close(): void {
    this.standDown();
  }

  async #connect(): Promise<Session> {
    const { local } = this.#options;
    try {
      return await this.#session.get(async () => {
        const session = await local.open();
        this.#closing.clear(); // a restarted server reuses connection IDs
        return session;
      });
    } catch (error) {
      // Clients that queue behind the blocked applier can use up all connections.
      if (local.anySession === undefined) throw error;
      return local.anySession;
    }
  }

  async #poll(session: Session): Promise<void> {
    // The main loop may notice the start and the end of an election a second late.
    if (this.#awaitsElection() || this.#decide()?.cause === "election") {
      this.#note({ at: this.#options.clock.monotonic(), member: await readMemberFacts(session) });
    }
    const { afterMs = 0, cause } = this.#decide() ?? {};
    if (cause === undefined) return;
    const includesAdministration = cause !== "limit" && cause !== "join";
    const found = [
      ...await this.#readInheritedLocks(session),
      ...await readApplierBlockers(session, AGENT_USER, { includesAdministration }),
      ...this.#mustStopApplier(cause) ? await readBackupLockHolders(session, AGENT_USER) : [],
    ];
    // A dump or a clone may finish. The member meanwhile serves no reads (stale-reads.ts).
    const closable = cause === "limit" ? await withoutOwnCopies(session, found) : found;
    const blockers = new Map(closable.map((client) => [client.id, client]));
    if (blockers.size === 0) {
      this.#unblockedAt = this.#options.clock.monotonic();
      if (this.#msSince(this.#closedAt) >= RETURNING_CLIENT_MS) this.#blocked = undefined;
      return;
    }
    const since = this.#options.clock.monotonic();
    // The polls may have begun only when the member was already behind.
    const behindSince = this.#options.lag?.state.samples[0]?.at ?? since;
    const { firstAt = Math.max(this.#unblockedAt, behindSince) } = this.#blocked ?? {};
    if (this.#blocked?.cause !== cause) this.#blocked = { cause, since, firstAt };
    if (this.#msSince(cause === "limit" ? firstAt : this.#blocked.since) < afterMs) return;
    const open = [...blockers.values()].filter(({ id }) => !this.#closing.has(id));
    await Promise.all(open.map((client) => this.#closeClient(session, client, cause)));
    this.#closing = new Set(blockers.keys());
  }

  // A member that only waits outside the group is left alone, because the user may be saving its data.
  #mustStopApplier(cause: Unblocking["cause"]): boolean {
    const { retryAt, streak = 0 } = this.#options.actor.history;
    const isRetrying = streak > 0 && this.#msSince(retryAt) < RETRY_MS;
    return cause === "cutover" || cause === "recovery" && isRetrying;
  }

  // A read lock that was taken on a secondary blocks the writes of the new primary, even if it has
  // not blocked the applier. So does the same lock when its closed client takes it again.
  async #readInheritedLocks(session: Session): Promise<Client[]> {
    const election = this.#election;
    if (election === undefined) return [];
    const isWritable = this.#member?.superReadOnly === false;
    const clients = (await readClientConnections(session, AGENT_USER)).filter(({ lock, user }) =>
      lock !== undefined && (election.writableAt === undefined || election.users.has(user))
    );
    for (const { user } of clients) election.users.add(user);
    if (isWritable) election.writableAt ??= this.#options.clock.monotonic();
    return clients;
  }

  async #closeClient(session: Session, client: Client, cause: Unblocking["cause"]): Promise<void> {
    const { clock, log } = this.#options;
    const { id, lock, user } = client;
    await killConnection(session, id);
    log.warn("closed a connection that blocked this member", { id, user, lock, cause });
    this.#closedAt = clock.monotonic();
    this.#election?.users.add(user);
    this.#closed.add(client, cause);
  }

  #note({ at, member }: MemberStateObservation): void {
    if (at < this.#seenAt) return;
    this.#seenAt = at;
    this.#member = member;
    const former = this.#primary;
    if (!isPrimary(member)) {
      this.#primary = member.members.find(({ role }) => role === "PRIMARY")?.uuid ?? former;
      if (!isOnline(member)) this.#primary = undefined;
      this.#election = undefined;
      return;
    }
    this.#primary = undefined;
    // In a switchover, the former primary's agent closes the locks here only until the roles change.
    // Clients can take more while this member applies its backlog.
    const isSwitchover = member.members.some(({ uuid }) => uuid === former);
    if (former !== undefined && (!isSwitchover || member.superReadOnly)) {
      this.#election = { at, users: new Set() };
    }
    const { users, writableAt } = this.#election ?? {};
    if (writableAt === undefined) return;
    if (!users?.size || this.#msSince(writableAt) >= ROUTING_DELAY_MS) this.#election = undefined;
  }

  #decide(): Unblocking | undefined {
    const { actor, identity, lag, site } = this.#options;
    const { closeBlockingClientsAfterSeconds, maxSeconds = DEFAULT_MAX_LAG_SECONDS } =
      this.#spec?.replicationLag ?? {};
    // The default limit costs a current member no queries.
    const mayBeBlocked = lag?.state.isBehind || site.mayHaveChannel;
    const defaultSeconds = mayBeBlocked ? maxSeconds - CATCH_UP_SECONDS : undefined;
    const wantedRole = this.#spec?.replica?.enabled ? "standby" : "active";
    const online = this.#member?.members.filter(({ state }) => state === "ONLINE").length;
    return this.#member && decideUnblocking({
      member: this.#member,
      isNewlyElected: this.#election !== undefined,
      isLeaving: actor.performing === "leave-group" ||
        identity.ordinal >= (this.#wantedMembers ?? Infinity) && !isPrimary(this.#member),
      isGroupChanging: online !== (this.#wantedMembers ?? online) ||
        actor.performing === "reboot-cluster" || actor.running?.type === "remove-member",
      isSiteChanging: site.mayHaveChannel && this.#spec !== undefined && site.role !== wantedRole,
      limitSeconds: closeBlockingClientsAfterSeconds ?? defaultSeconds,
    });
  }

  #awaitsElection(): boolean {
    const member = this.#member;
    return member !== undefined && isOnline(member) && primariesOf(member).length === 0;
  }

  #msSince(at = -Infinity): number {
    return this.#options.clock.monotonic() - at;
  }
}
