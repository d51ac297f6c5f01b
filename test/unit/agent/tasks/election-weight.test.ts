// When a member lowers its election weight, and when it restores it.

import t from "tap";
import { ElectionWeightAdjuster } from "../../../../src/agent/tasks/election-weight.ts";
import type { DiskProblem } from "../../../../src/agent/decide/facts.ts";
import { NO_LAG, UNMEASURED_LAG } from "../../../../src/agent/decide/lag.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask } from "../poll-task.ts";

const ONLINE = a.up(a.member(1));
const FULL: DiskProblem = { type: "full", since: 0, detail: "" };

/** A server with this weight, and an agent that has just started beside it. */
function start(weight: number) {
  const clock = new FakeClock();
  const server = { weight, answers: true, asked: 0 };
  const query = (sql: string) => {
    server.asked++;
    if (!server.answers) return Promise.reject(new Error("gone"));
    const [, text] = /^SET GLOBAL group_replication_member_weight = (\w+)$/.exec(sql) ?? [];
    if (text !== undefined) server.weight = Number(text);
    return Promise.resolve([{ weight: server.weight, persisted: null }]);
  };
  const withSession = <T>(use: (session: Session) => Promise<T>) =>
    use({ query } as unknown as Session);
  const lag = { state: NO_LAG };
  const keeper = new ElectionWeightAdjuster({
    local: { withSession },
    clock,
    lag,
    identity: a.identity(1),
  });
  /** The agent's loop for some seconds. */
  const pass = async (seconds: number, disk?: DiskProblem, view: object = {}) => {
    for (let second = 0; second < seconds; second++) {
      pollTask(keeper, { local: ONLINE, disk, ...view }, clock);
      await settle();
      await clock.advance(1_000);
    }
    return server.weight;
  };
  return { lag, pass, server };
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

const LISTED = { cluster: a.cluster({ differing: [{ name: "main-1", since: "" }] }) };
const UNCHECKED = { local: { ...ONLINE, drift: { isNumberingUnchecked: true } } };
const UNFIT = {
  "differing data": LISTED,
  "errant transactions": { local: { ...ONLINE, drift: { errant: `${a.uuidOf(1)}:1` } } },
  "shifted GTIDs": { local: a.up(a.member(1), a.data({ isMisnumbered: true })) },
  "unchecked GTIDs": UNCHECKED,
};

for (const [name, view] of Object.entries(UNFIT)) {
  t.test(`a member with ${name} is the last choice, and gets its own weight back`, async (t) => {
    const { pass } = start(70);
    t.equal(await pass(4, undefined, view), 1);
    t.equal(await pass(1, undefined, { cluster: a.cluster() }), 70);
  });
}

t.test("the weight of an unfit member changes only where that helps", async (t) => {
  t.equal(await start(50).pass(2, undefined, UNCHECKED), 50, "not for a prompt check");
  t.equal(await start(0).pass(4, undefined, LISTED), 0, "a lower weight is not raised");
  const { pass } = start(50);
  await pass(1, undefined, LISTED);
  t.equal(await pass(10), 1, "it stays low without the API server");
  t.equal(await pass(1, undefined, { local: a.up(a.outside(1)) }), 50, "a rejoin could persist it");
});

t.test("a lagging member ranks between the current and the unfit ones", async (t) => {
  const { lag, pass } = start(70);
  lag.state = { ...NO_LAG, isBehind: true };
  t.equal(await pass(1), 3);
  t.equal(await pass(1, undefined, LISTED), 1);
  lag.state = { ...lag.state, staleSince: 0 };
  t.equal(await pass(1, undefined, { cluster: a.cluster() }), 2);
  lag.state = NO_LAG;
  t.equal(await pass(1), 70);
});

t.test("a restarted agent keeps a lagging member's weight until it has measured", async (t) => {
  const { lag, pass } = start(3);
  lag.state = UNMEASURED_LAG;
  t.equal(await pass(2), 3);
  lag.state = NO_LAG;
  t.equal(await pass(1), 50);
});
