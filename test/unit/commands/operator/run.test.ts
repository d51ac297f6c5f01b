// The operator's health probes, its start and shutdown order, and its cleanup when a port is in use.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { systemClock, untilAborted } from "../../../../src/base/clock.ts";
import { createLogger } from "../../../../src/base/log.ts";
import { parseCommandLine } from "../../../../src/commands/config.ts";
import {
  answerHealthProbe,
  runOperator,
  runWithLeaderElection,
} from "../../../../src/commands/operator/run.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";

const fine = { hasLost: false, missing: [] };
const rows = [
  { name: "alive", path: "/healthz", state: fine, status: 200, body: /^ok$/m },
  {
    name: "alive while its caches sync",
    path: "/healthz",
    state: { ...fine, missing: ["Pod"] },
    status: 200,
    body: /^ok$/m,
  },
  {
    name: "unhealthy after it lost the Lease",
    path: "/healthz",
    state: { ...fine, hasLost: true },
    status: 503,
    body: /the Lease is lost/,
  },
  { name: "ready", path: "/readyz", state: fine, status: 200, body: /^ok$/m },
  {
    name: "unready, with the kinds that have not synced",
    path: "/readyz",
    state: { ...fine, missing: ["Pod", "Lease"] },
    status: 503,
    body: /yet: Pod, Lease$/m,
  },
  { name: "404 for other paths", path: "/", state: fine, status: 404, body: /not found/ },
];

for (const { name, path, state, status, body } of rows) {
  t.test(`answerHealthProbe() ${name}`, async (t) => {
    t.match(answerHealthProbe(path, state), { status, body, contentType: "text/plain" });
  });
}

const GRACE_MS = 20_000;

/** An operator's parts that note what happens to them, in order. */
function start({ elects = true } = {}) {
  const told: string[] = [];
  const gauge = { leads: 0 };
  const clock = new FakeClock();
  const [signal, lost] = [new AbortController(), new AbortController()];
  const [free, pass] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const write = (line: string): void => void told.push(line.replace(/^\S+ +/, ""));
  const log = createLogger({ level: "warn", format: "text", write, clock });
  const lock = {
    async acquire(stop: AbortSignal) {
      await Promise.race([free.promise, untilAborted(stop)]);
      if (stop.aborted) return undefined;
      const release = async () => void told.push("Lease given up");
      return { lost: lost.signal, isStillHeld: () => !lost.signal.aborted, release };
    },
  };
  const task = {
    async run(stop: AbortSignal) {
      await Promise.race([untilAborted(stop), pass.promise]);
      told.push("told to end");
      await pass.promise;
      told.push("last pass ended");
    },
  };
  const ended = runWithLeaderElection({
    ...{ lock: elects ? lock : undefined, tasks: [task], graceMs: GRACE_MS, clock, log },
    recorder: { flush: async () => void told.push("Events sent") },
    begin() {
      told.push("begins");
      gauge.leads = 1;
    },
    end: () => gauge.leads = 0,
  }, signal.signal);
  ended.catch(() => {}); // looked at later
  return { told, gauge, clock, ended, free, pass, lost, stop: () => signal.abort() };
}

const IN_ORDER = ["told to end", "last pass ended", "Events sent"];

// Guarantee: lease-release
t.test("runWithLeaderElection() shuts a leader down in order on a signal", async (t) => {
  const { told, gauge, ended, free, pass, stop } = start();
  await settle();
  t.same(told, [], "a standby does nothing");
  free.resolve();
  await settle();
  t.same([told.splice(0), gauge.leads], [["begins"], 1]);
  stop();
  await settle();
  t.same([told, gauge.leads], [["told to end"], 0], "the Lease is held while a reconcile finishes");
  pass.resolve();
  await ended;
  t.same(told, [...IN_ORDER, "Lease given up"]);
});

t.test("runWithLeaderElection() stops a standby without leading", async (t) => {
  const { told, ended, pass, stop } = start();
  await settle();
  stop();
  pass.resolve();
  await ended;
  t.same(told, IN_ORDER);
});

t.test("runWithLeaderElection() starts at once without leader election", async (t) => {
  const { told, ended, pass, stop } = start({ elects: false });
  await settle();
  t.same(told.splice(0), ["begins"]);
  stop();
  pass.resolve();
  await ended;
  t.same(told, IN_ORDER);
});

t.test("runWithLeaderElection() stops all tasks and fails when the Lease is lost", async (t) => {
  const { told, ended, free, pass, lost } = start();
  free.resolve();
  await settle();
  lost.abort(new Error("not renewed"));
  await settle();
  t.same(told, ["begins", "told to end"]);
  pass.resolve();
  await t.rejects(ended, { message: /^Lost the leader election Lease/, cause: /not renewed/ });
});

t.test("runWithLeaderElection() succeeds if the Lease is lost during a shutdown", async (t) => {
  const { told, ended, free, pass, lost, stop } = start();
  free.resolve();
  await settle();
  stop();
  await settle();
  lost.abort(new Error("not renewed"));
  pass.resolve();
  await ended;
  t.same(told, ["begins", ...IN_ORDER, "Lease given up"]);
});

t.test("runWithLeaderElection() abandons a hung reconcile after the grace period, and logs that", async (t) => {
  const { told, clock, ended, free, stop } = start();
  free.resolve();
  await settle();
  stop();
  await clock.advance(GRACE_MS - 1);
  t.same(told.splice(0), ["begins", "told to end"]);
  await clock.advance(1);
  await ended;
  t.match(told, [/shutdown grace period expired/, "Events sent", "Lease given up"]);
});

for (const leads of [false, true]) {
  t.test(`runWithLeaderElection() stops all tasks when one fails ${leads ? "while it leads" : "before"}`, async (t) => {
    const { told, ended, free, pass } = start();
    if (leads) free.resolve();
    await settle();
    pass.reject(new Error("a bug"));
    await t.rejects(ended, /a bug/);
    const end = ["Events sent"];
    t.same(told, leads ? ["begins", ...end, "Lease given up"] : end);
  });
}

t.test("runOperator() leaves nothing behind when a port is taken", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "operator-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const kubeconfig = join(folder, "kubeconfig");
  // No request goes there, because the ports are opened first.
  const cluster = { name: "a", cluster: { server: "https://127.0.0.1:1" } };
  const context = { name: "a", context: { cluster: "a", user: "a" } };
  const users = [{ name: "a", user: { token: "x" } }];
  const content = { "current-context": "a", clusters: [cluster], contexts: [context], users };
  writeFileSync(kubeconfig, JSON.stringify(content));
  const taken = createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => taken.once("listening", resolve));
  t.teardown(() => taken.close());
  const spare = createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => spare.once("listening", resolve));
  const { port } = spare.address() as AddressInfo;
  await new Promise((resolve) => spare.close(resolve));

  const command = parseCommandLine({
    args: [
      "operator",
      `--kubeconfig=${kubeconfig}`,
      "--mysql-agent-image=a/b:1",
      `--health-address=127.0.0.1:${port}`,
      `--metrics-address=127.0.0.1:${(taken.address() as AddressInfo).port}`,
    ],
    env: {},
    readFile: () => undefined,
  });
  if (command.type !== "operator") throw new Error(command.type);
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  const log = createLogger({ level: "info", format: "text", write, clock: systemClock });
  const deps = { log, clock: systemClock, env: {} };
  const running = runOperator(command.config, deps, new AbortController().signal);
  await t.rejects(running, /^cannot listen on 127\.0\.0\.1:\d+$/);
  t.match(lines.at(-1), /operator stopped/);
  const socket = createConnection({ host: "127.0.0.1", port });
  const [error] = await new Promise<unknown[]>((resolve) => {
    socket.once("error", (...all) => resolve(all));
    socket.once("connect", () => resolve([]));
  });
  t.match(error, { code: "ECONNREFUSED" }, "the port that it had is free again");
  socket.destroy();
});
