// Keeps the event scheduler off while the server is outside the group, where another member's MySQL
// Shell can make it writable. The server records who turned the scheduler off, so an agent can resume
// one that its predecessor suspended.

import type { Finding } from "../../api/agent/findings.ts";
import { Rounds } from "../../base/rounds.ts";
import { resumeEventScheduler, suspendEventScheduler } from "../../mysql/event-scheduler.ts";
import type { Uses } from "../context.ts";
import { stateOf } from "../decide/facts.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";
import type { Task, TaskView } from "../observe/task.ts";

type SchedulerOptions = Uses<"clock"> & { readonly local: Pick<LocalObserver, "withSession"> };

const RETRY_MS = 2_000;
/** Covers a change that begins and ends between two ticks. */
const RECHECK_MS = 60_000;

export class EventSchedulerSwitch implements Task {
  readonly #options: SchedulerOptions;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "resuming the event scheduler",
    "Run SET GLOBAL event_scheduler = ON on this member",
  );
  #state: string | undefined;
  /** The state for which the last round was started. */
  #handled: string | undefined;
  #isRunning = false;

  constructor(options: SchedulerOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#state === "ONLINE" ? this.#failure.findings : [];
  }

  look({ cluster, local }: TaskView): void {
    const state = this.#state = local.server === "up" ? stateOf(local.member) : undefined;
    if (this.#isRunning) return;
    if (state !== this.#handled) this.#rounds.hurry();
    this.#handled = state;
    const isOutside = (state === "OFFLINE" || state === "ERROR") && cluster?.paused !== true;
    if (isOutside || state === "ONLINE") this.#rounds.begin(() => this.#switch(isOutside));
  }

  async #switch(isOutside: boolean): Promise<number> {
    this.#isRunning = true;
    try {
      await this.#options.local.withSession(
        isOutside ? suspendEventScheduler : resumeEventScheduler,
      );
      this.#failure.succeeded();
      return RECHECK_MS;
    } catch (error) {
      if (!isOutside) this.#failure.failed(error);
      return RETRY_MS;
    } finally {
      this.#isRunning = false;
    }
  }
}
