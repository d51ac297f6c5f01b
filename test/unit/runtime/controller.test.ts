// The controller's loop, with a fake clock and fake watches.

import t from "tap";
import { configMaps, pods } from "../../../src/api/kinds.ts";
import { TerminalError } from "../../../src/base/errors.ts";
import { createLogger } from "../../../src/base/log.ts";
import { MetricRegistry } from "../../../src/base/metrics.ts";
import { keyOf } from "../../../src/kube/store.ts";
import { Controller, type ControllerOptions } from "../../../src/runtime/controller.ts";
import { Stores, type WatchedKind } from "../../../src/runtime/stores.ts";
import { FakeClock, settle } from "../base/fake-clock.ts";
import { Streams } from "./fake-watches.ts";

function start(
  t: { teardown(run: () => unknown): void },
  reconcile: ControllerOptions["reconcile"],
  more: Partial<Pick<ControllerOptions, "startWhen" | "sources">> & { watched?: WatchedKind[] } =
    {},
) {
  const clock = new FakeClock();
  const streams = new Streams();
  const metrics = new MetricRegistry();
  const lines: Record<string, unknown>[] = [];
  const write = (text: string) => void lines.push(JSON.parse(text));
  const log = createLogger({ level: "debug", format: "json", write, clock });
  const client = streams.client();
  const keys = (object: Parameters<typeof keyOf>[0]) => [keyOf(object)];
  const sources = more.sources ?? [{ type: configMaps, keys }];
  const options = { name: "test", log, clock, metrics };
  const watched = more.watched ?? sources.map(({ type }) => ({ type }));
  const stores = new Stores({ ...options, client, watched });
  const controller = new Controller({
    ...options,
    ...{ workers: 2, stores, sources, reconcile },
    ...(more.startWhen && { startWhen: more.startWhen }),
  });
  const stop = new AbortController();
  const ended = Promise.all([stores.run(stop.signal), controller.run(stop.signal)]);
  const end = async () => {
    stop.abort();
    await ended;
  };
  t.teardown(end);
  const count = (name: string) =>
    Number(
      new RegExp(`^controller_runtime_${name}[{].*[}] (\\d+)$`, "m").exec(metrics.render())?.[1],
    );
  return { clock, streams, stores, controller, metrics, lines, end, count };
}

const ALL = "/api/v1/configmaps";

// Guarantee: cache-sync
t.test("workers begin when every store is synced", async (t) => {
  const seen: string[] = [];
  const { streams } = start(t, (key) => {
    seen.push(key);
    return Promise.resolve({});
  }, {
    sources: [{ type: configMaps, keys: (one) => [keyOf(one)] }, { type: pods, keys: () => [] }],
  });
  await streams.whole(ALL, "db/a");
  t.same(seen, [], "a reconcile would mistake uncached objects for missing ones");
  await streams.whole("/api/v1/pods");
  t.same(seen, ["db/a"]);
});

t.test("workers wait for startWhen while the stores sync", async (t) => {
  const seen: string[] = [];
  const gate = Promise.withResolvers<void>();
  const { stores, streams, lines } = start(t, (key) => {
    seen.push(key);
    return Promise.resolve({});
  }, {
    startWhen: gate.promise,
    sources: [{ type: configMaps, keys: (one) => [keyOf(one)] }, { type: pods, keys: () => [] }],
  });
  t.same(stores.missing, ["ConfigMap", "Pod"]);
  await streams.whole(ALL, "db/a");
  t.same(stores.missing, ["Pod"]);
  t.same(seen, []);
  await streams.whole("/api/v1/pods");
  t.same(stores.missing, []);
  t.same(seen, [], "a standby only fills its stores");
  t.ok(lines.some(({ msg }) => msg === "caches synced"));
  gate.resolve();
  await settle();
  t.same(seen, ["db/a"]);
});

t.test("retryWithin() caps the backoff of a failing reconcile", async (t) => {
  let passes = 0;
  const { clock, streams } = start(t, (_, { retryWithin }) => {
    passes++;
    retryWithin(5000);
    return Promise.reject(new Error("refused for good"));
  });
  await streams.whole(ALL, "db/a");
  await clock.advance(600_000);
  passes = 0;
  await clock.advance(20_000);
  t.equal(passes, 4);
});

t.test("a controller that never started stops at once", async (t) => {
  const { streams, end } = start(t, () => Promise.resolve({}), {
    startWhen: new Promise(() => {}),
  });
  await streams.whole(ALL, "db/a");
  await end();
});

t.test("several namespaces are several watches, one queue and one store", async (t) => {
  const seen: string[] = [];
  const { clock, stores, streams } = start(t, (key) => {
    seen.push(key);
    return Promise.resolve({});
  }, { watched: [{ type: configMaps, namespaces: ["a", "b"] }] });
  const [a, b] = ["a", "b"].map((name) => `/api/v1/namespaces/${name}/configmaps`) as [
    string,
    string,
  ];
  await settle();
  t.same(streams.paths.sort(), [a, b]);
  await streams.whole(a, "a/one", "a/two");
  t.same(seen, [], "the store is not synced until every namespace is");
  t.same(stores.missing, ["ConfigMap"]);
  await streams.whole(b, "b/one");
  t.same(seen.splice(0).sort(), ["a/one", "a/two", "b/one"]);
  // One namespace is relisted without an object that it had.
  await streams.gone(a);
  await clock.advance(1000);
  await streams.whole(a, "a/one");
  t.same(seen, ["a/two"], "gone; nothing of the other namespace is");
  t.same(stores.of(configMaps).list().map(keyOf).sort(), ["a/one", "b/one"]);
});

t.test("an exception in keys() skips only that object, and is logged", async (t) => {
  const seen: string[] = [];
  const { streams, lines } = start(t, (key) => {
    seen.push(key);
    return Promise.resolve({});
  }, {
    sources: [{
      type: configMaps,
      keys: (one) => {
        if (one.metadata.name === "b") throw new TypeError("a bug");
        return [keyOf(one)];
      },
    }],
  });
  await streams.whole(ALL, "db/a", "db/b", "db/c");
  t.same(seen, ["db/a", "db/c"]);
  const told = lines.filter(({ msg }) =>
    msg === "cannot map a watch event to objects to reconcile"
  );
  t.match(told, [{ kind: "ConfigMap", err: "a bug", stack: String }]);
});

t.test("an object that cannot be read is counted, and its key reconciled", async (t) => {
  const seen: (string | undefined)[] = [];
  const { stores, metrics, streams } = start(t, (key) => {
    seen.push(stores.of(configMaps).unreadable(key));
    return Promise.resolve({});
  });
  await streams.whole(ALL, "db/a");
  await streams.garble(ALL, "db/a");
  t.same(seen, [undefined, "malformed spec or status"]);
  t.match(metrics.render(), 'watch_unreadable_total{controller="test",kind="ConfigMap"} 1\n');
  t.ok(stores.of(configMaps).get("db/a"), "the last good state is still there");
});

t.test("a key is worked on by one worker at a time, and again if it changed meanwhile", async (t) => {
  const passes: PromiseWithResolvers<void>[] = [];
  const { controller, streams } = start(t, async () => {
    const pass = Promise.withResolvers<void>();
    passes.push(pass);
    await pass.promise;
    return {};
  });
  await streams.whole(ALL);
  for (let i = 0; i < 3; i++) {
    controller.enqueue("a", "test");
    await settle();
  }
  t.equal(passes.length, 1);
  passes[0]?.resolve();
  await settle();
  t.equal(passes.length, 2);
  passes[1]?.resolve();
  await settle();
  t.equal(passes.length, 2);
});

// Guarantee: reconcile-timeout
t.test("a reconcile that never ends is aborted, counted and retried", async (t) => {
  const signals: AbortSignal[] = [];
  const { clock, controller, streams, count, lines } = start(t, (_key, _context, signal) => {
    signals.push(signal);
    return signals.length === 1 ? new Promise(() => {}) : Promise.resolve({});
  });
  await streams.whole(ALL);
  controller.enqueue("a", "test");
  await clock.advance(119_999);
  t.notOk(signals[0]?.aborted);
  await clock.advance(1);
  t.ok(signals[0]?.aborted, "so it can no longer write");
  t.equal(count("reconcile_timeouts_total"), 1);
  t.equal(count("reconcile_errors_total"), 1);
  t.equal(count("active_workers"), 0);
  t.match(lines.at(-1), { msg: "reconcile failed", err: "reconcile timed out after 120000 ms" });
  await clock.advance(5);
  t.equal(signals.length, 2);
  t.notOk(signals[1]?.aborted);
});

t.test("shutdown waits for running reconciles", async (t) => {
  const wound = Promise.withResolvers<Record<string, never>>();
  const { controller, streams, end, metrics } = start(t, () => wound.promise);
  await streams.whole(ALL);
  controller.enqueue("a", "test");
  controller.enqueue("b", "test");
  controller.enqueue("c", "test");
  await settle();
  let ended = false;
  const ending = end().then(() => ended = true);
  await settle();
  t.notOk(ended);
  wound.reject(new Error("told to end"));
  await ending;
  t.match(
    metrics.render(),
    'reconcile_total{controller="test",result="aborted"} 2',
    "c never began",
  );
});

t.test("requeueAfterMs schedules a reconcile, and a success resets the backoff", async (t) => {
  const results = [{ requeueAfterMs: 700 }, new Error("no"), new Error("no"), {}, new Error("no")];
  const at: number[] = [];
  const { clock, controller, streams } = start(t, () => {
    at.push(clock.monotonic());
    const result = results.shift() ?? {};
    return result instanceof Error ? Promise.reject(result) : Promise.resolve(result);
  });
  await streams.whole(ALL);
  controller.enqueue("a", "test");
  await clock.advance(700);
  await clock.advance(5);
  await clock.advance(10);
  controller.enqueue("a", "test");
  await clock.advance(5);
  const waits = at.slice(1).map((time, index) => time - (at[index] ?? 0));
  t.same(waits, [700, 5, 10, 0, 5]);
});

const FAILURES = [
  { name: "a bug", error: new TypeError("x is not a function"), counted: "reconcile_panics_total" },
  { name: "a thrown string", error: "text", counted: "reconcile_panics_total" },
  {
    name: "a terminal error",
    error: new TerminalError("never"),
    counted: "terminal_reconcile_errors_total",
  },
  { name: "an expected error", error: Object.assign(new Error("no"), { code: "KUBE_API" }) },
];

for (const { name, error, counted } of FAILURES) {
  t.test(`${name} increments the right error metrics`, async (t) => {
    const { controller, streams, count } = start(t, () => {
      throw error; // before any promise
    });
    await streams.whole(ALL);
    controller.enqueue("a", "test");
    await settle();
    t.equal(count("reconcile_errors_total"), 1);
    for (const special of ["reconcile_panics_total", "terminal_reconcile_errors_total"]) {
      t.equal(count(special), special === counted ? 1 : 0, special);
    }
  });
}
