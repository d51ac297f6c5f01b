// When a member lowers its election weight, and when it restores it.

import t from "tap";
import { ElectionWeightAdjuster } from "../../../../src/agent/tasks/election-weight.ts";
import type { DiskProblem } from "../../../../src/agent/decide/facts.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import { pollTask } from "../poll-task.ts";

const FULL: DiskProblem = { type: "full", since: 0, detail: "" };

/** A server with this weight, and an agent that has just started beside it. */
function start(weight: number) {
  const clock = new FakeClock();
  const server = { weight, answers: true, asked: 0 };
  const query = (sql: string) => {
    server.asked++;
    if (!server.answers) return Promise.reject(new Error("gone"));
    const [, text] = /^SET GLOBAL group_replication_member_weight = (\w+)$/.exec(sql) ?? [];
    if (text !== undefined) server.weight = text === "DEFAULT" ? 50 : Number(text);
    return Promise.resolve([{ weight: server.weight, persisted: null }]);
  };
  const withSession = <T>(use: (session: Session) => Promise<T>) =>
    use({ query } as unknown as Session);
  const keeper = new ElectionWeightAdjuster({ local: { withSession }, clock });
  /** The agent's loop for some seconds. */
  const pass = async (seconds: number, disk?: DiskProblem) => {
    for (let second = 0; second < seconds; second++) {
      pollTask(keeper, { local: { server: "up" }, disk }, clock);
      await settle();
      await clock.advance(1_000);
    }
    return server.weight;
  };
  return { pass, server };
}

t.test("a member whose disk is full lowers its weight until mysqld has resumed", async (t) => {
  const { pass, server } = start(50);
  t.equal(await pass(20), 50);
  const { asked } = server;
  t.equal(await pass(60), 50);
  t.equal(server.asked, asked, "a healthy member sends no query");
  t.ok(await pass(6, FULL) < 50);
  t.ok(await pass(60) < 50, "there is free space, but mysqld may not have noticed yet");
  t.equal(await pass(20), 50);
});

t.test("a restarted agent restores the weight that its predecessor lowered", async (t) => {
  const { pass, server } = start(50);
  await pass(6, FULL);
  t.equal(await start(server.weight).pass(1), 50);
  t.equal(await start(0).pass(1), 0, "an administrator's weight is left alone");
});

t.test("a failed weight change is retried", async (t) => {
  const { pass, server } = start(50);
  server.answers = false;
  await pass(6, FULL);
  server.answers = true;
  t.ok(await pass(6, FULL) < 50);
});
