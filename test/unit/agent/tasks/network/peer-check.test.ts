// The bare TCP connections go to real sockets on the loopback address.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import t from "tap";
import { findConnectionFault } from "../../../../../src/agent/observe/reachability.ts";
import { PeerConnectionChecker } from "../../../../../src/agent/tasks/network/peer-check.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import { SqlError } from "../../../../../src/mysql/session.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import { aPod } from "../../../controllers/cluster/builders.ts";
import * as a from "../../builders.ts";
import { pollTask, settleTask } from "../../poll-task.ts";

const login = () => Promise.resolve({} as never);
const session = (holder: number | null) =>
  Promise.resolve({ query: () => Promise.resolve([{ holder }]), close: () => {} } as never);
const failing = (options: object) => () => Promise.reject(new SqlError("failed", options));

t.test("a fault has the step at which the connection fails", async (t) => {
  const [listening, closed] = [0, 1].map(() => createServer((socket) => socket.destroy()));
  const [open, refused] = await Promise.all([listening!, closed!].map(async (server) => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }));
  await once(closed!.close(), "close");
  t.teardown(() => void listening!.close());
  const rows: [string | undefined, () => Promise<never>, number | undefined, string?][] = [
    ["name", failing({}), open, "255.255.255.255"],
    ["connection", failing({ refused: true }), refused],
    ["handshake", failing({ timedOut: true }), open],
    ["certificate", failing({ alive: true }), open],
    ["login", failing({ errno: 1045 }), open],
    ["api", () => session(7), open],
    [undefined, failing({ errno: 1040 }), open],
    [undefined, () => session(null), open],
  ];
  for (const [step, open, port = 0, address = "127.0.0.1"] of rows) {
    const hosts = { lookUp: () => address } as never;
    const options = { clock: new FakeClock(), hosts, login, open };
    t.equal((await findConnectionFault({ host: "main-1", port }, options))?.step, step);
  }
});

function setUp() {
  const clock = new FakeClock();
  const world = {
    isBroken: true,
    pod: aPod(2, { report: { state: "Offline" } }),
    logins: [] as string[],
    logged: 0,
    unknownPods: [] as string[],
  };
  const task = new PeerConnectionChecker({
    clock,
    login,
    identity: a.identity(0),
    log: { ...silentLogger, warn: () => void world.logged++ },
    client: { of: () => ({ get: () => Promise.resolve(world.pod) }) } as never,
    open: ({ server: { host } }) => {
      world.logins.push(host);
      return world.isBroken && host === a.hostOf(2) ? failing({ errno: 1045 })() : session(null);
    },
  });
  const run = async (seconds: number, members = [a.row(0), a.row(1)]) => {
    for (let second = 0; second < seconds; second++) {
      const cluster = { ...a.cluster({ unknownPods: world.unknownPods }), spec: { members: 3 } };
      pollTask(task, { local: a.up(a.member(0, { members })), cluster }, clock);
      await settleTask(task);
      await clock.advance(1_000);
    }
    return task.report.unreachable?.map(({ pod, step }) => `${pod} ${step}`);
  };
  return { run, world };
}

t.test("a fault is reported once it has lasted 30 s at one running server", async (t) => {
  const { run, world } = setUp();
  t.strictSame(await run(25), []);
  world.pod = aPod(2, { report: { state: "Offline", mysqldRestarts: 1 } });
  t.strictSame(await run(25), [], "mysqld has restarted");
  t.strictSame(await run(60), ["main-2 login"]);
  t.equal(world.logged, 1);
  world.isBroken = false;
  t.strictSame(await run(4), []);
});

t.test("a member that is down, starting or stopping is no fault", async (t) => {
  const pods = [
    aPod(2),
    aPod(2, { report: { state: "Down" } }),
    aPod(2, { report: { state: "Starting" } }),
    aPod(2, { report: {}, leaving: true }),
  ];
  for (const pod of pods) {
    const { run, world } = setUp();
    world.pod = pod;
    t.strictSame(await run(60), []);
  }
});

t.test("ONLINE members take turns, which also finds a fault", async (t) => {
  const { run, world } = setUp();
  world.isBroken = false;
  await run(120, [...a.THREE]);
  t.ok(world.logins.length <= 9, `${world.logins.length} logins in two minutes`);
  world.isBroken = true;
  t.strictSame(await run(65, [...a.THREE]), ["main-2 login"]);
});

t.test("the agent is named if its server answers while its state is Unknown", async (t) => {
  const { run, world } = setUp();
  world.isBroken = false;
  world.unknownPods = ["main-2"];
  t.strictSame(await run(40, [...a.THREE]), ["main-2 agent"]);
  world.pod = aPod(2, { report: {}, containers: { ready: true } });
  t.strictSame(await run(40, [...a.THREE]), [], "its node is silent");
});
