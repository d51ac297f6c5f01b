// The measurement of a member's lag (src/agent/decide/lag.ts), and its warning.

import t from "tap";
import { MemberLagObserver } from "../../../../src/agent/tasks/member-lag.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask } from "../poll-task.ts";

/** Transactions a second that reach the member, its relay log and its tables. */
type Rates = { receive?: number; certify?: number; apply?: number };

function start({ multiPrimary = false, ordinal = 1 } = {}) {
  const clock = new FakeClock();
  const server = {
    received: 0,
    certified: 0,
    applied: 0,
    applyingMs: 0,
    committedMs: 0,
    miscounted: 0,
    queries: 0,
    answers: true,
    workers: { running: 4 } as object,
  };
  const query = async (sql: string) => {
    server.queries++;
    if (!server.answers) throw new Error("timeout");
    const { applied, applyingMs, certified, committedMs, received } = server;
    if (sql.includes("APPLYING_TRANSACTION gtid")) return [{ kind: "ALTER TABLE", gtid: "g:1" }];
    if (sql.includes(" isUsers")) return [server.workers];
    if (!sql.includes("uncertified")) return [];
    const unapplied = applied < certified ? `${a.uuidOf(0)}:${applied + 1}-${certified}` : "";
    return [{ applyingMs, certified, committedMs, unapplied, uncertified: received - certified }];
  };
  const local = { open: async () => ({ broken: false, close: () => {}, query }) };
  const task = new MemberLagObserver({ clock, local, multiPrimary } as never);
  const pass = async (seconds: number, rates: Rates = {}, view: object = {}) => {
    const { apply = Infinity, certify = Infinity, receive = 0 } = rates;
    for (let second = 0; second < seconds; second++) {
      server.applied = Math.min(server.certified, server.applied + apply);
      server.received += receive;
      server.certified = Math.min(server.received, server.certified + certify);
      const queued = server.received - server.applied + server.miscounted;
      const members = a.THREE.map((row) => ({ ...row, queued }));
      pollTask(task, { local: a.up(a.member(ordinal, { members })), ...view }, clock);
      await settle();
      await clock.advance(1_000);
    }
    return task.state.staleSince !== undefined
      ? "stale"
      : task.state.isBehind
      ? "behind"
      : "current";
  };
  return { pass, server, task };
}

const BLOCKED = { receive: 10, apply: 0 };

t.test("an idle member and a busy one are current", async (t) => {
  const { pass, server } = start();
  t.equal(await pass(100), "current");
  t.equal(server.queries, 0);
  t.equal(await pass(100, { receive: 1_000 }), "current", "a queue that is never empty");
  server.miscounted = 1;
  t.equal(await pass(100), "current", "a queue that only MySQL's counter has");
});

t.test("one long statement in an idle group is lag", async (t) => {
  const { pass, server, task } = start();
  t.equal(await pass(1, { receive: 1 }), "current");
  t.equal(await pass(3, { apply: 0 }), "behind");
  t.equal(await pass(57, { apply: 0 }), "behind");
  t.strictSame(task.findings, []);
  server.applyingMs = 61_000;
  t.equal(await pass(1, { apply: 0 }), "stale");
  t.match(task.findings, [{ reason: "MemberLagging", message: /60 s.*long ALTER TABLE \(g:1\)/ }]);
  t.equal(await pass(15), "stale");
  t.notOk(task.state.isBehind, "it can be elected at once");
  t.equal(await pass(1), "current");
  t.strictSame(task.findings, []);
});

t.test("a slow member does not flap around the limit", async (t) => {
  const { pass, task } = start();
  t.equal(await pass(115, { receive: 10, apply: 5 }), "behind");
  t.equal(await pass(10, { receive: 10, apply: 5 }), "stale");
  t.match(task.findings, [{ message: /too slowly/ }]);
  await pass(20, { receive: 10, apply: 20 });
  t.equal(await pass(100, { receive: 10, apply: 10 }), "stale", "about 40 s behind");
  t.equal(await pass(32, { receive: 10, apply: 20 }), "behind");
});

t.test("the warning names a single worker, unless the user has chosen it", async (t) => {
  for (
    const [isUsers, message] of [[0, /single applier worker.*risks/], [1, /too slowly/]] as const
  ) {
    const { pass, server, task } = start();
    server.workers = { running: 1, next: 1, isUsers };
    await pass(125, { receive: 10, apply: 5 });
    t.match(task.findings, [{ message }]);
  }
});

for (const answers of [true, false]) {
  t.test(`a stalled disk is lag, if mysqld ${answers ? "answers" : "hangs"}`, async (t) => {
    const { pass, server, task } = start();
    server.answers = answers;
    const disk = { type: "stalled", since: 0, detail: "" };
    t.equal(await pass(65, { receive: 10, certify: 0 }, { disk }), "stale");
    t.match(task.findings, [{ message: /volume accepts no writes/ }]);
    server.answers = true;
    t.equal(
      await pass(25, { apply: 1 }),
      "stale",
      "the transactions keep their age in the relay log",
    );
    t.equal(await pass(20), "current");
  });
}

t.test("a restarted agent counts the time that the applier has already waited", async (t) => {
  const { pass, server, task } = start();
  server.applyingMs = 58_000;
  t.equal(await pass(4, BLOCKED), "stale");
  t.notOk(task.state.isExact);
  await pass(1, { apply: 10 });
  t.ok(task.state.isExact);
});

t.test("another member's clock counts only for transactions that are older than the agent", async (t) => {
  const restarted = start();
  restarted.server.committedMs = 61_000;
  t.equal(await restarted.pass(1, BLOCKED), "current", "a wrong clock alone proves no lag");
  t.equal(await restarted.pass(3, BLOCKED), "stale");
  const { pass, server } = start();
  await pass(1);
  server.committedMs = 3_600_000;
  t.equal(await pass(10, BLOCKED), "behind");
});

t.test("lag that cannot be measured grows, except on the only primary", async (t) => {
  for (const [ordinal, expected] of [[1, "stale"], [0, "current"]] as const) {
    const { pass } = start({ ordinal });
    await pass(1);
    t.equal(await pass(62, {}, { local: { server: "unusable", isSlow: true } }), expected);
  }
});

t.test("a new primary lags until it has applied its backlog", async (t) => {
  const { pass } = start({ ordinal: 0 });
  const members = a.THREE.map((row) => ({ ...row, queued: 1 }));
  const local = a.up(a.member(0, { members, superReadOnly: true }));
  t.equal(await pass(65, BLOCKED, { local }), "stale");
  t.equal(await pass(1), "current");
});

t.test("a primary lags only in multi-primary mode, and no member outside the group", async (t) => {
  t.equal(await start({ ordinal: 0 }).pass(65, BLOCKED), "current");
  const { pass } = start({ ordinal: 0, multiPrimary: true });
  t.equal(await pass(65, BLOCKED), "stale");
  t.equal(await pass(1, BLOCKED, { local: a.up(a.outside(0)) }), "current");
});

t.test("the samples of a long block are merged", async (t) => {
  const { pass, task } = start();
  await pass(1_000, BLOCKED);
  t.ok(task.state.samples.length < 350);
});
