import t from "tap";
import {
  LocalServerObserver,
  type MemberStateObservation,
} from "../../../../src/agent/observe/local.ts";
import { Secret } from "../../../../src/base/secret.ts";
import { type Session, SqlError } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

/** Observes once while the fencing loop polls. `asked` counts the observer's own member queries. */
async function lookBeside(share: (clock: FakeClock) => Promise<MemberStateObservation>) {
  const clock = new FakeClock();
  let asked = 0;
  const query = (sql: string): Promise<object[]> => {
    if (!/memberId/.test(sql)) return Promise.resolve([{}]);
    asked++;
    const { members, uuid } = a.member(1);
    return Promise.resolve(members.map((row) => ({ ...row, uuid, memberId: row.uuid })));
  };
  const session = { broken: false, query, close: () => {} } as unknown as Session;
  const observer = new LocalServerObserver({
    ...{ clock, server: { host: "127.0.0.1", port: 3306 } },
    open: () => Promise.resolve(session),
    login: () => Promise.resolve({ user: "agent", password: new Secret("") }),
    ping: () => Promise.resolve("alive"),
    isRunning: () => Promise.resolve(true),
    checkExpulsion: (member) => member,
  });
  const looking = observer.observe(new AbortController().signal, () => share(clock));
  await clock.advance(10_000);
  await settle();
  const { at, server } = await looking;
  return { at, server, asked };
}

t.test("an observation reuses the result of a concurrent poll", async (t) => {
  const share = (clock: FakeClock) =>
    Promise.resolve({ at: clock.monotonic() - 5, member: a.member(1) });
  t.match(await lookBeside(share), { at: -5, server: "up", asked: 0 });
});

t.test("an observation uses its own session if the shared one was closed", async (t) => {
  const share = () => Promise.reject(new SqlError("the connection is closed", {}));
  t.match(await lookBeside(share), { at: 0, server: "up", asked: 1 });
});

t.test("a server that hangs is not waited for twice", async (t) => {
  const share = async (clock: FakeClock): Promise<MemberStateObservation> => {
    await clock.sleep(3_000, new AbortController().signal);
    throw new SqlError("no answer within 3000 ms", {});
  };
  t.match(await lookBeside(share), { at: 0, server: "unusable", asked: 0 });
});

t.test("a login that takes 3 s is reported as slow, and gets more time", async (t) => {
  const clock = new FakeClock();
  const row = { uuid: "u", memberId: null };
  const session = { broken: false, query: () => Promise.resolve([row]) } as unknown as Session;
  const observer = new LocalServerObserver({
    clock,
    server: { host: "127.0.0.1", port: 3306 },
    open: ({ connectTimeoutMs }) =>
      connectTimeoutMs > 3_000
        ? Promise.resolve(session)
        : Promise.reject(new SqlError("no connection in time", { timedOut: true })),
    login: () => Promise.resolve({ user: "agent", password: new Secret("") }),
    ping: () => Promise.resolve("alive"),
    isRunning: () => Promise.resolve(true),
    checkExpulsion: (member) => member,
  });
  const { signal } = new AbortController();
  t.match(await observer.observe(signal), { server: "unusable", isSlow: true });
  t.match(await observer.observe(signal), { server: "up" });
});
