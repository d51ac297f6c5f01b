import t from "tap";
import { NO_FAILURES } from "../../../../src/agent/decide/facts.ts";
import { StuckJoinObserver } from "../../../../src/agent/tasks/stuck-join.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask, settleTask } from "../poll-task.ts";

const FAILED = { ...NO_FAILURES, failures: { "add-instance": 1 }, lastFailure: "no route." };
const JOINING = { history: FAILED, running: { type: "add-instance" } };

async function observe(actor: object, seconds: number, state = "OFFLINE") {
  const clock = new FakeClock();
  let logged = 0;
  const log = { ...silentLogger, warn: () => void logged++ };
  const task = new StuckJoinObserver({ actor: actor as never, clock, log });
  for (let second = 0; second < seconds; second++) {
    pollTask(task, { local: a.up(a.outside(0, state)) }, clock);
    await settleTask(task);
    await clock.advance(1_000);
  }
  return { findings: task.findings, logged };
}

t.test("a join that is still retried 30 s after a failure is stuck, and is logged once", async (t) => {
  const message = /cannot join the group. The last error: no route\. .*repair the network first/;
  const stuck = { findings: [{ reason: "ActionFailing", message }], logged: 1 };
  t.match(await observe(JOINING, 90), stuck);
  t.match(await observe({ history: { ...FAILED, retryAt: Infinity } }, 90), stuck, "in a backoff");
});

t.test("other states are not a stuck join", async (t) => {
  const rows: [string, object, number, string?][] = [
    ["a recent failure", JOINING, 25],
    ["a first attempt", { ...JOINING, history: NO_FAILURES }, 90],
    ["a recovery", JOINING, 90, "RECOVERING"],
    ["a clone", { history: FAILED, running: { type: "clone" } }, 90],
    ["a catch-up", { history: FAILED, running: { type: "catch-up" }, progress: "gaining" }, 90],
    ["a wait for an approval", { history: FAILED }, 90],
  ];
  for (const [name, actor, seconds, state] of rows) {
    t.strictSame(await observe(actor, seconds, state), { findings: [], logged: 0 }, name);
  }
});
