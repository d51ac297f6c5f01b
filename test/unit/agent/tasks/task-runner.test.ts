// The schedule and the error log that the runner gives to every background task.

import t from "tap";
import * as TASKS from "../../../../src/agent/task-list.ts";
import { TaskRunner } from "../../../../src/agent/tasks/task-runner.ts";
import type { Task, TaskDeclaration, TaskInput } from "../../../../src/agent/tasks/task.ts";
import { type Logger, silentLogger } from "../../../../src/base/log.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import { SqlError } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import { declareTask } from "../poll-task.ts";

function start(...tasks: Task[]) {
  const clock = new FakeClock();
  const logged: unknown[] = [];
  const warn = (_message: string, fields: unknown) => logged.push(fields);
  const log = { ...silentLogger, warn } as unknown as Logger;
  const runner = new TaskRunner(tasks, { clock, log });
  const tick = async (seconds: number, input = {}): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      runner.poll(input as TaskInput);
      await settle();
      await clock.advance(1_000);
    }
  };
  return { logged, runner, tick };
}

t.test("a run that is requested during another starts when that one has ended", async (t) => {
  const started: ((delayMs: number) => void)[] = [];
  let isUrgent = false;
  const { tick } = start(
    declareTask({
      rerunKey: () => isUrgent,
      run: () => new Promise((resolve) => started.push(resolve)),
    }),
  );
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
  const { logged, tick } = start(declareTask({ run: round }, { name: "flaky", retryMs: 2_000 }));
  await tick(4);
  t.equal(outcomes.length, 4, "it waits for retryMs");
  await tick(8);
  t.strictSame(logged, ["a", "b", "b"].map((err) => ({ task: "flaky", err })));
});

t.test("the findings and report fields of all tasks are merged", async (t) => {
  const { runner } = start(
    declareTask({ findings: [{ reason: "ActionFailing", message: "" }] }),
    declareTask({ findings: [{ reason: "OutOfMemory", message: "" }] }),
    declareTask({ report: { schemasEqual: true } }),
    declareTask({ report: { archive: "late" } }),
  );
  t.strictSame(runner.findings.map(({ reason }) => reason), ["OutOfMemory", "ActionFailing"]);
  t.strictSame(runner.report, { schemasEqual: true, archive: "late" });
});

t.test("the third failure in a row is reported, until the task succeeds or is not needed", async (t) => {
  let [error, isNeeded] = ["normal", true];
  const { runner, tick } = start(
    declareTask(
      {
        run: () => error ? Promise.reject(new Error(error)) : Promise.resolve(),
        isExpected: () => error === "normal",
        isNeeded: () => isNeeded,
      },
      { remedy: { when: () => true, text: "Mend it" } },
    ),
  );
  const after = (seconds: number) =>
    tick(seconds).then(() => runner.findings.map(({ message }) => message));
  t.strictSame(await after(5), []);
  for (const end of [() => error = "", () => isNeeded = false]) {
    error = "broken";
    t.strictSame(await after(2), []);
    t.strictSame(await after(1), ["testing keeps failing: broken. Mend it"]);
    end();
    t.strictSame(await after(1), []);
  }
});

t.test("a task's remedy is printed only for an error that shows its cause", async (t) => {
  const sql = (errno: number) => new SqlError("failed", { errno });
  const system = (code: string) => Object.assign(new Error("failed"), { code });
  const api = (status: number) => new ApiError("failed", status, { status: {} } as never);
  const unrelated = [
    new SqlError("connect ETIMEDOUT", {}),
    sql(1053),
    sql(1040),
    system("EIO"),
    api(503),
  ];
  const causes: Record<string, Error> = {
    "variables": sql(1231),
    "certificates": sql(3888),
    "event-scheduler": sql(1227),
    "exporter-account": sql(1819),
    "save-settings": system("ENOSPC"),
    "read-endpoints": api(403),
  };
  const adviceFor = async (error: Error, { effect, remedy }: TaskDeclaration) => {
    const task = declareTask(
      { run: () => Promise.reject(error) },
      { ...effect && { effect }, ...remedy && { remedy } },
    );
    const { runner, tick } = start(task);
    await tick(3);
    return runner.findings[0]?.message ?? "";
  };
  const declarations = Object.values(TASKS).map(({ declaration }) => declaration);
  for (const declaration of declarations) {
    const { effect = "See the agent's log on this member", name } = declaration;
    for (const error of unrelated) {
      const expected = `testing keeps failing: ${error.message}. ${effect}`;
      t.equal(await adviceFor(error, declaration), expected, name);
    }
  }
  for (const [name, error] of Object.entries(causes)) {
    const declaration = declarations.find((one) => one.name === name)!;
    t.match(await adviceFor(error, declaration), `. ${declaration.remedy!.text}`, name);
  }
});

t.test("only a success resets the count of failures", async (t) => {
  const between = {
    "a skipped run": { run: async () => "skipped" as const },
    "a skipped run with a delay": { run: async () => ({ skippedForMs: 0 }) },
    "an expected error": { isExpected: () => true },
    "a time in which the task may not run": { isNeeded: () => false },
  };
  const failing = {
    run: () => Promise.reject(new Error("broken")),
    isExpected: () => false,
    isNeeded: () => true,
  };
  for (const [name, interruption] of Object.entries(between)) {
    const task = declareTask({});
    const { runner, tick } = start(task);
    const counts = [];
    for (let failures = 1; failures <= 3; failures++) {
      Object.assign(task, failing, interruption);
      await tick(1);
      Object.assign(task, failing);
      await tick(1);
      counts.push(runner.findings.length);
    }
    t.strictSame(counts, [0, 0, 1], name);
  }
});

t.test("a bug is reported, also by a task that expects every error", async (t) => {
  const run = () => Promise.reject(new TypeError("x is not a function"));
  const { runner, tick } = start(declareTask({ run, isExpected: () => true }));
  await tick(3);
  t.match(runner.findings, [{ reason: "ActionFailing", message: /x is not a function/ }]);
});

t.test("a skipped run can set the delay before the next one", async (t) => {
  let runs = 0;
  const { tick } = start(declareTask({ run: async () => (runs++, { skippedForMs: 5_000 }) }));
  await tick(11);
  t.equal(runs, 3);
});

t.test("the pause outlasts the API server, and an invalid spec is no pause", async (t) => {
  const seen: string[] = [];
  const { tick } = start(
    ...(["run", "observe", "skip"] as const).map((whilePaused) =>
      declareTask(
        { run: async ({ mayWrite }) => void seen.push(`${whilePaused} ${mayWrite}`) },
        { whilePaused },
      )
    ),
  );
  const [all, paused] = [["run true", "observe true", "skip true"], ["run true", "observe false"]];
  for (
    const [cluster, expected] of [
      [{ paused: false }, all],
      [{ paused: true }, paused],
      [undefined, paused],
      [{ paused: false, invalidSpec: { unreadable: [] } }, all],
    ]
  ) {
    await tick(1, { cluster });
    t.strictSame(seen.splice(0), expected);
  }
});

t.test("tasks never get a default in place of a setting that the agent cannot read", async (t) => {
  let seen: unknown;
  const { runner, tick } = start(
    declareTask({ observe: ({ spec }) => void (seen = spec), run: async () => {} }),
  );
  const invalidSpec = { unreadable: ["groupReplication"], isValidForOperator: true };
  await tick(1, { cluster: { spec: "with a default", invalidSpec } });
  t.equal(seen, undefined);
  t.match(runner.findings, [{
    reason: "SpecUnreadable",
    message: /a value in spec.groupReplication/,
  }]);
  await tick(1, { cluster: { spec: "recorded", invalidSpec: { unreadable: [] } } });
  t.strictSame([seen, runner.findings], ["recorded", []]);
  await tick(1, { cluster: { spec: "with a default", invalidSpec } });
  t.equal(seen, "recorded");
});
