// The schedule and the error log that the runner gives to every background task.

import t from "tap";
import { TaskRunner } from "../../../../src/agent/tasks/task-runner.ts";
import type { Task, TaskInput } from "../../../../src/agent/tasks/task.ts";
import { type Logger, silentLogger } from "../../../../src/base/log.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";

function start(...regular: Task[]) {
  const clock = new FakeClock();
  const logged: unknown[] = [];
  const warn = (_message: string, fields: unknown) => logged.push(fields);
  const log = { ...silentLogger, warn } as unknown as Logger;
  const runner = new TaskRunner({ early: [], regular }, { clock, log });
  const tick = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      runner.poll({} as TaskInput);
      await settle();
      await clock.advance(1_000);
    }
  };
  return { logged, runner, tick };
}

t.test("a run that is requested during another starts when that one has ended", async (t) => {
  const started: ((delayMs: number) => void)[] = [];
  let isUrgent = false;
  const { tick } = start({
    name: "slow",
    poll(_view, rounds) {
      if (isUrgent) rounds.hurry();
      isUrgent = false;
      rounds.startIfDue(() => new Promise((resolve) => started.push(resolve)));
    },
  });
  await tick(1);
  isUrgent = true;
  await tick(3);
  t.equal(started.length, 1, "rounds do not overlap");
  started[0]?.(60_000);
  await tick(2);
  t.equal(started.length, 2, "the request is not lost");
  started[1]?.(60_000);
  await tick(59);
  t.equal(started.length, 2, "the usual delay applies again");
  await tick(3);
  t.equal(started.length, 3);
});

t.test("an error is logged once, and again after another error or a success", async (t) => {
  const outcomes = ["a", "a", "b", "b", "", "b"];
  const round = (): Promise<number> => {
    const message = outcomes.shift();
    return message ? Promise.reject(new Error(message)) : Promise.resolve(2_000);
  };
  const { logged, tick } = start({
    name: "flaky",
    retryMs: 2_000,
    poll: (_view, rounds) => rounds.startIfDue(round),
  });
  await tick(4);
  t.equal(outcomes.length, 4, "it waits for retryMs");
  await tick(8);
  t.strictSame(logged, ["a", "b", "b"].map((err) => ({ task: "flaky", err })));
});

t.test("the findings and report fields of all tasks are merged", async (t) => {
  const poll = (): void => {};
  const { runner } = start(
    { name: "a", poll, findings: [{ reason: "ActionFailing", message: "" }] },
    { name: "b", poll, findings: [{ reason: "OutOfMemory", message: "" }] },
    { name: "c", poll, report: { schemasEqual: true } },
    { name: "d", poll, report: { archive: "late" } },
  );
  t.strictSame(runner.findings.map(({ reason }) => reason), ["OutOfMemory", "ActionFailing"]);
  t.strictSame(runner.report, { schemasEqual: true, archive: "late" });
});
