// Polls one background task as the agent's loop does, with the schedule that the runner gives it.

import { createTaskScheduler } from "../../../src/agent/tasks/task-runner.ts";
import type { Task, TaskScheduler } from "../../../src/agent/tasks/task.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";

const roundsByTask = new WeakMap<object, TaskScheduler>();

/** `view` needs only the fields that the task reads. */
export function pollTask(task: Task<never>, view: object, clock: Clock): void {
  const rounds = roundsByTask.get(task) ?? createTaskScheduler(task, { clock, log });
  roundsByTask.set(task, rounds);
  task.poll(view as never, rounds);
}
