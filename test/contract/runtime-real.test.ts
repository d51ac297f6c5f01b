// Leases and the controller loop on the real API server.

import t from "tap";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import { systemClock as clock, untilAborted } from "../../src/base/clock.ts";
import { TerminalError } from "../../src/base/errors.ts";
import { createLogger, silentLogger as log } from "../../src/base/log.ts";
import { MetricRegistry } from "../../src/base/metrics.ts";
import { type ConfigMap, configMaps, secrets } from "../../src/api/kinds.ts";
import { leases } from "../../src/kube/resource.ts";
import { keyOf } from "../../src/kube/store.ts";
import { Controller, type ReconcileResult } from "../../src/runtime/controller.ts";
import { LeaseLock, type LeaseOptions } from "../../src/runtime/lease.ts";
import { Stores } from "../../src/runtime/stores.ts";

const server = await startApiServer(t, { controllers: false });
const client = server.client();
const limit = () => AbortSignal.timeout(60_000);
const namespace = "default";
const TIMES = { leaseDurationMs: 3000, renewDeadlineMs: 2000, retryPeriodMs: 200 };

const optionsOf = (name: string, identity: string): LeaseOptions => ({
  client: server.client(),
  namespace,
  name,
  identity,
  clock,
  log,
  ...TIMES,
});

/** A candidate that notes what happens to it. */
function candidate(name: string, identity: string) {
  const stop = new AbortController();
  const led = Promise.withResolvers<AbortSignal>();
  const lost = Promise.withResolvers<number>();
  const lock = new LeaseLock({ ...optionsOf(name, identity), mayCreate: true });
  const ended = (async () => {
    const held = await lock.acquire(stop.signal);
    if (held === undefined) return;
    led.resolve(held.lost);
    await Promise.race([untilAborted(held.lost), untilAborted(stop.signal)]);
    lost.resolve(clock.monotonic());
    await held.release();
  })();
  t.teardown(async () => {
    stop.abort();
    await ended;
  });
  return { lock, led: led.promise, lost: lost.promise, ended, stop: () => stop.abort() };
}

t.test("a standby becomes the leader as soon as the Lease is released", async (t) => {
  const first = candidate("election", "first");
  await first.led;
  const second = candidate("election", "second");
  t.ok(first.lock.held);
  t.match((await client.of(leases).get({ namespace, name: "election" }, limit()))?.spec, {
    holderIdentity: "first",
    leaseDurationSeconds: 3,
    leaseTransitions: 0,
  });
  const releasedAt = clock.monotonic();
  first.stop();
  await first.ended;
  t.notOk(first.lock.held);
  await second.led;
  t.ok(
    clock.monotonic() - releasedAt < TIMES.leaseDurationMs,
    "the standby did not wait for the Lease to expire",
  );
  t.match((await client.of(leases).get({ namespace, name: "election" }, limit()))?.spec, {
    holderIdentity: "second",
    leaseTransitions: 1,
  });
});

const OUTAGES = [
  { name: "is killed", begin: () => server.killApiServer(), end: () => server.startApiServer() },
  { name: "is frozen", begin: () => server.freeze(), end: () => server.thaw() },
];

for (const { name, begin, end } of OUTAGES) {
  t.test(`a leader whose API server ${name} stops before its Lease expires`, async (t) => {
    const first = candidate(`cut-off-${name.replaceAll(" ", "-")}`, "first");
    const signal = await first.led;
    const before = clock.monotonic();
    await begin();
    const lostAt = await first.lost;
    t.ok(signal.aborted);
    t.ok(lostAt - before < TIMES.leaseDurationMs, "earlier than the Lease expires for others");
    await end();
  });
}

t.test("a dead leader is replaced after its Lease expires", async (t) => {
  const spec = {
    holderIdentity: "dead",
    leaseDurationSeconds: 1,
    renewTime: "2099-01-01T00:00:00.000000Z",
    leaseTransitions: 7,
  };
  await client.of(leases).create({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { namespace, name: "expiring" },
    spec,
  }, limit());
  const second = candidate("expiring", "second");
  await second.led;
  t.match((await client.of(leases).get({ namespace, name: "expiring" }, limit()))?.spec, {
    holderIdentity: "second",
    leaseTransitions: 8,
  });
});

t.test("an action's Lease must exist, and has one holder at a time", async (t) => {
  const name = "action";
  const [one, two] = [
    new LeaseLock(optionsOf(name, "main-0")),
    new LeaseLock(optionsOf(name, "main-1")),
  ];
  await t.rejects(one.tryAcquire("join", limit()), /Lease default\/action does not exist/);
  await client.of(leases).create({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { namespace, name },
  }, limit());
  const held = await one.tryAcquire("join", limit());
  t.ok(held?.isStillHeld());
  t.equal(await one.tryAcquire("again", limit()), undefined, "not twice by the same holder");
  t.equal(await two.tryAcquire("rejoin", limit()), undefined);
  t.equal(two.holder, "main-0");
  const lease = await client.of(leases).get({ namespace, name }, limit());
  t.equal(lease?.metadata.annotations?.["mysql.oracle.com/action"], "join");
  await held?.release();
  t.notOk(held?.isStillHeld());
  const next = await two.tryAcquire("rejoin", limit());
  t.ok(next?.isStillHeld());
  await next?.release();
  t.equal((await client.of(leases).get({ namespace, name }, limit()))?.spec?.holderIdentity, "");
});

t.test("an action is notified when it loses its Lease", async (t) => {
  const name = "taken";
  await client.of(leases).create({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { namespace, name },
  }, limit());
  const held = await new LeaseLock(optionsOf(name, "main-0")).tryAcquire("create", limit());
  const told = new Promise<void>((resolve) =>
    held?.lost.addEventListener("abort", () => resolve(), { once: true })
  );
  const spec = { holderIdentity: "main-1", leaseDurationSeconds: 3600 };
  await client.of(leases).patch({ namespace, name }, { body: { spec } }, limit());
  await told;
  t.notOk(held?.isStillHeld());
  await held?.release();
  t.equal(
    (await client.of(leases).get({ namespace, name }, limit()))?.spec?.holderIdentity,
    "main-1",
    "another holder's Lease is not released",
  );
});

const OTHER = "kube-public";

const map = (name: string, data: Record<string, string>, where = namespace): ConfigMap => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace: where, labels: { tested: "yes" } },
  data,
});

function controllerOf(
  reconcile: (key: string, stores: Stores, reason: string) => Promise<ReconcileResult>,
) {
  const stop = new AbortController();
  const metrics = new MetricRegistry();
  const lines: string[] = [];
  const noted = createLogger({
    level: "debug",
    format: "json",
    write: (line) => lines.push(line),
    clock,
  });
  const options = { name: "test", log: noted, clock, metrics };
  const stores = new Stores({
    ...options,
    client,
    watched: [
      { type: configMaps, namespaces: [namespace, OTHER], labelSelector: "tested=yes" },
      { type: secrets, namespaces: [namespace] },
    ],
  });
  const controller = new Controller({
    ...options,
    workers: 2,
    stores,
    sources: [
      { type: configMaps, keys: (object) => [keyOf(object)] },
      { type: secrets, keys: () => [] },
    ],
    reconcile: (key, { reason }) => reconcile(key, stores, reason),
  });
  const ended = Promise.all([stores.run(stop.signal), controller.run(stop.signal)]);
  const end = async () => {
    stop.abort();
    await ended;
  };
  t.teardown(end);
  return { controller, stores, metrics, lines, end };
}

t.test("a controller reconciles each key after all its caches have synced", async (t) => {
  await client.of(configMaps).apply(map("early", { a: "1" }), { fieldManager: "t" }, limit());
  await client.of(configMaps).apply(
    map("there", { a: "3" }, OTHER),
    { fieldManager: "t" },
    limit(),
  );
  const seen: string[] = [];
  const late = Promise.withResolvers<void>();
  const gone = Promise.withResolvers<void>();
  const { end, metrics } = controllerOf(async (key, stores, reason) => {
    t.same(stores.missing, []);
    const object = stores.of(configMaps).get(key);
    seen.push(`${key} ${object?.data?.a ?? "gone"} ${reason}`);
    if (key.endsWith("late")) (object ? late : gone).resolve();
    return {};
  });
  await client.of(configMaps).apply(map("late", { a: "2" }), { fieldManager: "t" }, limit());
  await late.promise;
  await client.of(configMaps).delete({ namespace, name: "late" }, {}, limit());
  await gone.promise;
  await end();
  t.same(seen.sort(), [
    "default/early 1 ConfigMap appeared",
    "default/late 2 ConfigMap appeared",
    "default/late gone ConfigMap gone",
    `${OTHER}/there 3 ConfigMap appeared`,
  ]);
  t.match(
    metrics.render(),
    'controller_runtime_reconcile_total{controller="test",result="success"} 4',
  );
});

t.test("a controller retries failed reconciles, except after a terminal error", async (t) => {
  const tries = new Map<string, number>();
  const done = Promise.withResolvers<void>();
  const { controller, end, lines, metrics } = controllerOf(async (key) => {
    const count = (tries.get(key) ?? 0) + 1;
    tries.set(key, count);
    if (key === "terminal") throw new TerminalError("the spec is wrong");
    if (key === "flaky" && count < 4) throw new TypeError("a bug");
    if (key === "again" && count === 1) return { requeueAfterMs: 1 };
    if (
      [...tries].filter(([name, n]) =>
        (name === "flaky" && n === 4) || (name === "again" && n === 2)
      ).length === 2
    ) done.resolve();
    return {};
  });
  for (const key of ["terminal", "flaky", "again"]) controller.enqueue(key, "test");
  await done.promise;
  await end();
  t.match([tries.get("terminal"), tries.get("flaky"), tries.get("again")], [1, 4, 2]);
  const text = lines.join("\n");
  t.match(text, /"msg":"reconcile failed, not retrying".*"key":"terminal".*the spec is wrong/);
  t.match(text, /"msg":"reconcile failed".*"key":"flaky".*"err":"a bug","stack":"TypeError/);
  t.match(
    metrics.render(),
    /controller_runtime_reconcile_total\{controller="test",result="requeue_after"\} 1/,
  );
  t.match(
    metrics.render(),
    /controller_runtime_reconcile_total\{controller="test",result="error"\} 4/,
  );
});

t.test("asking for the cache of an unwatched kind throws", async (t) => {
  const { stores, end } = controllerOf(() => Promise.resolve({}));
  t.throws(() => stores.of(leases), /Lease is not watched/);
  await end();
});
