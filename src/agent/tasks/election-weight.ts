// Lowers the local member's election weight while its disk is full or stalled, because as the
// primary it would block every commit. The weight stays low for a while afterwards, because mysqld
// checks for free space only once a minute.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { lowerElectionWeight, restoreElectionWeight } from "../../mysql/statements.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";
import type { LocalTaskView, Task, TaskRounds } from "./task.ts";

type WeightOptions = {
  readonly local: Pick<LocalObserver, "withSession">;
  readonly clock: Clock;
};

const INTERVAL_MS = 5_000;
/** How long mysqld can take to resume after disk space has been freed. */
const RECOVERY_MS = 70_000;

export class ElectionWeight implements Task<LocalTaskView> {
  readonly name = "election-weight";
  readonly retryMs = INTERVAL_MS;
  readonly #options: WeightOptions;
  readonly #failure = new RepeatedFailure(
    "setting the member's election weight",
    "Until then, this member can be elected primary despite its disk problem. See its agent's log",
  );
  #diskProblemAt = -Infinity;
  /** True once the configured weight is in effect. A previous agent process may have lowered it. */
  #isRestored = false;

  constructor(options: WeightOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ disk, local }: Pick<LocalTaskView, "disk" | "local">, rounds: TaskRounds): void {
    const isUp = local.server === "up";
    const now = this.#options.clock.monotonic();
    if (disk !== undefined) this.#diskProblemAt = now;
    const hasDiskProblem = now - this.#diskProblemAt < RECOVERY_MS;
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
      // Group Replication refuses its variables while it starts, which can take a minute.
      if (hasDiskProblem) this.#failure.failed(error);
      throw error;
    }
    return INTERVAL_MS;
  }
}
