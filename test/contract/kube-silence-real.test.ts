// With the default settings, watches and requests abandon a silent connection to a real API server
// within 30 s. The test uses the worst case: the silence starts just after a response.

import t from "tap";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import { startProxy } from "../../fixtures/apiserver/tcp-proxy.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { configMaps } from "../../src/api/kinds.ts";
import { follow, limit, map } from "./kube-support.ts";

const LIMIT_MS = 30_000;
t.setTimeout(800_000);

// Guarantee: silent-connection
t.test(
  "a silent connection is detected and abandoned within 30 s",
  { timeout: 90_000 },
  async (t) => {
    const server = await startApiServer(t, { controllers: false });
    const proxy = await startProxy(t, { upstreams: [server.port] });
    const admin = server.client();
    const client = server.client({ port: proxy.port });
    const following = follow(t, client, configMaps, "default");
    await admin.of(configMaps).create(map("before"), limit());
    await following.until((store) => store.synced && store.get("default/before") !== undefined);
    const get = () => client.of(configMaps).get({ namespace: "default", name: "before" }, limit());
    await get();

    const start = clock.monotonic();
    const within = async (what: string, work: Promise<unknown>) => {
      await work;
      const tookMs = Math.round(clock.monotonic() - start);
      t.ok(tookMs < LIMIT_MS, `${what} after ${tookMs} ms`);
    };
    const write = client.of(configMaps).create(map("lost"), limit()).then(
      () => t.fail("a write came through a black hole"),
      (error: unknown) => t.match(error, { code: "KUBE_TRANSPORT" }),
    );
    proxy.blackHole();
    await admin.of(configMaps).create(map("meanwhile"), limit());
    await Promise.all([
      within("the watch restarted", following.restarted.then(() => proxy.restore())),
      within(
        "the watch caught up",
        following.until((store) => store.get("default/meanwhile") !== undefined),
      ),
      within("a read was answered", get()),
      within("a write failed", write),
    ]);
  },
);
