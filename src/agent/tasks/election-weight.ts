// Lowers group_replication_member_weight, so that another member is preferred in a primary election:
//   1. While the local disk is full or stalled. A primary with such a disk would block every commit.
//      The weight stays low for a while after the disk recovers, because mysqld checks for free
//      space only once a minute.
//   2. While the member is ONLINE and unfit (see api/agent/fitness.ts).

import type { Finding } from "../../api/agent/findings.ts";
import { lowerElectionWeight, restoreElectionWeight } from "../../mysql/statements.ts";
import type { ContextFields } from "../context.ts";
import { stateOf } from "../decide/facts.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { LocalStateTaskInput, Task, TaskScheduler } from "./task.ts";

type ElectionWeightAdjusterOptions = ContextFields<"clock" | "identity"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

const UPDATE_INTERVAL_MS = 5_000;
/** The longest time that mysqld takes to resume writing after disk space has been freed. */
const MAX_DISK_RECOVERY_TIME_MS = 70_000;
/** The GTID numbering check normally passes sooner, so most joins do not change the weight. */
const NUMBERING_CHECK_GRACE_MS = 2_000;

export class ElectionWeightAdjuster implements Task<LocalStateTaskInput> {
  readonly name = "election-weight";
  readonly retryMs = UPDATE_INTERVAL_MS;
  readonly #options: ElectionWeightAdjusterOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "setting the member's election weight",
    "This member has a disk problem or unreliable data, but can still be elected primary until its weight is lowered. See the agent's log on this member",
  );
  #diskProblemAt = -Infinity;
  /** Since when the member has been ONLINE without a passed GTID numbering check. */
  #uncheckedSince: number | undefined;
  #differs = false;
  #mustBeLow = false;
  /** The weight before this agent lowered it. */
  #replaced: number | undefined;
  /**
   * True once the configured election weight is known to be in effect. It starts as false, because
   * a previous agent process may have lowered the weight.
   */
  #isRestored = false;

  constructor(options: ElectionWeightAdjusterOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll(input: LocalStateTaskInput, scheduler: TaskScheduler): void {
    const isUp = input.local.server === "up";
    const now = this.#options.clock.monotonic();
    if (input.disk !== undefined) this.#diskProblemAt = now;
    const mustBeLow = this.#isUnfit(input, now) ||
      now - this.#diskProblemAt < MAX_DISK_RECOVERY_TIME_MS;
    // Restore the weight of a member that has left at once, because a rejoin could persist it.
    if (mustBeLow !== this.#mustBeLow) scheduler.hurry();
    this.#mustBeLow = mustBeLow;
    if (mustBeLow) this.#isRestored = false;
    if (!isUp) this.#failure.succeeded();
    if (isUp && !this.#isRestored) scheduler.startIfDue(() => this.#setWeight(mustBeLow));
  }

  #isUnfit({ cluster, local }: LocalStateTaskInput, now: number): boolean {
    const isOnline = local.server === "up" && stateOf(local.member) === "ONLINE";
    const isUnchecked = isOnline && local.drift?.isNumberingUnchecked;
    this.#uncheckedSince = isUnchecked ? this.#uncheckedSince ?? now : undefined;
    if (!isOnline) return false;
    // The weight also stays low while the API server is unreachable.
    if (cluster !== undefined) {
      const { podName } = this.#options.identity;
      this.#differs = cluster.differing?.some(({ name }) => name === podName) === true;
    }
    return this.#differs || !!local.drift?.errant || local.data?.isMisnumbered === true ||
      now - (this.#uncheckedSince ?? now) >= NUMBERING_CHECK_GRACE_MS;
  }

  async #setWeight(mustBeLow: boolean): Promise<number> {
    try {
      await this.#options.local.withSession(async (session) => {
        if (mustBeLow) this.#replaced = await lowerElectionWeight(session) ?? this.#replaced;
        else await restoreElectionWeight(session, this.#replaced);
      });
      this.#isRestored = !mustBeLow;
      this.#failure.succeeded();
    } catch (error) {
      // Warn only if the weight could not be lowered. A failure to restore the weight is normal:
      // MySQL rejects the change while Group Replication starts, which can take a minute.
      if (mustBeLow) this.#failure.failed(error);
      throw error;
    }
    return UPDATE_INTERVAL_MS;
  }
}
