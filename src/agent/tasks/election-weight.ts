// Lowers the local member's election weight while its disk is full or stalled, because as the
// primary it would block every commit. The weight stays low for a while afterwards, because mysqld
// checks for free space only once a minute.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { lowerElectionWeight, restoreElectionWeight } from "../../mysql/statements.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";
import type { EarlyTaskInput, Task, TaskRounds } from "./task.ts";

type ElectionWeightOptions = {
  readonly local: Pick<LocalObserver, "withSession">;
  readonly clock: Clock;
};

const UPDATE_INTERVAL_MS = 5_000;
/** How long mysqld can take to resume after disk space has been freed. */
const MAX_DISK_RECOVERY_TIME_MS = 70_000;

export class ElectionWeight implements Task<EarlyTaskInput> {
  readonly name = "election-weight";
  readonly retryMs = UPDATE_INTERVAL_MS;
  readonly #options: ElectionWeightOptions;
  readonly #failure = new RepeatedFailure(
    "setting the member's election weight",
    "Until this succeeds, this member can be elected primary despite its disk problem. See its agent's log",
  );
  #diskProblemAt = -Infinity;
  /**
   * True once the configured election weight is known to be in effect. It starts as false, because
   * a previous agent process may have lowered the weight.
   */
  #isRestored = false;

  constructor(options: ElectionWeightOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ disk, local }: Pick<EarlyTaskInput, "disk" | "local">, rounds: TaskRounds): void {
    const isUp = local.server === "up";
    const now = this.#options.clock.monotonic();
    if (disk !== undefined) this.#diskProblemAt = now;
    const hasDiskProblem = now - this.#diskProblemAt < MAX_DISK_RECOVERY_TIME_MS;
    if (hasDiskProblem) this.#isRestored = false;
    if (!isUp) this.#failure.succeeded();
    if (isUp && !this.#isRestored) rounds.startIfDue(() => this.#setWeight(hasDiskProblem));
  }

  async #setWeight(hasDiskProblem: boolean): Promise<number> {
    const { local } = this.#options;
    try {
      await local.withSession(hasDiskProblem ? lowerElectionWeight : restoreElectionWeight);
      this.#isRestored = !hasDiskProblem;
      this.#failure.succeeded();
    } catch (error) {
      // Report only a failure to lower the weight. Restoring it fails routinely, because MySQL
      // rejects the change while Group Replication starts, which can take a minute.
      if (hasDiskProblem) this.#failure.failed(error);
      throw error;
    }
    return UPDATE_INTERVAL_MS;
  }
}
