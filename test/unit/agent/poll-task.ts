// Gives one background task a runner of its own.

import { TaskRunner } from "../../../src/agent/tasks/task-runner.ts";
import type { Task, TaskDeclaration } from "../../../src/agent/tasks/task.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";

const runners = new WeakMap<Task, TaskRunner>();

/** `view` needs only the fields that the task and its gate read. */
export function pollTask(task: Task, view: object, clock: Clock): TaskRunner {
  const runner = runners.get(task) ?? new TaskRunner([task], { clock, log });
  runners.set(task, runner);
  runner.pollEarly(view as never);
  runner.poll(view as never);
  return runner;
}

export const settleTask = (task: Task) => runners.get(task)?.settle();

/** The task's warnings, and the runner's about its failures. */
export const findingsOf = (task: Task) => runners.get(task)?.findings ?? [];

/** Turns the archiver on. Tests give it its storage directly. */
export const ARCHIVE_SETTINGS = {
  storageProvider: { volume: { claimName: "archive" } },
  intervalSeconds: 1,
} as never;

export function declareTask(body: Partial<Task>, declared: Partial<TaskDeclaration> = {}): Task {
  const declaration = {
    name: "test",
    activity: "testing",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 0,
    ...declared,
  };
  return Object.assign({ constructor: { declaration }, run: async () => {} }, body);
}
