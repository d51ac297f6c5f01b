import t from "tap";
import { OFFLINE_MODE_DELAY_MS } from "../../../../src/agent/decide/guards.ts";
import {
  type FencingContext,
  FencingLoop,
  type FencingLoopOptions,
} from "../../../../src/agent/act/guard.ts";
import { AgentLoop, type AgentLoopOptions } from "../../../../src/agent/loop.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { MemberFacts } from "../../../../src/mysql/queries.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

/** A fake local server that reports its state, applies SET statements and records them. */
function ownServer(member: MemberFacts) {
  const server = {
    member,
    told: [] as string[],
    refuses: false,
    behind: false,
    sessions: 0,
    asked: 0,
    looks: 0,
    hangs: false,
  };
  const rows = (): object[] =>
    server.member.members.map((row) => ({
      ...server.member,
      superReadOnly: Number(server.member.superReadOnly),
      offlineMode: Number(server.member.offlineMode),
      refusing: Number(server.member.refusing),
      ...{ memberId: row.uuid, host: row.host, port: row.port, state: row.state, role: row.role },
    }));
  const query = (sql: string): Promise<object[]> => {
    if (/PROCESSLIST_ID/.test(sql)) server.told.push("clients");
    if (/metadata\.clusters/.test(sql)) {
      server.asked++;
      if (server.behind) return Promise.reject(new Error("4094"));
    }
    if (/@@server_uuid/.test(sql)) server.looks++;
    const refusal = /init_connect = (CONCAT)?/.exec(sql);
    const [, name, value] = /GLOBAL (offline_mode|super_read_only|read_only) = (\w+)/.exec(sql) ??
      [];
    if (name !== undefined) server.told.push(`${name} ${value}`);
    else if (refusal !== null) server.told.push("refuse");
    else return Promise.resolve(/@@server_uuid/.test(sql) ? rows() : []);
    if (server.hangs) return new Promise(() => {});
    if (server.refuses) return Promise.reject(new Error("refused"));
    if (refusal !== null) {
      server.member = { ...server.member, refusing: refusal[1] !== undefined };
    }
    if (name === undefined) return Promise.resolve([]);
    const field = name === "offline_mode" ? "offlineMode" : "superReadOnly";
    server.member = { ...server.member, [field]: value === "ON" };
    return Promise.resolve([]);
  };
  const open = (): Promise<Session> => {
    server.sessions++;
    const session = { broken: false, query, close: () => server.sessions-- };
    return Promise.resolve(session as unknown as Session);
  };
  return { server, open };
}

/** An expulsion observer that suspects nothing. */
const calm = {
  isSuspected: false,
  awaitsConfirmation: false,
  check: (member: MemberFacts) => member,
};
const closed = { offlineMode: true };
const opened = { ...a.outside(1), superReadOnly: false };

t.test("fencing keeps working while a peer hangs", async (t) => {
  const clock = new FakeClock();
  const { open, server } = ownServer({ ...a.outside(1), ...closed });
  const stop = new AbortController();
  let asked = 0;
  const local = { open, session: undefined, observe: () => Promise.resolve(a.up(server.member)) };
  const hangs = () => new Promise(() => asked++);
  const loop = new AgentLoop({
    tasks: { pollEarly: () => {} },
    ...{ local, expulsion: calm, clock, log: silentLogger },
    ...{ identity: a.identity(1), roles: { want: () => {} } },
    observer: { allFacts: hangs },
    disk: { poll: () => undefined },
    cluster: { read: () => Promise.resolve(), facts: { bootstrap: { at: "then" } } },
    actor: { ranSince: () => false, history: {} },
    drainer: { closed: false, noteStopped: () => {} },
  } as unknown as AgentLoopOptions);
  const ended = loop.run(stop.signal);
  await settle();
  t.equal(asked, 1, "the loop queries the peers, and waits");
  server.member = opened;
  await clock.advance(6_200);
  const switches = ["offline_mode ON", "super_read_only ON"];
  t.same(server.told.splice(0), switches, "clients are fenced, then writes");
  server.member = a.member(1, closed);
  await clock.advance(400);
  t.same(server.told.splice(0), ["offline_mode OFF"], "clients are admitted");
  await clock.advance(10_000);
  t.same(server.told, [], "and that is all");
  t.equal(asked, 1, "the peers still hang");
  stop.abort();
  void ended; // the tick that hangs never ends
  await settle();
  t.equal(server.sessions, 0);
});

function guarded(
  member: MemberFacts,
  known: Partial<FencingContext> = {},
  expulsion: FencingLoopOptions["expulsion"] = calm,
) {
  const clock = new FakeClock();
  const { open, server } = ownServer(member);
  const idle = { acting: false, leaving: false, recorded: true, paused: false, disk: undefined };
  const all = { ...idle, ...known };
  const stop = new AbortController();
  const guard = new FencingLoop({
    ...{ open, context: () => all, expulsion, clock, log: silentLogger },
  });
  t.teardown(() => stop.abort());
  void guard.run(stop.signal);
  return { clock, guard, server };
}

t.test("the fencing loop of a healthy member checks for an expulsion twice a second", async (t) => {
  let checks = 0;
  const check = (member: MemberFacts): MemberFacts => {
    checks++;
    return member;
  };
  const { clock } = guarded(a.member(1), {}, { ...calm, check });
  await clock.advance(1_000);
  checks = 0;
  await clock.advance(10_000);
  t.equal(checks, 20);
});

t.test("an observation that coincides with the fencing loop's poll shares its query", async (t) => {
  const { clock, guard, server } = guarded(a.member(1));
  await clock.advance(10_000);
  const before = server.looks;
  await clock.advance(500);
  t.match(await guard.share(), { at: clock.monotonic(), member: { uuid: a.member(1).uuid } });
  t.equal(server.looks - before, 1);
  await clock.advance(100);
  await guard.share();
  t.equal(server.looks - before, 2, "a later one sends its own query");
  server.member = a.member(1, closed);
  server.hangs = true;
  await clock.advance(2_000);
  t.equal(guard.share(), undefined, "it does not wait for a hanging SET");
});

t.test("offline_mode is restored only after a delay, each time MySQL Shell turns it off", async (t) => {
  const { clock, server } = guarded({ ...a.outside(1), ...closed });
  await settle();
  for (let time = 0; time < 3; time++) {
    await clock.advance(5_000);
    server.member = { ...server.member, offlineMode: false };
    await clock.advance(OFFLINE_MODE_DELAY_MS - 200);
    t.same(server.told, [], "no client connected, and administrators are left alone");
    await clock.advance(400);
    t.equal(server.told.splice(0).at(-1), "offline_mode ON");
  }
});

t.test("a server that MySQL Shell makes writable loses its clients but is not made read-only at once", async (t) => {
  const { clock, server } = guarded({ ...a.outside(1), ...closed });
  await settle();
  server.member = { ...opened, refusing: false };
  await clock.advance(2_000);
  t.same(server.told, ["refuse", "clients"], "new clients are disconnected once");
});

t.test("a member that is being removed from the group stays fenced", async (t) => {
  const { clock, server } = guarded(a.member(0, closed), { acting: true, leaving: true });
  await settle();
  await clock.advance(5_000);
  t.same(server.told, []);
  t.equal(server.asked, 0, "nor does it wait for the group: mysqld would not end meanwhile");
});

t.test("an expelled primary fences its clients without setting super_read_only", async (t) => {
  const member = a.member(0, { members: [a.row(0), a.row(1, { state: "UNREACHABLE" }), a.row(2)] });
  const said: { expelledIn?: string } = {};
  const expulsion = {
    isSuspected: true,
    awaitsConfirmation: false,
    check: (read: MemberFacts): MemberFacts => ({ ...read, ...said }),
  };
  const { clock, server } = guarded(member, {}, expulsion);
  await clock.advance(5_000);
  t.same(server.told, [], "losing one peer is no reason");
  said.expelledIn = "17954600589357117:6";
  await clock.advance(100);
  t.same(server.told.splice(0), ["offline_mode ON", "clients"], "at the next poll");
  await clock.advance(5_000);
  t.same(server.told, []);
});

t.test("a member admits clients once its peers confirm its membership", async (t) => {
  const expulsion = { ...calm, isSuspected: true, awaitsConfirmation: true };
  const { clock, server } = guarded(a.member(1, closed), {}, expulsion);
  await clock.advance(2_000);
  t.same(server.told, []);
  expulsion.awaitsConfirmation = false;
  await clock.advance(200);
  t.same(server.told, ["offline_mode OFF"]);
});

t.test("clients are refused until a joining member has caught up, even without offline_mode", async (t) => {
  const { clock, server } = guarded({ ...a.outside(1), ...closed, refusing: false });
  await settle();
  t.same(server.told.splice(0), ["refuse"], "before");
  server.behind = true;
  server.member = a.member(1, { refusing: true });
  await clock.advance(60_000);
  t.same(server.told, [], "ONLINE, and what was acknowledged before is not applied yet");
  server.behind = false;
  await clock.advance(400);
  t.same(server.told, ["offline_mode OFF"]);
  t.notOk(server.member.refusing);
  t.equal(server.sessions, 1, "the session of the catch-up query is closed");
});

t.test("a failed fencing statement is retried until it succeeds", async (t) => {
  const { clock, server } = guarded(a.member(1, closed));
  server.refuses = true;
  await settle();
  await clock.advance(1_000);
  t.ok(server.told.length > 3);
  server.refuses = false;
  await clock.advance(1_000);
  t.notOk(server.member.offlineMode);
});

t.test("an offline server that MySQL Shell makes writable becomes read-only after 5 s", async (t) => {
  const { clock, server } = guarded({ ...a.outside(1), ...closed });
  await settle();
  server.member = { ...opened, ...closed };
  await clock.advance(4_000);
  t.same(server.told, []);
  await clock.advance(2_000);
  t.same(server.told, ["super_read_only ON"]);
});

t.test("a server that MySQL Shell makes writable again right after fencing gets another delay", async (t) => {
  const { clock, server } = guarded({ ...a.outside(1), ...closed });
  await settle();
  server.member = { ...opened, ...closed };
  await clock.advance(4_900);
  t.same(server.told, []);
  await clock.advance(200);
  t.same(server.told.splice(0), ["super_read_only ON"]);
  server.member = { ...opened, ...closed };
  await clock.advance(2_400);
  t.same(server.told, [], "although no poll has found it read-only");
  await clock.advance(600);
  t.same(server.told, ["super_read_only ON"]);
});

t.test("super_read_only is attempted only once on a stalled disk", async (t) => {
  const disk = { type: "stalled", since: 1, detail: "" } as const;
  const { clock, server } = guarded({ ...opened, ...closed }, { disk });
  server.refuses = true;
  await settle();
  await clock.advance(10_000);
  t.same(server.told, ["super_read_only ON"]);
});

t.test("a new primary lifts the agent's own super_read_only, but not an administrator's", async (t) => {
  const { clock, server } = guarded({ ...a.outside(0), ...closed });
  await settle();
  server.member = { ...a.outside(0), ...closed, superReadOnly: false };
  await clock.advance(6_000);
  t.same(server.told.splice(0), ["super_read_only ON"]);
  server.member = a.member(0, { superReadOnly: true });
  await clock.advance(4_000);
  t.same(server.told, [], "an election would end it within this time");
  await clock.advance(3_000);
  t.same(server.told.splice(0), ["read_only OFF"]);
  server.member = a.member(0);
  await clock.advance(2_000);
  server.member = a.member(0, { superReadOnly: true });
  await clock.advance(60_000);
  t.same(server.told, [], "an administrator's setting stays");
});
