// Runs the agent's background tasks and collects their results for the instance report. Each task
// has its own schedule, and two runs of one task never overlap. An error that repeats is logged
// only once.

import type { Finding } from "../../api/agent/findings.ts";
import { describeError } from "../../base/errors.ts";
import { PeriodicRunner } from "../../base/rounds.ts";
import type { ContextFields } from "../context.ts";
import type { TaskReport } from "../publish/report.ts";
import type { EarlyTaskInput, Task, TaskInput, TaskRounds } from "./task.ts";

export type TaskList = {
  /**
   * Tasks that are polled before the agent contacts its peers, so that an unreachable peer cannot
   * delay them.
   */
  readonly early: readonly Task<EarlyTaskInput>[];
  /** Tasks that are polled after the agent's main loop has chosen its next action. */
  readonly regular: readonly Task[];
};

type ScheduledTask<Input> = { readonly task: Task<Input>; readonly rounds: TaskRounds };

const DEFAULT_RETRY_DELAY_MS = 5_000;

export class TaskRunner {
  readonly #early: readonly ScheduledTask<EarlyTaskInput>[];
  readonly #regular: readonly ScheduledTask<TaskInput>[];
  readonly #all: readonly Pick<Task, "findings" | "report">[];

  constructor({ early, regular }: TaskList, context: ContextFields<"clock" | "log">) {
    this.#early = early.map((task) => ({ task, rounds: createTaskRounds(task, context) }));
    this.#regular = regular.map((task) => ({ task, rounds: createTaskRounds(task, context) }));
    this.#all = [...regular, ...early];
  }

  pollEarly(input: EarlyTaskInput): void {
    for (const { rounds, task } of this.#early) task.poll(input, rounds);
  }

  poll(facts: Omit<TaskInput, "findings">): void {
    const input = { ...facts, findings: this.findings };
    for (const { rounds, task } of this.#regular) task.poll(input, rounds);
  }

  /** The warnings of all tasks. Those with the generic reason "ActionFailing" come last. */
  get findings(): Finding[] {
    const rank = ({ reason }: Finding): number => reason === "ActionFailing" ? 1 : 0;
    return this.#all.flatMap(({ findings = [] }) => findings).sort((a, b) => rank(a) - rank(b));
  }

  /** The instance report fields that the tasks provide, apart from warnings. */
  get report(): TaskReport {
    return Object.assign({}, ...this.#all.map(({ report }) => report));
  }
}

/**
 * Creates the scheduler for one task. The scheduler logs the error of a failed run, unless the
 * previous run failed with the same error.
 */
export function createTaskRounds(
  { name, retryMs = DEFAULT_RETRY_DELAY_MS }: Pick<Task, "name" | "retryMs">,
  { clock, log }: ContextFields<"clock" | "log">,
): TaskRounds {
  const rounds = new PeriodicRunner(clock);
  let lastError: string | undefined;
  const runAndLog = async (round: () => Promise<number>): Promise<number> => {
    try {
      const delayMs = await round();
      lastError = undefined;
      return delayMs;
    } catch (error) {
      const err = describeError(error);
      if (err !== lastError) log.warn("background task failed", { task: name, err });
      lastError = err;
      return retryMs;
    }
  };
  return {
    startIfDue: (round) => rounds.startIfDue(() => runAndLog(round)),
    hurry: () => rounds.hurry(),
  };
}
