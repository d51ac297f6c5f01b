// What is cached about Secrets and for how long. Their values never are.

import t from "tap";
import { type Secret, secrets } from "../../../src/api/kinds.ts";
import type { KubeClient } from "../../../src/kube/client.ts";
import { SecretKeyNamesCache } from "../../../src/controllers/seen-secrets.ts";
import { FakeClock } from "../base/fake-clock.ts";

const never = new AbortController().signal;
const MINUTE = 60_000;

t.test("an existing Secret's key names are cached until they expire, and its values never", async (t) => {
  const clock = new FakeClock();
  const password = Buffer.from("hunter2").toString("base64");
  const applied = {
    "kubectl.kubernetes.io/last-applied-configuration": `{"password":"${password}"}`,
  };
  const server = new Map<string, Secret>([["main", {
    ...{ apiVersion: "v1", kind: "Secret", data: { password } },
    metadata: { name: "main", namespace: "db", uid: "u", labels: { a: "b" }, annotations: applied },
  }]]);
  let asked = 0;
  const client = {
    of: (type: unknown) => ({
      get: async ({ name }: { name: string }) => {
        t.equal(type, secrets);
        asked++;
        return server.get(name);
      },
    }),
  } as unknown as KubeClient;
  const seen = new SecretKeyNamesCache(clock, 10 * MINUTE);
  const get = (name: string, bypassCache = false) =>
    seen.get(client, { namespace: "db", name, bypassCache }, never);

  const first = await get("main");
  t.match(first, { metadata: { uid: "u", labels: { a: "b" } }, data: { password: "" } });
  const remembered = await get("main");
  t.equal(remembered, first);
  t.notMatch(JSON.stringify(remembered), password, "no value is kept");
  t.equal(asked, 1, "remembered");
  server.delete("main");
  t.ok(await get("main"), "a deleted Secret stays in the cache");
  t.equal(await get("main", true), undefined, "unless the cache is bypassed");
  t.equal(await get("main"), undefined, "what is missing is not remembered");
  server.set("main", { apiVersion: "v1", kind: "Secret", metadata: { name: "main" } });
  t.strictSame((await get("main"))?.data, {});
  asked = 0;
  await clock.advance(9 * MINUTE);
  await get("main");
  t.equal(seen.expiresInMs({ namespace: "db", name: "main" }), MINUTE, "a hit extends nothing");
  t.equal(seen.expiresInMs({ namespace: "db", name: "other" }), Infinity);
  await clock.advance(MINUTE);
  await get("main");
  t.equal(asked, 1, "it is read again after the entry expires");
});
