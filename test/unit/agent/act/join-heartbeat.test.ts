import t from "tap";
import type { PeerConnectionOptions } from "../../../../src/agent/observe/peers.ts";
import {
  AutoRejoinNoOpWriter,
  withNoOpWritesDuringJoin,
} from "../../../../src/agent/act/join-heartbeat.ts";
import { Secret } from "../../../../src/base/secret.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

const PRIMARY = { host: a.hostOf(0), port: 3306 };

/** A fake server that counts heartbeats and open sessions. */
function world() {
  const clock = new FakeClock();
  const server = {
    primary: true,
    readOnly: false,
    refuses: false,
    blocks: false,
    tagged: 1,
    written: 0,
    sessions: 0,
  };
  const query = (sql: string): Promise<object[]> => {
    if (server.refuses) return Promise.reject(new Error("gone"));
    if (/^FLUSH/.test(sql)) server.written++;
    if (/^FLUSH/.test(sql) && server.blocks) return Promise.reject(new Error("no answer in time"));
    const tags = server.tagged === 0 ? "" : `:mysqlsh:1-${server.tagged}`;
    return Promise.resolve([{
      uuid: "u",
      memberId: "u",
      state: "ONLINE",
      role: server.primary ? "PRIMARY" : "SECONDARY",
      superReadOnly: Number(server.readOnly),
      executed: `${a.GROUP}:1-${10 + server.written}${tags}`,
    }]);
  };
  const open = () => {
    server.sessions++;
    return Promise.resolve({ query, close: () => server.sessions-- } as unknown as Session);
  };
  const login = () => Promise.resolve({ user: "agent", password: new Secret("x") });
  const options = { clock, open, login } satisfies PeerConnectionOptions;
  const startJoin = async () => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const joined = withNoOpWritesDuringJoin(options, PRIMARY, () => promise);
    await settle();
    return () => {
      resolve("ONLINE");
      return joined;
    };
  };
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 20) await clock.advance(20);
  };
  return { options, pass, server, startJoin };
}

t.test("a heartbeat follows each tagged transaction within 20 ms", async (t) => {
  const { pass, server, startJoin } = world();
  const endJoin = await startJoin();
  t.equal(server.written, 1, "one for the tagged transactions before the join");
  await pass(1_000);
  t.equal(server.written, 1, "none without a new tagged transaction");
  server.tagged++;
  await pass(20);
  t.equal(server.written, 2);
  t.equal(await endJoin(), "ONLINE");
  t.equal(server.sessions, 0);
  server.tagged++;
  await pass(1_000);
  t.equal(server.written, 2, "none after the join");
});

t.test("the join starts after the first heartbeat, or after the attempt has failed", async (t) => {
  const { options, server } = world();
  const join = () => Promise.resolve(server.written);
  t.equal(await withNoOpWritesDuringJoin(options, PRIMARY, join), 1);
  server.refuses = true;
  t.equal(await withNoOpWritesDuringJoin(options, PRIMARY, join), 1, "no second heartbeat");
});

t.test("a server without tagged transactions gets no heartbeat", async (t) => {
  const { pass, server, startJoin } = world();
  server.tagged = 0;
  const endJoin = await startJoin();
  await pass(1_000);
  t.equal(server.written, 0);
  await endJoin();
});

for (const obstacle of [{ primary: false }, { readOnly: true }, { refuses: true }]) {
  t.test(`the heartbeat waits while the server has ${JSON.stringify(obstacle)}`, async (t) => {
    const { pass, server, startJoin } = world();
    Object.assign(server, obstacle);
    const endJoin = await startJoin();
    await pass(5_000);
    t.equal(server.written, 0);
    Object.assign(server, { primary: true, readOnly: false, refuses: false });
    await pass(100);
    t.match(server, { written: 1, sessions: 1 });
    await endJoin();
  });
}

t.test("a write that times out is repeated", async (t) => {
  const { pass, server, startJoin } = world();
  const endJoin = await startJoin();
  for (let round = 0; round < 10; round++) {
    Object.assign(server, { blocks: true, tagged: server.tagged + 1 });
    await pass(20);
    server.blocks = false;
    await pass(200);
  }
  t.equal(server.written, 21);
  await endJoin();
});

t.test("heartbeats end after five consecutive failed writes", async (t) => {
  const { pass, server, startJoin } = world();
  server.blocks = true;
  const endJoin = await startJoin();
  await pass(5_000);
  t.match(server, { written: 5, sessions: 0 }, "without quorum, each would hang on the server");
  t.equal(await endJoin(), "ONLINE");
});

t.test("a failed join is rethrown and ends the heartbeats", async (t) => {
  const { options, server } = world();
  const failing = () => Promise.reject(new Error("3092"));
  await t.rejects(withNoOpWritesDuringJoin(options, PRIMARY, failing), /3092/);
  t.equal(server.sessions, 0);
});

t.test("during an auto-rejoin, one session watches the current primary", async (t) => {
  const { options, pass, server } = world();
  const heartbeat = new AutoRejoinNoOpWriter(options);
  for (let tick = 0; tick < 3; tick++) {
    heartbeat.setPrimary(a.addressOfOrdinal(0));
    await pass(100);
    t.match(server, { written: 1, sessions: 1 });
  }
  heartbeat.setPrimary(a.addressOfOrdinal(1));
  await pass(100);
  t.match(server, { written: 2, sessions: 1 }, "another primary");
  heartbeat.setPrimary(undefined);
  await settle();
  t.equal(server.sessions, 0);
});
