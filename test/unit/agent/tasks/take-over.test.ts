// When main-1 takes over from the primary main-0: the task's finding, and the decision on it.

import t from "tap";
import { decide } from "../../../../src/agent/decide/decide.ts";
import { NO_FAILURES, type TakeOverFinding } from "../../../../src/agent/decide/facts.ts";
import { POD_NAME_LABEL } from "../../../../src/agent/publish/roles.ts";
import { StrandedPrimaryCheck } from "../../../../src/agent/tasks/take-over.ts";
import type { Pod } from "../../../../src/api/kinds.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { anOnlinePod, aPod } from "../../controllers/cluster/builders.ts";
import * as a from "../builders.ts";
import { pollTask, settleTask } from "../poll-task.ts";

const unready = (containerID = "first"): Pod => aPod(0, { report: {}, agent: { containerID } });
const finding = (reason: string) => anOnlinePod(1, 3, { findings: [{ reason, message: "" }] });
const HEALTHY = {
  primary: anOnlinePod(0),
  own: anOnlinePod(1),
  selected: "main-0",
  isApiDown: false,
  isPaused: false,
  isSuspected: false,
  isSwitching: false,
  members: a.THREE,
};

function setUp(changes: Partial<typeof HEALTHY> = {}) {
  const clock = new FakeClock();
  const world = { ...HEALTHY, ...changes, reads: 0, leaseReads: 0, hosts: [] as string[] };
  const actor: { takeOver: TakeOverFinding | undefined } = { takeOver: undefined };
  const get = async ({ name }: { name: string }) => {
    world.reads++;
    if (world.isApiDown) throw new Error("down");
    const service = { spec: { selector: { [POD_NAME_LABEL]: world.selected } } };
    return { "main-0": world.primary, "main-1": world.own, "main-primary": service }[name];
  };
  const task = new StrandedPrimaryCheck({
    clock,
    log: silentLogger,
    identity: a.identity(1),
    primaryService: "main-primary",
    client: { of: () => ({ get, patch: async () => ({}) }) } as never,
    actor,
    expulsion: world,
    lease: { observe: async () => void world.leaseReads++ },
    login: async () => ({}) as never,
    open: async ({ server }) => {
      if (world.isSwitching) throw new Error("All queries have been blocked");
      world.hosts.push(server.host);
      return { query: async () => [], close: () => {} } as never;
    },
  });
  /** Returns after how many seconds the take-over is due, or undefined if it is not by then. */
  const run = async (seconds: number): Promise<number | undefined> => {
    for (let second = 0; second < seconds; second++) {
      const local = a.up(a.member(1, { members: world.members }));
      pollTask(task, { local, cluster: a.cluster({ paused: world.isPaused }) }, clock);
      await settleTask(task);
      if (actor.takeOver?.type === "due") return second;
      await clock.advance(1_000);
    }
    return undefined;
  };
  return { isAwaited: () => actor.takeOver?.type === "awaited", run, world };
}

const TABLE: Record<string, [Partial<typeof HEALTHY>, number | undefined]> = {
  "all is well": [{}, undefined],
  "the elected primary's agent hangs": [{ primary: unready(), selected: "main-2" }, 4],
  "the elected primary's agent cannot reach the API server": [{ selected: "main-2" }, 15],
  "the primary's agent hangs or is down": [{ primary: unready() }, 15],
  "the primary's node is silent": [
    { primary: aPod(0, { report: {}, containers: { ready: true } }) },
    15,
  ],
  "the primary's agent reports a fault of its server": [
    { primary: aPod(0, { report: { state: "Down" } }) },
    undefined,
  ],
  "the API server is down": [{ primary: unready(), isApiDown: true }, undefined],
  "the Cluster is paused": [{ primary: unready(), isPaused: true }, undefined],
  "this member is unready": [{ primary: unready(), own: aPod(1, { report: {} }) }, undefined],
  "this member is unfit": [{ primary: unready(), own: finding("ErrantTransactions") }, undefined],
  "this member lags": [{ primary: unready(), own: finding("MemberLagging") }, 20],
};

for (const [name, [changes, seconds]] of Object.entries(TABLE)) {
  t.test(`the seconds until a take-over if ${name}: ${seconds ?? "never"}`, async (t) => {
    t.equal(await setUp(changes).run(120), seconds);
  });
}

t.test("a restart of the agent and a failed request each start the time again", async (t) => {
  const { run, world } = setUp({ primary: unready() });
  t.equal(await run(14), undefined);
  world.primary = unready("second");
  t.equal(await run(14), undefined);
  world.isApiDown = true;
  t.equal(await run(2), undefined);
  world.isApiDown = false;
  t.equal(await run(60), 15);
});

t.test("a healthy Cluster costs one read in 10 s, and a crash reads the Lease", async (t) => {
  const { run, world } = setUp();
  await run(60);
  t.strictSame([world.reads, world.leaseReads], [7, 0]);
  world.isSuspected = true;
  await run(3);
  t.equal(world.leaseReads, 1);
  world.members = [a.row(0, { state: "UNREACHABLE" }), a.row(1), a.row(2)];
  await run(1);
  t.equal(world.leaseReads, 2);
});

t.test("a take-over closes the former primary's clients, and the next one waits", async (t) => {
  const { run, world } = setUp({ primary: unready() });
  await run(60);
  world.members = [a.row(0, { role: "SECONDARY" }), a.row(1, { role: "PRIMARY" }), a.row(2)];
  world.isSwitching = true;
  await run(3);
  t.strictSame(world.hosts, []);
  world.isSwitching = false;
  await run(3);
  t.strictSame(world.hosts, [a.hostOf(0)], "as soon as that server answers");
  t.equal(await run(30), undefined);
  t.strictSame(world.hosts, [a.hostOf(0)], "and only once");
  world.members = a.THREE;
  t.equal(await run(120), 60);
});

t.test("the decision needs a current finding, and a group that can switch over", async (t) => {
  const decideOn = (takeOver: TakeOverFinding, state = "ONLINE") => {
    const local = a.up(a.member(1, { members: [a.row(0), a.row(1), a.row(2, { state })] }));
    return decide(a.facts(1, { local, history: { ...NO_FAILURES, takeOver } }));
  };
  const found = { type: "due", uuid: a.uuidOf(0), at: a.NOW } as const;
  t.strictSame(decideOn(found), { type: "set-primary", to: a.addressOfOrdinal(1), force: true });
  t.equal(decideOn({ ...found, at: a.NOW - 6_000 }).type, "steady");
  t.equal(decideOn({ ...found, uuid: a.uuidOf(2) }).type, "steady");
  t.equal(decideOn(found, "RECOVERING").type, "steady");
});

t.test("a former primary awaits the Service's move for 35 s, if it can read it", async (t) => {
  const members = [a.row(1, { state: "OFFLINE" })];
  const isAwaitedAfter = async (seconds: number, changes: Partial<typeof HEALTHY> = {}) => {
    const { isAwaited, run } = setUp({ members, selected: "main-1", ...changes });
    await run(seconds);
    return isAwaited();
  };
  t.equal(await isAwaitedAfter(34), true);
  t.equal(await isAwaitedAfter(36), false);
  t.equal(await isAwaitedAfter(1, { selected: "main-0" }), false);
  t.equal(await isAwaitedAfter(1, { selected: "main-0", primary: unready() }), true);
  t.equal(await isAwaitedAfter(1, { isApiDown: true }), false);
});

t.test("its rejoin waits only while a secondary could take over", async (t) => {
  const decideWith = (takeOver: TakeOverFinding | undefined, ordinals: number[]) => {
    const members = ordinals.map((n) => a.row(n));
    const peers = ordinals.map((n) => a.peer(n, { member: a.member(n, { members }) }));
    const history = { ...NO_FAILURES, takeOver };
    return decide(a.facts(1, { local: a.up(a.outside(1)), peers, relation: a.SAME, history }));
  };
  const awaited = { type: "awaited", at: a.NOW } as const;
  t.match(decideWith(awaited, [0, 2]), { type: "wait", reason: "WaitingForPrimary" });
  t.equal(decideWith(awaited, [0]).type, "start-group-replication");
  t.equal(decideWith(undefined, [0, 2]).type, "start-group-replication");
});
