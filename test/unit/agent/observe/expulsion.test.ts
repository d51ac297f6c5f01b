import t from "tap";
import { provesExpulsion } from "../../../../src/agent/decide/facts.ts";
import { ExpulsionObserver } from "../../../../src/agent/observe/expulsion.ts";
import type { MemberFacts } from "../../../../src/mysql/queries.ts";
import { Secret } from "../../../../src/base/secret.ts";
import { type Session, type SessionOptions, SqlError } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

const CREATED = "17954600589357117";
const silent = (ordinal: number) => a.row(ordinal, { state: "UNREACHABLE" });
/** The primary, cut off from main-1. */
const CUT_OFF = a.member(0, { members: [a.row(0), silent(1), a.row(2)] });
/** The view of main-2 after it and main-1 have expelled main-0. */
const LATER = a.member(2, { viewId: `${CREATED}:6`, members: [a.row(1), a.row(2)] });

const WORDS: readonly { name: string; other: MemberFacts; own?: MemberFacts; expect: boolean }[] = [
  { name: "a later view without it", other: LATER, expect: true },
  { name: "the view that it has", other: a.member(2), expect: false },
  {
    name: "a later view with it",
    other: a.member(2, { viewId: `${CREATED}:6` }),
    expect: false,
  },
  {
    name: "an earlier view, from before it joined",
    other: { ...LATER, viewId: `${CREATED}:4` },
    expect: false,
  },
  {
    name: "a view of another start of the group",
    other: { ...LATER, viewId: "17954600589357999:6" },
    expect: false,
  },
  {
    name: "a later view that has no majority itself",
    other: { ...LATER, members: [silent(1), a.row(2)] },
    expect: false,
  },
  {
    name: "a later view of a member that is only recovering",
    other: { ...LATER, members: [a.row(1), a.row(2, { state: "RECOVERING" })] },
    expect: false,
  },
  { name: "a server in no group", other: a.outside(2), expect: false },
  {
    name: "a view that is earlier than that in which it came back",
    own: { ...CUT_OFF, viewId: `${CREATED}:7` },
    other: LATER,
    expect: false,
  },
];

for (const { name, other, own = CUT_OFF, expect } of WORDS) {
  t.test(`provesExpulsion() ${name}`, (t) => {
    t.equal(provesExpulsion(own, other), expect);
    t.end();
  });
}

/** Fake peers by host: the view or error that each returns. A missing host never answers. */
function observed(says: Record<string, MemberFacts | SqlError>) {
  const clock = new FakeClock();
  const seen = { asked: [] as string[], sessions: 0 };
  const rows = (member: MemberFacts): object[] =>
    member.members.map((row) => ({
      ...{ uuid: member.uuid, superReadOnly: 0, offlineMode: 0, viewId: member.viewId },
      ...{ memberId: row.uuid, host: row.host, port: row.port, state: row.state, role: row.role },
    }));
  const open = ({ server: { host } }: SessionOptions): Promise<Session> => {
    seen.sessions++;
    const query = (): Promise<object[]> => {
      seen.asked.push(host);
      const member = says[host];
      if (member instanceof SqlError) return Promise.reject(member);
      return member === undefined ? new Promise(() => {}) : Promise.resolve(rows(member));
    };
    const session = { broken: false, query, close: () => seen.sessions-- };
    return Promise.resolve(session as unknown as Session);
  };
  const login = () => Promise.resolve({ user: "agent", password: new Secret("") });
  const observer = new ExpulsionObserver({ open, login, clock });
  /** Polls every 100 ms for this long, as the fencing loop does while it suspects an expulsion. */
  const look = async (member: MemberFacts, ms: number, everyMs = 100): Promise<MemberFacts> => {
    for (let time = 0; time < ms; time += everyMs) {
      observer.check(member);
      await clock.advance(everyMs);
    }
    return observer.check(member);
  };
  return { clock, look, observer, says, seen };
}

t.test("after startup, a member polls one peer twice a second, round-robin", async (t) => {
  const { look, observer, seen } = observed({
    [a.hostOf(0)]: a.member(0),
    [a.hostOf(2)]: a.member(2),
  });
  await look(a.member(1), 3_000);
  t.ok(seen.asked.length > 40, "it may have been expelled before the agent started");
  seen.asked = [];
  await look(a.member(1), 10_000, 500);
  const times = [0, 2].map((ordinal) =>
    seen.asked.filter((host) => host === a.hostOf(ordinal)).length
  );
  t.ok(times.every((count) => count === 10 || count === 11), `${times} times in 10 s`);
  t.equal(seen.sessions, 2);
  t.notOk(observer.isSuspected);
});

t.test("a member whose own view is healthy still learns of its expulsion", async (t) => {
  const { look, says } = observed({ [a.hostOf(1)]: a.member(1), [a.hostOf(2)]: a.member(2) });
  await look(a.member(0), 5_000);
  says[a.hostOf(2)] = LATER;
  t.equal((await look(a.member(0), 1_100)).expelledIn, LATER.viewId, "from one of them");
  const both = observed({ [a.hostOf(1)]: a.member(1), [a.hostOf(2)]: a.member(2) });
  await both.look(a.member(0), 5_000);
  for (const ordinal of [1, 2]) {
    both.says[a.hostOf(ordinal)] = { ...LATER, uuid: a.member(ordinal).uuid };
  }
  t.equal(
    (await both.look(a.member(0), 600)).expelledIn,
    LATER.viewId,
    "from whichever peer is polled",
  );
});

t.test("the session to a peer that left the group is closed", async (t) => {
  const { look, seen } = observed({ [a.hostOf(0)]: a.member(0), [a.hostOf(2)]: a.member(2) });
  await look(a.member(1), 5_000);
  await look(a.member(1, { members: [a.row(1), a.row(2)] }), 600);
  t.equal(seen.sessions, 1);
});

t.test("a member that is cut off from one peer learns of its expulsion from another", async (t) => {
  const { look, says, seen } = observed({ [a.hostOf(2)]: a.member(2) });
  t.equal((await look(CUT_OFF, 1_000)).expelledIn, undefined);
  t.same(new Set(seen.asked), new Set([a.hostOf(1), a.hostOf(2)]), "all peers are polled");
  says[a.hostOf(2)] = LATER;
  t.equal((await look(CUT_OFF, 200)).expelledIn, LATER.viewId);
  delete says[a.hostOf(2)];
  t.equal(
    (await look(CUT_OFF, 5_000)).expelledIn,
    LATER.viewId,
    "a proven expulsion is remembered",
  );
  const back = a.member(0, { viewId: `${CREATED}:7` });
  t.equal((await look(back, 100)).expelledIn, undefined, "until it is a member again");
});

t.test("a member with an unreachable peer polls ten times a second", async (t) => {
  const { look, observer, seen } = observed({ [a.hostOf(2)]: a.member(2) });
  await look(a.member(0), 5_000);
  seen.asked = [];
  await look(CUT_OFF, 1_000);
  t.ok(observer.isSuspected);
  t.ok(seen.asked.length >= 9, `${seen.asked.length} times in a second`);
});

t.test("one peer's timeout triggers polling of all peers before mysqld suspects any", async (t) => {
  const { look, observer, says } = observed({
    [a.hostOf(1)]: a.member(1),
    [a.hostOf(2)]: a.member(2),
  });
  await look(a.member(0), 5_000);
  says[a.hostOf(1)] = new SqlError("Access denied", { errno: 1045 });
  await look(a.member(0), 3_000, 1_000);
  t.notOk(observer.isSuspected, "a refusal is an answer");
  says[a.hostOf(1)] = new SqlError("no answer within 2000 ms", {});
  await look(a.member(0), 3_000, 1_000);
  t.ok(observer.isSuspected);
  says[a.hostOf(2)] = LATER;
  t.equal((await look(a.member(0), 200)).expelledIn, LATER.viewId);
});

t.test("a peer that mysqld cannot reach can still report the expulsion", async (t) => {
  const { look } = observed({ [a.hostOf(1)]: { ...LATER, uuid: a.uuidOf(1) } });
  t.equal((await look(CUT_OFF, 200)).expelledIn, LATER.viewId);
});

t.test("a member that was frozen polls rapidly when it resumes", async (t) => {
  const { clock, look, observer, seen } = observed({
    [a.hostOf(0)]: a.member(0),
    [a.hostOf(2)]: a.member(2),
  });
  await look(a.member(1), 4_000);
  t.notOk(observer.isSuspected);
  await clock.advance(3_100);
  seen.asked = [];
  await look(a.member(1), 1_000);
  t.ok(seen.asked.length > 10, "ten times a second");
});

t.test("keeps polling while no peer answers", async (t) => {
  const { look, observer, says } = observed({ [a.hostOf(2)]: a.outside(7) });
  await look(a.member(1), 20_000);
  t.ok(observer.isSuspected);
  says[a.hostOf(2)] = a.member(2);
  await look(a.member(1), 200);
  t.notOk(observer.isSuspected);
});

t.test("a server outside the group polls no peer", async (t) => {
  const { look, seen } = observed({});
  await look(a.outside(1), 1_000);
  t.same(seen.asked, []);
});

t.test("waiting for a peer to confirm membership ends after 2.5 s", async (t) => {
  const { look, observer, says } = observed({ [a.hostOf(0)]: a.outside(7) });
  observer.check(a.member(1));
  await settle();
  t.ok(observer.awaitsConfirmation, "no peer has answered");
  await look(a.member(1), 2_000);
  t.ok(observer.awaitsConfirmation, "another server at a member's address confirms nothing");
  says[a.hostOf(2)] = a.member(2);
  // The first query to main-2 hangs, and no second one is sent.
  await look(a.member(1), 600);
  t.notOk(observer.awaitsConfirmation);
  t.ok(observer.isSuspected, "it keeps polling");
});

t.test("a peer whose view contains the member confirms its membership", async (t) => {
  const before = a.member(2, { viewId: `${CREATED}:4`, members: [a.row(0), a.row(2)] });
  const { look, observer, says } = observed({ [a.hostOf(2)]: before });
  await look(a.member(1), 200);
  t.ok(observer.awaitsConfirmation, "a view from before it joined confirms nothing");
  says[a.hostOf(2)] = a.member(2);
  await look(a.member(1), 200);
  t.notOk(observer.awaitsConfirmation);
});

t.test("a session that opens after close() is closed", async (t) => {
  const { observer, seen } = observed({ [a.hostOf(1)]: a.member(1), [a.hostOf(2)]: a.member(2) });
  observer.check(CUT_OFF);
  observer.close();
  await settle();
  t.equal(seen.sessions, 0);
});
