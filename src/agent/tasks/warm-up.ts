// Reports whether mysqld is still reloading its buffer pool after a restart. A rolling restart
// waits for that, and a drain prefers another member as the new primary.

import { readBufferPoolActivity } from "../../mysql/buffer-pool.ts";
import type { Session } from "../../mysql/session.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { InstanceReportTaskFields } from "../publish/report.ts";
import { isLostConnection, type RunResult, type Task, type TaskDeclaration } from "./task.ts";

export class WarmUpObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "warm-up",
    runsOn: "server",
    whilePaused: "run",
    writes: [],
    intervalMs: 1_000,
    retryMs: 5_000,
    isEarly: true,
    activity: "reading the state of the buffer pool",
    testedBy: "simulation",
  };
  readonly #local: Pick<LocalServerObserver, "session">;
  #isWarmingUp = false;

  constructor({ local }: { local: Pick<LocalServerObserver, "session"> }) {
    this.#local = local;
  }

  get report(): InstanceReportTaskFields {
    return { warmingUp: this.#isWarmingUp };
  }

  readonly isExpected = isLostConnection;

  /** mysqld reloads the buffer pool only after a start, and every start brings a new session. */
  rerunKey(): Session | undefined {
    return this.#local.session;
  }

  async run(): Promise<RunResult> {
    const { session } = this.#local;
    if (session) this.#isWarmingUp = (await readBufferPoolActivity(session)).isWarmingUp;
    else if (this.#isWarmingUp) return "skipped";
    return this.#isWarmingUp ? undefined : Infinity;
  }
}
