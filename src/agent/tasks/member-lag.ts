// Measures the member's lag (decide/lag.ts) for the election weight and for reads, and warns
// with its cause. It sends no query while the main loop sees an empty queue.

import type { Finding } from "../../api/agent/findings.ts";
import { AGENT_USER } from "../../api/names.ts";
import { describeClients, readApplierBlockers } from "../../mysql/clients/applier-blockers.ts";
import {
  type MemberQueue,
  readMemberQueue,
  readOldestTransaction,
} from "../../mysql/replication/member-queue.ts";
import { readWorkers } from "../../mysql/replication/workers.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import type { Session } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import { isPrimary, ownMemberRow, stateOf } from "../decide/facts.ts";
import {
  DEFAULT_MAX_LAG_SECONDS,
  deriveLag,
  describeLag,
  type LagCause,
  type LagInput,
  type LagState,
  NO_LAG,
  UNMEASURED_LAG,
} from "../decide/lag.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = ContextFields<"clock" | "multiPrimary"> & {
  readonly local: Pick<LocalServerObserver, "open">;
};

/** Each new cause is a write to the API server and an Event. */
const CAUSE_INTERVAL_MS = 15_000;
const LONG_TRANSACTION_MS = 4_000;
/** The session stays open for this long after the queue was last seen. */
const LINGER_MS = 30_000;

export class MemberLagObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "member-lag",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: 500,
    isEarly: true,
    activity: "measuring the member's lag",
    testedBy: "simulation",
  };
  readonly isExpected = isLostConnection;
  state: LagState = UNMEASURED_LAG;
  readonly #options: Options;
  /** Not the main loop's session, because a stalled disk can block the query. */
  readonly #session = new KeptSession();
  #canLag = false;
  #hasQueue = false;
  #queueSeenAt = -Infinity;
  #limitSeconds = DEFAULT_MAX_LAG_SECONDS;
  #warning: { readonly at: number; readonly message: string } | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): Finding[] {
    return this.#warning ? [{ reason: "MemberLagging", message: this.#warning.message }] : [];
  }

  observe({ local, spec }: TaskView): void {
    const { clock, multiPrimary } = this.#options;
    this.#limitSeconds = spec?.replicationLag?.maxSeconds ?? DEFAULT_MAX_LAG_SECONDS;
    if (local.server === "unusable") {
      // Open connections may still read from a server that does not answer the agent.
      if (this.#canLag) this.#record(undefined);
      return;
    }
    // The only primary becomes writable when it has applied everything.
    const canLag = local.server === "up" && stateOf(local.member) === "ONLINE" &&
      (multiPrimary || !isPrimary(local.member) || local.member.superReadOnly);
    this.#canLag = canLag;
    this.#hasQueue = canLag && (ownMemberRow(local.member)?.queued ?? 0) > 0;
    if (!canLag) this.state = NO_LAG;
    if (this.#hasQueue) this.#queueSeenAt = clock.monotonic();
    else this.#record("empty");
  }

  isNeeded(): boolean {
    return this.#options.clock.monotonic() - this.#queueSeenAt < LINGER_MS;
  }

  async run({ disk }: TaskView): Promise<"skipped" | void> {
    if (!this.#hasQueue) return "skipped";
    let cause: LagCause = { type: "unknown" };
    try {
      const { queue, session } = await this.#measure();
      if (this.#needsCause()) cause = await readCause(session, queue);
    } finally {
      if (this.#needsCause()) {
        const message = describeLag(this.#limitSeconds, disk ? { type: "disk" } : cause);
        this.#warning = { at: this.#options.clock.monotonic(), message };
      }
    }
  }

  standDown(): void {
    this.close();
  }

  close(): void {
    this.#session.close();
  }

  /** The lag also grows while the queue cannot be read. */
  async #measure(): Promise<{ queue: MemberQueue; session: Session }> {
    let queue: MemberQueue | undefined;
    try {
      const session = await this.#session.get(() => this.#options.local.open());
      queue = await readMemberQueue(session);
      return { queue, session };
    } finally {
      if (this.#hasQueue) this.#record(queue);
    }
  }

  #record(queue: LagInput["queue"]): void {
    const now = this.#options.clock.monotonic();
    this.state = deriveLag(this.state, { limitMs: this.#limitSeconds * 1_000, now, queue });
    if (this.state.staleSince === undefined) this.#warning = undefined;
  }

  /** A member that has recovered keeps its last warning until it returns to the Services. */
  #needsCause(): boolean {
    const { recoveredAt, staleSince } = this.state;
    const isStale = staleSince !== undefined;
    if (!isStale || this.#warning === undefined) return isStale;
    return recoveredAt === undefined &&
      this.#options.clock.monotonic() - this.#warning.at >= CAUSE_INTERVAL_MS;
  }
}

async function readCause(session: Session, { applyingMs }: MemberQueue): Promise<LagCause> {
  const clients = await readApplierBlockers(session, AGENT_USER);
  if (clients.length > 0) return { type: "clients", clients: describeClients(clients) };
  const transaction = applyingMs >= LONG_TRANSACTION_MS && await readOldestTransaction(session);
  if (transaction) return { type: "transaction", transaction };
  const { chosen, running } = await readWorkers(session);
  return { type: running === 1 && chosen === undefined ? "worker" : "rate" };
}
