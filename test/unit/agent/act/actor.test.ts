// The ActionRunner with a fake Lease, decision and action: which actions run, and which do not.

import t from "tap";
import type { AgentAction } from "../../../../src/agent/decide/actions.ts";
import { ActionRunner } from "../../../../src/agent/act/actor.ts";
import { AgentMetrics } from "../../../../src/agent/publish/metrics.ts";
import {
  ActionError,
  type ActionLeaseHandle,
  type ActionRunnerOptions,
  SwitchoverPostponed,
} from "../../../../src/agent/act/call.ts";
import { systemClock } from "../../../../src/base/clock.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { LeaseLock } from "../../../../src/runtime/lease.ts";
import { decide } from "../../../../src/agent/decide/decide.ts";
import * as a from "../builders.ts";
import { approved, compared, DOWN, outage } from "../decide/case-builders.ts";

const ADD: AgentAction = { type: "add-instance", via: "main-0:3306" };
const START: AgentAction = { type: "start-group-replication" };
const NEVER = new AbortController().signal;

type World = {
  actor: ActionRunner;
  done: string[];
  lease: { free: boolean; lost: boolean; held: number };
};

function world(changes: Partial<ActionRunnerOptions> = {}): World {
  const done: string[] = [];
  const lease = { free: true, lost: false, held: 0 };
  const actionLease = {
    holder: "main-1_uid",
    tryAcquire: () => {
      if (!lease.free) return Promise.resolve(undefined);
      lease.held++;
      let released: Promise<void> | undefined;
      return Promise.resolve({
        signal: NEVER,
        isStillHeld: () => !lease.lost,
        release: () => released ??= Promise.resolve(void lease.held--),
      });
    },
  } as unknown as LeaseLock;
  const actor = new ActionRunner({
    lease: actionLease,
    observeAgain: () => Promise.resolve(a.facts(2)),
    decide: () => ADD,
    perform: (action) => Promise.resolve(void done.push(action.type)),
    ended: () => done.push("ended"),
    metrics: new AgentMetrics(a.identity(2)),
    clock: { ...systemClock, monotonic: () => a.NOW, random: () => 0 },
    log: silentLogger,
    ...changes,
  });
  return { actor, done, lease };
}

async function settle({ actor }: World, action: AgentAction): Promise<void> {
  actor.startIfIdle(action, NEVER);
  while (actor.running !== undefined) await new Promise((resolve) => setImmediate(resolve));
}

t.test("an action is decided again under the Lease, runs, and releases the Lease", async (t) => {
  const w = world();
  await settle(w, ADD);
  t.same(w.done, ["add-instance", "ended"]);
  t.equal(w.lease.held, 0);
});

t.test("a copy releases the Lease, continues, and reports its progress until it ends", async (t) => {
  const catchUp: AgentAction = { type: "catch-up", source: "main-0:3306" };
  const findings = [{ reason: "ActionFailing", message: "too slow" }] as const;
  const w: World = world({
    decide: () => catchUp,
    perform: async (_action, _facts, permit) => {
      await permit.release();
      w.lease.lost = true;
      permit.report({ progress: "half", findings });
      t.strictSame([w.lease.held, permit.isStillHeld()], [0, true]);
      t.strictSame([w.actor.progress, w.actor.findings], ["half", findings]);
      t.equal(w.actor.ranSince(a.NOW), false, "the fencing loop keeps enforcing super_read_only");
    },
  });
  await settle(w, catchUp);
  t.strictSame([w.lease.held, w.actor.progress, w.actor.findings], [0, undefined, []]);
  t.equal(w.actor.history.caughtUpAt, a.NOW);
});

t.test("a failed rejoin counts towards a clone only if a clone cures it, and only once", async (t) => {
  let action: AgentAction = { type: "rejoin-instance", via: "main-0:3306" };
  const unsupportedTables = { withOtherEngine: [], withoutKey: ["app.log"] };
  const errors = [
    new Error("no"),
    new ActionError("incompatible", "no", { unsupportedTables }),
    new ActionError("other", "no", { needsClone: true }),
  ];
  const w = world({
    decide: () => action,
    perform: ({ type }) => type === "clone" ? Promise.resolve() : Promise.reject(errors.shift()),
  });
  for (const expected of [[0, undefined], [0, unsupportedTables], [1, undefined]]) {
    await settle(w, action);
    const { history } = w.actor;
    t.strictSame([history.rejoinsNeedingClone ?? 0, history.unsupportedTables], expected);
  }
  await settle(w, action = { type: "clone", donor: "main-1:3306" });
  t.equal(w.actor.history.rejoinsNeedingClone, 0);
});

t.test("an action that is no longer needed does not run", async (t) => {
  const w = world({ decide: () => ({ type: "steady" }) });
  await settle(w, ADD);
  t.same(w.done, ["ended"]);
  t.equal(w.lease.held, 0);
});

t.test("a member that is leaving anyway needs no Lease, unless the decision changes", async (t) => {
  const leave: AgentAction = { type: "leave-group", isLeaving: true };
  const rows = [[leave, ["leave-group", "ended"]], [{ type: "leave-group" }, ["ended"]]] as const;
  for (const [again, done] of rows) {
    const w = world({ decide: () => again });
    w.lease.free = false;
    await settle(w, leave);
    t.same(w.done, done);
  }
});

const FAILOVER: AgentAction = { type: "leave-group", diskFailover: true };

t.test("a disk failover does not wait for another agent's Lease", async (t) => {
  const w = world({ decide: () => FAILOVER });
  w.lease.free = false;
  await settle(w, FAILOVER);
  t.same(w.done, ["leave-group", "ended"]);
});

t.test("a disk failover is decided again, and no other action runs in its place", async (t) => {
  const w = world({ decide: () => ({ type: "leave-group" }) });
  await settle(w, FAILOVER);
  t.same(w.done, ["ended"]);
});

t.test("a disk failover runs while another action hangs", async (t) => {
  let next: AgentAction = { type: "set-label" };
  let started = Promise.withResolvers<string>();
  const thawed = Promise.withResolvers<void>();
  const w = world({
    decide: () => next,
    perform: ({ type }) => {
      started.resolve(type);
      return thawed.promise;
    },
  });
  w.actor.startIfIdle(next, NEVER);
  t.equal(await started.promise, "set-label");
  started = Promise.withResolvers();
  w.actor.startIfIdle(next = FAILOVER, NEVER);
  t.equal(await started.promise, "leave-group");
  t.equal(w.actor.performing, "leave-group");
  t.ok(w.actor.ranSince(a.NOW), "the fencing loop leaves super_read_only alone");
  w.actor.startIfIdle(FAILOVER, NEVER);
  thawed.resolve();
  await w.actor.stop();
  t.same(w.done, ["ended", "ended"], "each ran once");
});

t.test("a failed disk failover is retried after 2 s", async (t) => {
  let now = a.NOW;
  const attempts: (number | undefined)[] = [];
  const w = world({
    decide: () => FAILOVER,
    perform: () => {
      attempts.push(w.actor.running?.attempt);
      return Promise.reject(new Error("timeout"));
    },
    clock: { ...systemClock, monotonic: () => now },
  });
  for (const ms of [0, 1_999, 2_000]) {
    now = a.NOW + ms;
    await settle(w, FAILOVER);
  }
  t.same(attempts, [1, 2]);
});

t.test("an action waits while another agent holds the Lease", async (t) => {
  const w = world();
  w.lease.free = false;
  await settle(w, ADD);
  t.same(w.done, ["ended"]);
  t.equal(w.actor.leaseHolder, "main-1_uid");
  w.lease.free = true;
  await settle(w, ADD);
  t.same(w.done, ["ended"], "the Lease is not requested again at once");
  await settle(w, { type: "steady" });
  t.equal(w.actor.leaseHolder, undefined);
});

t.test("a healthy member's failing action backs off, and earlier join failures are cleared", async (t) => {
  const NAME: AgentAction = { type: "set-label" };
  let now = a.NOW;
  const seen: (string | undefined)[] = [];
  const w = world({
    decide: (facts) => facts.local.server === "up" ? NAME : ADD,
    perform: ({ type }) => {
      seen.push(w.actor.performing);
      return Promise.reject(new ActionError("other", `${type} failed`));
    },
    observeAgain: () => Promise.resolve(a.facts(2, { local: joined ? a.facts(2).local : DOWN })),
    clock: { ...systemClock, monotonic: () => now, random: () => 0 },
  });
  let joined = false;
  await settle(w, ADD);
  t.same(w.actor.history.failures, { "add-instance": 1 });
  joined = true;
  const delays: number[] = [];
  for (let time = 0; time < 3; time++) {
    await settle(w, NAME);
    delays.push(w.actor.history.retryAt - now);
    await settle(w, { type: "steady", postponed: true });
    now = w.actor.history.retryAt;
  }
  t.same(w.actor.history.failures, { "set-label": 3 }, "the join failure is cleared");
  t.ok(delays.every((delay, i) => delay >= 2 * (delays[i - 1] ?? 0)), delays.join(", "));
  t.same(seen, ["add-instance", ...Array(3).fill(undefined)], "fencing is not suspended");
  await settle(w, { type: "steady" });
  t.same(w.actor.history.failures, {});
});

t.test("a connection limit error delays the retry but is not counted as a failure", async (t) => {
  const w = world({ perform: () => Promise.reject(new ActionError("unreachable", "1040")) });
  await settle(w, ADD);
  t.same(w.actor.history.failures, { "add-instance": 0 });
  t.ok(w.actor.history.retryAt > 0);
});

t.test("Group Replication is not started while another agent holds the Lease", async (t) => {
  const w = world({ decide: () => START });
  w.lease.free = false;
  await settle(w, START);
  t.same(w.done, ["ended"], "MySQL Shell may be giving the members new passwords");
  t.equal(w.actor.leaseHolder, "main-1_uid");
});

t.test("Group Replication is started while the API server is unreachable", async (t) => {
  const away = () => Promise.reject(new Error("ECONNREFUSED"));
  const noLease = { holder: "", tryAcquire: away } as unknown as LeaseLock;
  const observeAgain = (how: "withApi" | "withoutApi") =>
    how === "withApi" ? away() : Promise.resolve(a.facts(2));
  for (const changes of [{ lease: noLease, observeAgain }, { observeAgain }]) {
    const changed = world({ ...changes, decide: () => ADD });
    await settle(changed, START);
    t.same(changed.done, ["ended"], "it is decided again, too");
    const w = world({ ...changes, decide: () => START });
    await settle(w, START);
    t.same(w.done, ["start-group-replication", "ended"]);
    t.same(w.actor.history.failures, {});
    t.equal(w.lease.held, 0);
    await settle(w, ADD);
    t.same(w.done, ["start-group-replication", "ended", "ended"], "and nothing else is done");
  }
});

t.test("a running action sees that the Lease is lost", async (t) => {
  let permit: ActionLeaseHandle | undefined;
  const w = world({
    perform: (_action, _facts, given) => {
      permit = given;
      return Promise.resolve();
    },
  });
  await settle(w, ADD);
  t.ok(permit?.isStillHeld());
  w.lease.lost = true;
  t.notOk(permit?.isStillHeld());
});

t.test("a failure is remembered until the member is steady", async (t) => {
  const w = world({
    perform: () => Promise.reject(new ActionError("other", "add-instance failed: locked")),
  });
  await settle(w, ADD);
  await settle(w, ADD);
  t.match(w.actor.history, {
    failures: { "add-instance": 2 },
    retryAt: a.NOW + 2_000,
    lastFailure: "add-instance failed: locked",
  });
  t.equal(w.lease.held, 0, "the Lease is released");
  await settle(w, { type: "wait", reason: "WaitingForPrimary", message: "" });
  t.match(w.actor.history, { failures: { "add-instance": 2 } });
  await settle(w, { type: "steady" });
  t.same(w.actor.history.failures, {});
});

t.test("an access-denied failure is retried only after 30 s", async (t) => {
  const w = world({ perform: () => Promise.reject(new ActionError("denied", "1045")) });
  await settle(w, ADD);
  t.equal(w.actor.history.retryAt, a.NOW + 30_000);
});

t.test("one action runs at a time, and none after stop()", async (t) => {
  let finish: () => void = () => {};
  const w = world({ perform: () => new Promise((resolve) => finish = resolve) });
  w.actor.startIfIdle(START, NEVER);
  w.actor.startIfIdle(ADD, NEVER);
  t.equal(w.actor.running?.type, "start-group-replication");
  const stopped = w.actor.stop();
  finish();
  await stopped;
  t.equal(w.actor.running, undefined);
  w.actor.startIfIdle(START, NEVER);
  t.equal(w.actor.running, undefined);
});

t.test("a reboot is skipped if another agent has already rebooted the group", async (t) => {
  const before = outage(0, { 0: 10, 1: 10, 2: 10 });
  const after = { ...before, peers: [1, 2].map((n) => a.peer(n)), outage: undefined };
  const w = world({ decide, observeAgain: () => Promise.resolve(after) });
  t.equal(decide(before).type, "reboot-cluster");
  await settle(w, decide(before));
  t.same(w.done, ["ended"]);
  t.equal(w.lease.held, 0);
});

t.test("an approved plan does not run once a member has more transactions than it lists", async (t) => {
  const cluster = a.cluster({ stopped: ["main-2"] });
  const before = approved(outage(1, { 0: 10, 1: 12 }, { cluster }));
  const after = { ...before, outage: compared({ 0: 10, 1: 13 }) };
  t.equal(decide(before).type, "reboot-cluster");
  const w = world({ decide, observeAgain: () => Promise.resolve(after) });
  await settle(w, decide(before));
  t.same(w.done, ["ended"]);
});

const CHORES: readonly AgentAction[] = [
  { type: "set-primary", to: "main-1:3306" },
  { type: "remove-member", address: "main-2:3306", via: "main-0:3306", online: true },
  { type: "set-label" },
  { type: "keep-account" },
];

for (const chore of CHORES) {
  t.test(`${chore.type} that keeps failing is reported with its cause`, async (t) => {
    const perform = () => Promise.reject(new ActionError("unreachable", "Too many connections"));
    const w = world({ decide: () => chore, perform });
    for (let n = 0; n < 3; n++) {
      t.strictSame(w.actor.findings, []);
      await settle(w, chore);
      await settle(w, { type: "steady", postponed: true });
    }
    const message = new RegExp(`^${chore.type} keeps failing: Too many connections\\. .+\\. .+`);
    t.match(w.actor.findings, [{ reason: "ActionFailing", message }]);
    await settle(w, { type: "steady" });
    t.strictSame(w.actor.findings, [], "until it is no longer needed");
  });
}

for (const kind of ["other", "unreachable"] as const) {
  t.test(`a clone that keeps failing (${kind}) is reported during its next attempts`, async (t) => {
    const clone = { type: "clone", donor: "main-0:3306" } as AgentAction;
    const seen: string[] = [];
    const w: World = world({
      decide: () => clone,
      perform: () => {
        seen.push(w.actor.findings.map(({ message, reason }) => `${reason} ${message}`).join());
        return Promise.reject(new ActionError(kind, "no space left"));
      },
    });
    for (let n = 0; n < 4; n++) await settle(w, clone);
    t.strictSame(seen.slice(0, 3), ["", "", ""]);
    t.match(seen[3], /^ActionFailing clone keeps failing: no space left\. .*volume as large as/);
  });
}

t.test("a postponed switchover is not reported as a failure", async (t) => {
  const chore: AgentAction = { type: "set-primary", to: "main-1:3306" };
  const w = world({
    decide: () => chore,
    perform: () => Promise.reject(new SwitchoverPostponed("7")),
  });
  for (let n = 0; n < 3; n++) await settle(w, chore);
  t.strictSame(w.actor.findings, []);
  t.ok(w.actor.history.retryAt > a.NOW, "and is not tried again at once");
});
