// Reports whether mysqld is still reloading its buffer pool after a restart. A rolling restart
// waits for that, and a drain prefers another member as the new primary.

import { readBufferPoolActivity } from "../../../mysql/buffer-pool.ts";
import type { Session } from "../../../mysql/session.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type { LocalStateTaskInput, Task, TaskScheduler } from "../task.ts";

const WARMING_CHECK_INTERVAL_MS = 1_000;

export class WarmUpObserver implements Task<LocalStateTaskInput> {
  readonly name = "warm-up";
  readonly #local: Pick<LocalServerObserver, "session">;
  #session: Session | undefined;
  #isWarmingUp = false;

  constructor(local: Pick<LocalServerObserver, "session">) {
    this.#local = local;
  }

  get report(): InstanceReportTaskFields {
    return { warmingUp: this.#isWarmingUp };
  }

  poll(_: LocalStateTaskInput, scheduler: TaskScheduler): void {
    const { session } = this.#local;
    // mysqld reloads the buffer pool only after a start, and every start brings a new session.
    if (session !== this.#session) scheduler.hurry();
    this.#session = session;
    if (session === undefined) return;
    scheduler.startIfDue(async () => {
      this.#isWarmingUp = (await readBufferPoolActivity(session)).isWarmingUp;
      return this.#isWarmingUp ? WARMING_CHECK_INTERVAL_MS : Infinity;
    });
  }
}
