import t from "tap";
import type { Facts, LocalServerState } from "../../../src/agent/decide/facts.ts";
import { AgentLoop, type AgentLoopOptions } from "../../../src/agent/loop.ts";
import { TaskRunner } from "../../../src/agent/tasks/task-runner.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { FakeClock, settle } from "../base/fake-clock.ts";
import { declareTask } from "./poll-task.ts";
import * as a from "./builders.ts";

/** A loop whose parts only record their calls. `peers` is what each poll finds. */
function looping(local: LocalServerState, peers: Facts["peers"]) {
  const clock = new FakeClock();
  const told = {
    heartbeat: [] as (string | undefined)[],
    returning: [] as boolean[],
    speaks: [] as boolean[],
    stopped: 0,
  };
  const world = { local, peers };
  const facts = (): Facts =>
    a.facts(1, { now: clock.monotonic(), local: world.local, peers: world.peers });
  const nothing = () => {};
  const loop = new AgentLoop({
    tasks: new TaskRunner([
      declareTask({ observe: ({ actsForGroup }) => told.speaks.push(actsForGroup) }),
    ], { clock, log: silentLogger }),
    clock,
    log: silentLogger,
    identity: a.identity(1),
    local: {
      observe: () => Promise.resolve({ ...world.local, at: clock.monotonic() }),
      open: () => Promise.reject(new Error("the guard has nothing to do here")),
    },
    observer: {
      allFacts: () => Promise.resolve(facts()),
      localFacts: () => ({ ...facts(), peers: [] }),
    },
    actor: {
      startIfIdle: nothing,
      findings: [],
      history: a.facts(1).history,
      noteAutoRejoin: (returns: boolean) => told.returning.push(returns),
    },
    heartbeat: { setPrimary: (primary?: string) => told.heartbeat.push(primary) },
    cluster: { read: () => Promise.resolve(), refresh: nothing, facts: a.cluster() },
    peers: { close: nothing },
    disk: { poll: nothing },
    roles: { want: nothing, findings: [] },
    publisher: { publish: nothing },
    metrics: { observed: nothing },
    drainer: { refusals: { findings: [] }, draining: false, noteStopped: () => told.stopped++ },
    countRestarts: () => 0,
  } as unknown as AgentLoopOptions);
  const stop = new AbortController();
  const ended = loop.run(stop.signal);
  return { clock, ended, stop, told, world };
}

t.test("heartbeats are written to the primary during an auto-rejoin", async (t) => {
  const returning = a.up(a.outside(1, "ERROR"), a.data({ starting: "autoRejoin" }));
  const { clock, ended, stop, told, world } = looping(returning, []);
  await settle();
  t.same(told.heartbeat, [undefined], "there is no group yet");
  world.peers = [a.peer(0), a.peer(2)];
  await clock.advance(100);
  t.equal(told.heartbeat.at(-1), a.addressOfOrdinal(0));
  t.equal(told.returning.at(-1), true);
  world.local = a.up(a.outside(1, "ERROR"));
  await clock.advance(100);
  t.equal(told.heartbeat.at(-1), undefined, "it has given up");
  world.local = returning;
  await clock.advance(100);
  t.equal(told.heartbeat.at(-1), a.addressOfOrdinal(0));
  world.local = a.up(a.member(1));
  await clock.advance(100);
  t.equal(told.heartbeat.at(-1), undefined, "it is back");
  world.local = returning;
  await clock.advance(1_000);
  stop.abort();
  await ended;
  t.equal(told.heartbeat.at(-1), undefined, "and none after the agent stops");
});

t.test("fencing for a shutdown ends once mysqld has stopped", async (t) => {
  const { clock, ended, stop, told, world } = looping(a.up(a.member(1)), []);
  await settle();
  const away = { at: 0, detail: "" };
  const unknown: LocalServerState = { ...away, server: "unusable" };
  const next: LocalServerState[] = [{ ...away, server: "starting" }, a.up(a.outside(1))];
  for (const gone of [{ ...away, server: "down" } as const, ...next]) {
    for (const there of [a.up(a.member(1)), unknown]) {
      world.local = there;
      await clock.advance(1_000);
      told.stopped = 0;
      await clock.advance(1_000);
      t.equal(told.stopped, 0, "it may be the same one");
    }
    world.local = gone;
    await clock.advance(1_000);
    t.not(told.stopped, 0, gone.server);
  }
  stop.abort();
  await ended;
});

t.test("of several primaries, only the first acts for the group", async (t) => {
  const view = (...roles: string[]) => roles.map((role, ordinal) => ({ ...a.row(ordinal), role }));
  const cases: [string[], boolean][] = [
    [["PRIMARY", "PRIMARY", "PRIMARY"], false],
    [["SECONDARY", "PRIMARY", "SECONDARY"], true],
    [["PRIMARY", "SECONDARY", "SECONDARY"], false],
  ];
  for (const [roles, expected] of cases) {
    const { ended, stop, told } = looping(a.up(a.member(1, { members: view(...roles) })), []);
    await settle();
    t.equal(told.speaks.at(-1), expected, roles.join());
    stop.abort();
    await ended;
  }
});
