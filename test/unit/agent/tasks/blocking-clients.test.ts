// How soon the task closes a blocking client, and when it leaves the server alone.

import t, { type Test } from "tap";
import { BlockingClientCloser } from "../../../../src/agent/tasks/blocking-clients.ts";
import { NO_LAG } from "../../../../src/agent/decide/lag.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import type { MemberFacts } from "../../../../src/mysql/queries.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask } from "../poll-task.ts";

const LIMIT = { spec: { replicationLag: { closeBlockingClientsAfterSeconds: 5 } } };
const ELECTED = a.member(1, { members: [a.row(1, { role: "PRIMARY" }), a.row(2)] });

/** A secondary on which the connection `holder` has LOCK TABLES. */
function world(t: Test, cluster: object = {}) {
  const clock = new FakeClock();
  const server = { member: a.member(1), holder: 7, isWaiting: true, queries: 0, isFull: false };
  const closed: number[] = [];
  const dumps: number[] = [];
  const lag = { state: NO_LAG };
  const rowsOf = ({ members, ...own }: MemberFacts): object[] =>
    members.map((row) => ({ ...row, memberId: row.uuid, ...own }));
  const answer = (sql: string): object[] => {
    const { holder, isWaiting, member } = server;
    const type = "SHARED_READ_ONLY";
    server.queries++;
    if (/group_members/.test(sql)) return rowsOf(member);
    if (/user_variables/.test(sql)) return dumps.map((id) => ({ id }));
    if (/^KILL/.test(sql)) closed.push(Number(sql.split(" ").at(-1)));
    if (closed.includes(holder) || /data_lock_waits|events_statements/.test(sql)) return [];
    if (/isApplier/.test(sql)) {
      return isWaiting ? [{ id: 1, isApplier: 1, state: "Waiting for table metadata lock" }] : [];
    }
    if (/wanted/.test(sql)) {
      return [{ holder, wanted: "SHARED_WRITE", held: type, status: "GRANTED" }];
    }
    return [{ thread: 2, id: holder, user: "app", command: "Sleep", type }];
  };
  const session = { broken: false, query: async (sql: string) => answer(sql), close: () => {} };
  const open = async () => server.isFull ? Promise.reject(new Error("full")) : session;
  const task = new BlockingClientCloser({
    clock,
    lag,
    log,
    identity: a.identity(1),
    local: { open, anySession: session } as never,
    actor: {
      performing: undefined,
      running: undefined,
      history: { failures: {}, retryAt: 0, lastFailure: "" },
    },
    site: { role: "active", mayHaveChannel: false },
  });
  t.teardown(() => task.close());
  /** Runs the main loop, once a second. */
  const pass = async (seconds: number): Promise<void> => {
    for (let n = 0; n < seconds; n++) {
      const local = { ...a.up(server.member), at: clock.monotonic() };
      pollTask(task, { local, cluster: a.cluster(cluster) }, clock);
      await settle();
      await clock.advance(1_000);
    }
  };
  return { clock, closed, dumps, lag, pass, server, task };
}

t.test("a healthy or paused member gets no query", async (t) => {
  for (const cluster of [{}, { ...LIMIT, paused: true }]) {
    const { pass, server } = world(t, cluster);
    await pass(10);
    t.equal(server.queries, 0);
  }
});

t.test("the limit counts for as long as the applier is blocked", async (t) => {
  const { clock, closed, pass, server, task } = world(t, LIMIT);
  for (const isWaiting of [true, false, true]) {
    server.isWaiting = isWaiting;
    await pass(5);
  }
  t.strictSame(closed, []);
  await pass(1);
  server.holder = 8;
  await clock.advance(200);
  t.strictSame(closed, [7, 8], "a client that returns at once gets no new grace period");
  t.match(
    task.findings[0]?.message,
    /closed connection 7 \(user "app", LOCK TABLES\), connection 8/,
  );
  await clock.advance(300_000);
  t.strictSame(task.findings, []);
});

t.test("by default, a client is closed just before maxSeconds, and a dump is not", async (t) => {
  for (const [maxSeconds, seconds] of [[undefined, 58], [60, 58], [10, 8]] as const) {
    const spec = { replicationLag: { maxSeconds } };
    const { clock, closed, dumps, lag, pass, server } = world(t, { spec });
    const samples = [{ at: clock.monotonic(), queue: undefined }];
    await pass(3);
    lag.state = { ...NO_LAG, isBehind: true, samples };
    await pass(seconds - 3);
    t.strictSame(closed, []);
    await pass(1);
    t.strictSame(closed, [7]);
    dumps.push(server.holder = 8);
    await pass(2 * seconds);
    t.strictSame(closed, [7]);
  }
});

t.test("an election is noticed without the main loop, also at max_connections", async (t) => {
  const { clock, closed, pass, server } = world(t);
  server.isFull = true;
  server.member = a.member(1, { members: a.THREE.with(0, a.row(0, { state: "UNREACHABLE" })) });
  await pass(3);
  t.strictSame(closed, []);
  server.member = ELECTED;
  await clock.advance(200);
  t.strictSame(closed, [7]);
  Object.assign(server, { member: { ...ELECTED, superReadOnly: false }, isWaiting: false });
  for (const holder of [7, 8, 9]) {
    server.holder = holder;
    await pass(3);
  }
  t.strictSame(closed, [7, 8], "the user may lock tables again after five seconds");
});

t.test("a switchover's new primary closes the locks from before it is writable", async (t) => {
  const members = [a.row(0, { role: "SECONDARY" }), a.row(1, { role: "PRIMARY" }), a.row(2)];
  for (const [superReadOnly, expected] of [[true, [7]], [false, []]] as const) {
    const { closed, pass, server } = world(t);
    server.isWaiting = false;
    await pass(2);
    server.member = { ...a.member(1, { members }), superReadOnly };
    await pass(2);
    t.strictSame(closed, expected, superReadOnly ? "it applies its backlog" : "it is writable");
  }
});

t.test("a member that a scale-down removes is unblocked", async (t) => {
  const { closed, pass } = world(t, { members: 1 });
  await pass(2);
  t.strictSame(closed, [7]);
});
