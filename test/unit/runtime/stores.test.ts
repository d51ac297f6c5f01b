// Several controllers that share one set of watches.

import t from "tap";
import { configMaps, pods, secrets } from "../../../src/api/kinds.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { MetricRegistry } from "../../../src/base/metrics.ts";
import type { KubeObject } from "../../../src/kube/object.ts";
import { keyOf } from "../../../src/kube/store.ts";
import { Controller, type ControllerOptions } from "../../../src/runtime/controller.ts";
import { Stores } from "../../../src/runtime/stores.ts";
import { FakeClock, settle } from "../base/fake-clock.ts";
import { Streams } from "./fake-watches.ts";

const ALL = "/api/v1/configmaps";

t.test("two controllers share one set of watches; each has its keys, and waits for its own stores", async (t) => {
  const [clock, streams, metrics] = [new FakeClock(), new Streams(), new MetricRegistry()];
  const options = { log: silentLogger, clock, metrics };
  const watched = [{ type: configMaps }, { type: pods }, { type: secrets }];
  const stores = new Stores({ ...options, name: "shared", client: streams.client(), watched });
  const passes: { name: string; key: string; end: () => void }[] = [];
  const controllerOf = (name: string, sources: ControllerOptions["sources"]) =>
    new Controller({
      ...{ ...options, name, workers: 3, stores, sources },
      reconcile: (key) =>
        new Promise((resolve) => passes.push({ name, key, end: () => resolve({}) })),
    });
  const byName = (one: KubeObject): string[] => [keyOf(one)];
  const both = [
    controllerOf("one", [{ type: pods, keys: byName }]),
    controllerOf("two", [{ type: configMaps, keys: byName }, { type: pods, keys: () => ["all"] }]),
  ];
  const stop = new AbortController();
  const ended = Promise.all([stores, ...both].map((part) => part.run(stop.signal)));
  const begun = () => passes.map(({ name, key }) => `${name} ${key}`).sort();
  await streams.whole("/api/v1/pods", "db/a", "db/b");
  t.same(streams.paths.sort(), [ALL, "/api/v1/pods", "/api/v1/secrets"], "one watch of each kind");
  t.same(begun(), ["one db/a", "one db/b"], "the other one does not know its ConfigMaps yet");
  await streams.whole(ALL, "db/c");
  t.same(stores.missing, ["Secret"], "no controller waits for it");
  t.same(begun(), ["one db/a", "one db/b", "two all", "two db/c"]);
  await streams.change("/api/v1/pods", "db/a");
  await streams.change("/api/v1/pods", "db/a");
  t.equal(passes.length, 4, "no key is worked on twice at once");
  for (const { end } of passes.splice(0)) end();
  await settle();
  t.same(begun(), ["one db/a", "two all"], "each once more");
  for (const { end } of passes) end();
  stop.abort();
  await ended;
});
