import t from "tap";
import {
  SwitchoverAndShutdownHandler,
  type SwitchoverAndShutdownOptions,
} from "../../../../src/agent/act/drain.ts";
import { renderInstanceReport } from "../../../../src/api/agent/instance-report.ts";
import { AGENT_REPORT_ANNOTATION } from "../../../../src/api/labels.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import * as a from "../builders.ts";
import type { ViewMember } from "../../../../src/mysql/queries.ts";
import type { ShellCall } from "../../../../src/mysql/shell/request.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";

const NEVER = new AbortController().signal;
const SWITCHED = [a.row(0, { role: "SECONDARY" }), a.row(1, { role: "PRIMARY" }), a.row(2)];

const STARTED = ["labels held", "redirected", "labels held", "Shell started"];

type World = { outcome?: object; own?: object; members?: readonly ViewMember[] };

/** The primary's agent while MySQL Shell is running. `done` records the events in order. */
function world({ outcome = { ok: true }, own = {}, members = a.THREE }: World = {}) {
  const clock = new FakeClock();
  const done: string[] = [];
  const calls: ShellCall[] = [];
  const view = { members, refused: false };
  let end: () => void = () => {};
  const shell = {
    run: (call: ShellCall) => {
      calls.push(call);
      done.push("Shell started");
      return new Promise((resolve) => end = () => resolve((done.push("Shell ended"), outcome)));
    },
  };
  const note = (what: string) => (...args: unknown[]) =>
    Promise.resolve(void done.push(`${what} ${args[0] ?? ""}`.trim()));
  const held = { isStillHeld: () => true, release: note("Lease given up") };
  const server = { blocked: false, lags: false, kills: 0, isWatched: false, hasClients: true };
  const blockers = {
    findBlockingReason: () => Promise.resolve(server.blocked ? "connection 7" : undefined),
    catchUpOrUnblock: () => Promise.resolve(!server.lags),
    end: () => Promise.resolve(server.blocked ? [server.kills++] : []),
    keepKilling: () => server.isWatched = true,
    close: () => server.isWatched = false,
  };
  /** What the secondaries' agents report, by Pod. */
  const reports: Record<string, object> = {};
  const statuses: Record<string, object> = {};
  const annotationsOf = (pod: string) => {
    const basics = { observedAt: "", quorum: true, members: [], hasData: true, mysqldRestarts: 0 };
    const report = renderInstanceReport({ ...basics, state: "Online", ...reports[pod] });
    return { [AGENT_REPORT_ANNOTATION]: report };
  };
  const drainer = new SwitchoverAndShutdownHandler({
    blockersOf: () => blockers,
    redirectOf: () => {
      let ending: Promise<void> | undefined;
      return { begin: () => note("redirected")(), end: () => ending ??= note("redirect ended")() };
    },
    closerOf: () => ({
      prepare: () => Promise.resolve(server.hasClients),
      closeAll: () => note("idle clients closed")(),
      close: () => {},
    }),
    identity: a.identity(0),
    multiPrimary: false,
    observe: () => {
      if (view.refused) return Promise.resolve({ server: "unusable", at: 0, detail: "switching" });
      return Promise.resolve(a.up(a.member(0, { members: view.members })));
    },
    endClients: note("clients ended"),
    close: note("closed"),
    lease: { tryAcquire: () => Promise.resolve(held) },
    shell,
    roles: {
      hold: note("labels held"),
      release: note("labels go on"),
      pointServiceToPrimary: note("Service to"),
    },
    client: {
      of: () => ({
        patch: () => Promise.resolve({}),
        get: ({ name }: { name: string }) =>
          Promise.resolve({
            metadata: name === "main-0"
              ? { uid: "uid-0", ...own }
              : { annotations: annotationsOf(name) },
            status: statuses[name],
          }),
      }),
    },
    clock,
    log: silentLogger,
  } as unknown as SwitchoverAndShutdownOptions);
  return { calls, clock, done, drainer, reports, server, statuses, view, end: () => end() };
}

t.test("MySQL's own timeout for open transactions follows the agent's deadline of 2 s", async (t) => {
  const w = world();
  const drained = w.drainer.drain(NEVER);
  await w.clock.advance(2_500);
  const target = { host: a.hostOf(1), port: 3306 };
  const expected = { type: "set-primary-instance", target, runningTransactionsTimeoutSeconds: 3 };
  t.match(w.calls, [expected]);
  w.view.members = SWITCHED;
  await w.clock.advance(50);
  w.end();
  await drained;
});

t.test("the Service moves as soon as the group has switched, and the Lease is held until Shell exits", async (t) => {
  const w = world();
  const drained = w.drainer.drain(NEVER);
  await settle();
  await w.clock.advance(2_000);
  t.strictSame(w.done.splice(0), STARTED, "not before");
  w.view.refused = true;
  await w.clock.advance(500);
  w.view.refused = false;
  w.view.members = SWITCHED;
  await w.clock.advance(100);
  t.strictSame(w.done, ["redirect ended", "Service to main-1", "clients ended", "labels go on"]);
  w.end();
  t.equal(await drained, "switched over to main-1");
  t.strictSame(w.done.slice(4), ["Shell ended", "Lease given up", "closed"]);
});

t.test("a failed switchover ends the redirect and releases the Lease", async (t) => {
  const w = world({ outcome: { ok: false, failure: { message: "51004" } } });
  const drained = w.drainer.drain(NEVER);
  await settle();
  w.end();
  await settle();
  t.strictSame(
    w.done.slice(4),
    ["Shell ended", "redirect ended"],
    "held clients are released at once",
  );
  for (let n = 0; n < 110; n++) await w.clock.advance(50);
  t.match(await drained, /switchover failed: 51004/);
  t.strictSame(w.done.slice(6), ["labels go on", "Lease given up", "closed"]);
});

const DELETED = { deletionTimestamp: "2026-01-01T00:02:00Z", deletionGracePeriodSeconds: 120 };

t.test("the switchover of a terminating Pod waits for kube-proxy", async (t) => {
  const w = world({ own: DELETED });
  w.drainer.drain(NEVER);
  await settle();
  await w.clock.advance(2_400);
  t.strictSame(w.done, [], "two sync periods of one second, plus a margin");
  await w.clock.advance(100);
  t.strictSame(w.done, STARTED);
});

t.test("a drain skips the switchover if another primary is elected meanwhile", async (t) => {
  const w = world({ own: DELETED });
  const drained = w.drainer.drain(NEVER);
  await settle();
  w.view.members = SWITCHED;
  await w.clock.advance(2_500);
  t.equal(await drained, "not the primary");
});

t.test("a drain does not wait for kube-proxy if time is short or no client would benefit", async (t) => {
  const short = world({ own: { ...DELETED, deletionGracePeriodSeconds: 10 } });
  short.drainer.drain(NEVER);
  await settle();
  t.match(short.done, STARTED, "little time is left to stop");
  const alone = world({ own: DELETED, members: [a.row(0)] });
  t.equal(await alone.drainer.drain(NEVER), "no other ONLINE member");
  const secondary = world({ own: DELETED, members: SWITCHED });
  secondary.server.hasClients = false;
  t.equal(await secondary.drainer.drain(NEVER), "not the primary");
});

t.test("readers leave a deleted secondary once kube-proxy has dropped it, before fencing", async (t) => {
  const w = world({ own: DELETED, members: SWITCHED });
  const drained = w.drainer.drain(NEVER);
  await settle();
  await w.clock.advance(2_400);
  t.strictSame(w.done, []);
  await w.clock.advance(100);
  await drained;
  t.strictSame(w.done, ["idle clients closed", "closed"]);
});

t.test("a force-deleted Pod does no switchover, because a new Pod has its name", async (t) => {
  const w = world({ own: { uid: "another" } });
  t.match(await w.drainer.drain(NEVER), /^the Pod is gone/);
  t.strictSame(w.done, ["closed"], "clients are kept out before mysqld leaves the group");
});

t.test("clients stay fenced after a drain until mysqld stops or 60 s have passed", async (t) => {
  const w = world({ members: SWITCHED });
  t.notOk(w.drainer.closed);
  await w.drainer.drain(NEVER);
  t.strictSame(w.done, ["closed"], "on a secondary too");
  t.ok(w.drainer.closed);
  w.drainer.noteStopped();
  t.notOk(w.drainer.closed, "the next mysqld admits clients");
  await w.drainer.drain(NEVER);
  await w.clock.advance(59_999);
  t.ok(w.drainer.closed);
  await w.clock.advance(1);
  t.notOk(w.drainer.closed);
});

t.test("a switchover candidate makes itself the primary", async (t) => {
  const w = world({ members: SWITCHED });
  const done = w.drainer.switchOverTo({ to: a.addressOfOrdinal(0) }, NEVER);
  await settle();
  w.view.members = [a.row(0), a.row(1)];
  await w.clock.advance(100);
  t.strictSame(w.done, [...STARTED, "redirect ended", "Service to main-0", "labels go on"]);
  w.end();
  await done;
});

async function pass(w: ReturnType<typeof world>, ms: number): Promise<void> {
  await settle();
  for (let left = ms; left > 0; left -= 100) await w.clock.advance(100);
}

t.test("a drain kills a blocking statement, and switches over only after its rollback", async (t) => {
  const w = world();
  w.server.blocked = true;
  w.drainer.drain(NEVER);
  await pass(w, 20_000);
  t.ok(w.server.kills > 0);
  t.strictSame(w.done, [], "other clients write meanwhile");
  w.server.blocked = false;
  await pass(w, 200);
  t.strictSame(w.done, STARTED);
  t.ok(w.server.isWatched && w.drainer.isSwitching, "later blockers are ended too");
  w.view.members = SWITCHED;
  await pass(w, 100);
  t.notOk(w.server.isWatched, "until the group has switched");
});

t.test("a rollback that outlasts the drain leaves the primary to an election", async (t) => {
  const w = world();
  w.server.blocked = true;
  const drained = w.drainer.drain(NEVER);
  await pass(w, 25_200);
  t.match(await drained, /^switchover failed: a killed statement is still being rolled back/);
  t.strictSame(w.calls, []);
});

t.test("a drain waits for the new primary to catch up, but not for ever", async (t) => {
  const w = world();
  w.server.lags = true;
  w.drainer.drain(NEVER);
  await pass(w, 24_000);
  t.equal(w.calls.length, 0);
  await pass(w, 1_200);
  t.equal(w.calls.length, 1);
});

t.test("a drain retries when MySQL Shell hits a member's connection limit", async (t) => {
  const w = world({ outcome: { ok: false, failure: { kind: "unreachable", message: "1040" } } });
  const drained = w.drainer.drain(NEVER);
  for (let n = 0; n < 3; n++) {
    await settle();
    w.end();
    await pass(w, 5_500);
  }
  t.match(await drained, /switchover failed: 1040/);
  t.equal(w.calls.length, 3);
});

t.test("a requested switchover kills a blocking statement only if it is forced", async (t) => {
  const w = world();
  const to = a.addressOfOrdinal(1);
  w.server.blocked = true;
  await t.rejects(w.drainer.switchOverTo({ to }, NEVER), { name: "SwitchoverPostponed" });
  t.equal(w.server.kills, 0);
  w.drainer.switchOverTo({ to, force: true }, NEVER);
  await pass(w, 1_000);
  t.ok(w.server.kills > 0);
  t.strictSame(w.calls, [], "neither starts before the rollback has ended");
  w.server.blocked = false;
  await pass(w, 200);
  t.equal(w.calls.length, 1);
});

t.test("a refused drain request is reported unless the Pod then stops", async (t) => {
  const w = world({ members: SWITCHED });
  const reasons = () => w.drainer.refusals.findings.map(({ reason }) => reason);
  w.drainer.refusals.noteRefused();
  t.strictSame(reasons(), []);
  await w.drainer.drain(NEVER);
  await w.clock.advance(5_000);
  t.strictSame(reasons(), [], "it was the kubelet's");
  for (let n = 0; n < 5; n++) {
    w.drainer.refusals.noteRefused();
    await w.clock.advance(1_000);
  }
  t.strictSame(reasons(), ["DrainRefused"]);
  await w.clock.advance(600_000);
  t.strictSame(reasons(), []);
});

const ERRANT = { findings: [{ reason: "ErrantTransactions", message: "" }] };

t.test("a drain passes over an unfit member, and waits for a pending GTID check", async (t) => {
  const w = world();
  Object.assign(w.reports, { "main-1": ERRANT, "main-2": { gtidNumbering: "unchecked" } });
  void w.drainer.drain(NEVER);
  await w.clock.advance(5_000);
  t.strictSame(w.calls, []);
  w.reports["main-2"] = { gtidNumbering: "passed" };
  await w.clock.advance(500);
  t.match(w.calls, [{ target: { host: a.hostOf(2) } }]);
});

t.test("a drain promotes no member if none is fit", async (t) => {
  const w = world();
  Object.assign(w.reports, { "main-1": ERRANT, "main-2": { gtidNumbering: "unchecked" } });
  const drained = w.drainer.drain(NEVER);
  await w.clock.advance(26_000);
  t.match(await drained, /^no member is fit for a switchover: main-1 has errant transactions/);
  t.strictSame(w.calls, []);
});

t.test("a drain promotes a member that is low on space only if there is no other", async (t) => {
  const LOW = { findings: [{ reason: "VolumeSpaceLow", message: "" }] };
  const FULL = { ...LOW, waiting: { reason: "DiskFull", message: "", since: "" } };
  const UNCHECKED = { gtidNumbering: "unchecked" };
  const rows: [string, object, object, number, number?][] = [
    ["the other has space", LOW, {}, 1, 2],
    ["both are low", LOW, LOW, 1, 1],
    ["the other is unfit", ERRANT, LOW, 1, 2],
    ["the other's disk is full", FULL, LOW, 1, 2],
    ["the other may still pass its GTID check", LOW, UNCHECKED, 20],
    ["the other has not passed it in time", LOW, UNCHECKED, 26, 1],
    ["neither can take writes", FULL, { ...LOW, gtidNumbering: "failed" }, 26],
  ];
  for (const [name, first, second, seconds, target] of rows) {
    const w = world();
    Object.assign(w.reports, { "main-1": first, "main-2": second });
    void w.drainer.drain(NEVER);
    await w.clock.advance(seconds * 1_000);
    const hosts = w.calls.map((call) => "target" in call && call.target.host);
    t.strictSame(hosts, target === undefined ? [] : [a.hostOf(target)], name);
  }
});

t.test("a switchover checks its target again under the Lease", async (t) => {
  const w = world();
  w.reports["main-1"] = { gtidNumbering: "failed" };
  await t.rejects(w.drainer.switchOverTo({ to: a.addressOfOrdinal(1) }, NEVER), {
    name: "SwitchoverPostponed",
    message: /main-1 has errant transactions\. Approve the plan/,
  });
  t.strictSame(w.calls, []);
});

t.test("not even a forced switchover goes to an unready Pod", async (t) => {
  const w = world();
  w.statuses["main-1"] = { conditions: [{ type: "Ready", status: "False" }] };
  const request = { to: a.addressOfOrdinal(1), force: true };
  await t.rejects(w.drainer.switchOverTo(request, NEVER), /is not ready/);
  t.strictSame(w.calls, []);
});
