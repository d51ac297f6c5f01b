// Lowers group_replication_member_weight while the local disk is full or stalled, so that another
// member is preferred in a primary election. A primary with such a disk would block every commit.
// The weight stays low for a while after the disk recovers, because mysqld checks for free space
// only once a minute.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { lowerElectionWeight, restoreElectionWeight } from "../../mysql/statements.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { LocalStateTaskInput, Task, TaskScheduler } from "./task.ts";

type ElectionWeightAdjusterOptions = {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly clock: Clock;
};

const UPDATE_INTERVAL_MS = 5_000;
/** The longest time that mysqld takes to resume writing after disk space has been freed. */
const MAX_DISK_RECOVERY_TIME_MS = 70_000;

export class ElectionWeightAdjuster implements Task<LocalStateTaskInput> {
  readonly name = "election-weight";
  readonly retryMs = UPDATE_INTERVAL_MS;
  readonly #options: ElectionWeightAdjusterOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "setting the member's election weight",
    "This member has a disk problem, but can still be elected primary until its weight is lowered. See the agent's log on this member",
  );
  #diskProblemAt = -Infinity;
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

  poll(
    { disk, local }: Pick<LocalStateTaskInput, "disk" | "local">,
    scheduler: TaskScheduler,
  ): void {
    const isUp = local.server === "up";
    const now = this.#options.clock.monotonic();
    if (disk !== undefined) this.#diskProblemAt = now;
    const hasDiskProblem = now - this.#diskProblemAt < MAX_DISK_RECOVERY_TIME_MS;
    if (hasDiskProblem) this.#isRestored = false;
    if (!isUp) this.#failure.succeeded();
    if (isUp && !this.#isRestored) scheduler.startIfDue(() => this.#setWeight(hasDiskProblem));
  }

  async #setWeight(hasDiskProblem: boolean): Promise<number> {
    const { local } = this.#options;
    try {
      await local.withSession(hasDiskProblem ? lowerElectionWeight : restoreElectionWeight);
      this.#isRestored = !hasDiskProblem;
      this.#failure.succeeded();
    } catch (error) {
      // Warn only if the weight could not be lowered. A failure to restore the weight is normal:
      // MySQL rejects the change while Group Replication starts, which can take a minute.
      if (hasDiskProblem) this.#failure.failed(error);
      throw error;
    }
    return UPDATE_INTERVAL_MS;
  }
}
