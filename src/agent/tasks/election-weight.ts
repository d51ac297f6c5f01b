// Lowers group_replication_member_weight, so that another member is preferred in a primary election:
//   1. While the local disk is full or stalled. A primary with such a disk would block every commit.
//      The weight stays low for a while after the disk recovers, because mysqld checks for free
//      space only once a minute.
//   2. While the member is ONLINE and unfit (see api/agent/fitness.ts).
//   3. While it lags (see decide/lag.ts). It then still ranks above the members of 1 and 2.

import type { TrustEvidence } from "../../api/agent/fitness.ts";
import { adjustElectionWeight, LOWERED_WEIGHTS } from "../../mysql/statements.ts";
import type { ContextFields } from "../context.ts";
import { stateOf } from "../decide/facts.ts";
import { type LagOption, NO_LAG } from "../decide/lag.ts";
import { findLocalRefusal } from "../decide/reads.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { Task, TaskDeclaration, TaskView } from "./task.ts";

type ElectionWeightAdjusterOptions = ContextFields<"clock" | "identity"> & LagOption & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

/** The longest time that mysqld takes to resume writing after disk space has been freed. */
const MAX_DISK_RECOVERY_TIME_MS = 70_000;
/** The GTID numbering check normally passes sooner, so most joins do not change the weight. */
const NUMBERING_CHECK_GRACE_MS = 2_000;

export class ElectionWeightAdjuster implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "election-weight",
    runsOn: "server",
    whilePaused: "run",
    writes: ["group_replication_member_weight"],
    intervalMs: 5_000,
    isEarly: true,
    activity: "setting the member's election weight",
    effect:
      "This member lags, or has a disk problem or unreliable data, but can still be elected primary until its weight is lowered",
    testedBy: "simulation",
  };
  readonly #options: ElectionWeightAdjusterOptions;
  #diskProblemAt = -Infinity;
  /** Since when the member has been ONLINE without a passed GTID numbering check. */
  #uncheckedSince: number | undefined;
  #evidence: TrustEvidence | undefined;
  #mustBeLow = false;
  /** The weight before this agent lowered it. */
  #ownWeight: number | undefined;

  constructor(options: ElectionWeightAdjusterOptions) {
    this.#options = options;
  }

  observe(input: TaskView): void {
    const now = this.#options.clock.monotonic();
    if (input.disk !== undefined) this.#diskProblemAt = now;
    this.#mustBeLow = this.#isUnfit(input, now) ||
      now - this.#diskProblemAt < MAX_DISK_RECOVERY_TIME_MS;
  }

  /** A member that has left gets its weight back at once, because a rejoin could persist it. */
  rerunKey(): number | undefined {
    return this.#loweredWeight();
  }

  /** A restarted agent restores the weight only when it has measured the lag. */
  isNeeded(): boolean {
    return this.#loweredWeight() !== undefined || this.#options.lag?.state.isExact !== false;
  }

  async run(): Promise<number | void> {
    const lowered = this.#loweredWeight();
    this.#ownWeight = await this.#options.local.withSession((session) =>
      adjustElectionWeight(session, lowered, this.#ownWeight)
    );
    if (lowered === undefined) return Infinity;
  }

  /** MySQL refuses to restore the weight while Group Replication starts, which can take a minute. */
  isExpected(): boolean {
    return this.#loweredWeight() === undefined;
  }

  #loweredWeight(): number | undefined {
    if (this.#mustBeLow) return LOWERED_WEIGHTS.unfit;
    const { isBehind, staleSince } = this.#options.lag?.state ?? NO_LAG;
    return isBehind ? LOWERED_WEIGHTS[staleSince === undefined ? "behind" : "stale"] : undefined;
  }

  #isUnfit({ cluster, local }: TaskView, now: number): boolean {
    const isOnline = local.server === "up" && stateOf(local.member) === "ONLINE";
    // The weight also stays low while the API server is unreachable.
    const evidence = this.#evidence = cluster ?? this.#evidence;
    const { identity } = this.#options;
    const refusal = isOnline
      ? findLocalRefusal("promote", local, { evidence, identity })
      : undefined;
    const isUnchecked = isOnline && local.drift?.isNumberingUnchecked;
    this.#uncheckedSince = isUnchecked ? this.#uncheckedSince ?? now : undefined;
    if (refusal?.cause !== "unchecked") return refusal !== undefined;
    return now - (this.#uncheckedSince ?? now) >= NUMBERING_CHECK_GRACE_MS;
  }
}
