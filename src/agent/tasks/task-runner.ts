// Runs the agent's background tasks and collects their results for the instance report. Each task
// has its own schedule, its rounds never overlap, and an error that repeats is logged only once.

import type { Finding } from "../../api/agent/findings.ts";
import { describeError } from "../../base/errors.ts";
import { Rounds } from "../../base/rounds.ts";
import type { Uses } from "../context.ts";
import type { TaskReport } from "../publish/report.ts";
import type { LocalTaskView, Task, TaskRounds, TaskView } from "./task.ts";

export type TaskList = {
  /** Polled before the loop contacts its peers, so that an unreachable peer cannot delay them. */
  readonly early: readonly Task<LocalTaskView>[];
  /** Polled after the loop has made its decision. */
  readonly regular: readonly Task[];
};

type Scheduled<View> = { readonly task: Task<View>; readonly rounds: TaskRounds };

const DEFAULT_RETRY_MS = 5_000;

export class TaskRunner {
  readonly #early: readonly Scheduled<LocalTaskView>[];
  readonly #regular: readonly Scheduled<TaskView>[];
  readonly #all: readonly Pick<Task, "findings" | "report">[];

  constructor({ early, regular }: TaskList, context: Uses<"clock" | "log">) {
    this.#early = early.map((task) => ({ task, rounds: createTaskRounds(task, context) }));
    this.#regular = regular.map((task) => ({ task, rounds: createTaskRounds(task, context) }));
    this.#all = [...regular, ...early];
  }

  pollEarly(view: LocalTaskView): void {
    for (const { rounds, task } of this.#early) task.poll(view, rounds);
  }

  poll(facts: Omit<TaskView, "findings">): void {
    const view = { ...facts, findings: this.findings };
    for (const { rounds, task } of this.#regular) task.poll(view, rounds);
  }

  /** The findings of all tasks. Specific problems come before the generic ActionFailing. */
  get findings(): Finding[] {
    const rank = ({ reason }: Finding): number => reason === "ActionFailing" ? 1 : 0;
    return this.#all.flatMap(({ findings = [] }) => findings).sort((a, b) => rank(a) - rank(b));
  }

  /** The other fields of the instance report that the tasks provide. */
  get report(): TaskReport {
    return Object.assign({}, ...this.#all.map(({ report }) => report));
  }
}

/** Creates a task's schedule. An error is logged unless the previous round had the same error. */
export function createTaskRounds(
  { name, retryMs = DEFAULT_RETRY_MS }: Pick<Task, "name" | "retryMs">,
  { clock, log }: Uses<"clock" | "log">,
): TaskRounds {
  const rounds = new Rounds(clock);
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
