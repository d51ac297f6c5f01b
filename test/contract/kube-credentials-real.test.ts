// Service account tokens on a real API server: they expire, are rotated in their file or become
// invalid while watches and requests run.

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { signToken } from "../../fixtures/apiserver/certificates.ts";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import { startProxy } from "../../fixtures/apiserver/tcp-proxy.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { configMaps, serviceAccounts } from "../../src/api/kinds.ts";
import type { KubeClient } from "../../src/kube/client.ts";
import { follow, limit, map, newNamespace } from "./kube-support.ts";

t.setTimeout(800_000);
// Side by side: two of them wait until a token has run out.
t.jobs = 4;
const buffered = true;
const server = await startApiServer(t, { controllers: false });
const admin = server.client();

/** A service account that may do everything in a namespace of its own, and the file with its token. */
async function account(name: string) {
  const namespace = await newNamespace(admin, name);
  const metadata = { name, namespace };
  const made = await admin.of(serviceAccounts).create(
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    limit(),
  );
  const path = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/rolebindings`;
  await post(path, {
    metadata,
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
    subjects: [{ kind: "ServiceAccount", name, namespace }],
  });
  await untilAuthorized(namespace, name);
  const uid = made.metadata.uid ?? "";
  const file = join(server.dir, `token-${name}`);
  return {
    namespace,
    file,
    write: (token: string) => writeFileSync(file, `${token}\n`, { mode: 0o600 }),
    /** A token that is taken for so many seconds. */
    sign: (lifeSeconds: number) => signToken(server.dir, { namespace, name, uid }, lifeSeconds),
    /** The shortest one that the API gives. */
    request: async () => {
      const to = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
      const { status } = await post(to, { spec: { expirationSeconds: 600 } }) as {
        status: { token: string };
      };
      return status.token;
    },
  };
}

function post(path: string, body: unknown): Promise<unknown> {
  const headers = { "content-type": "application/json" };
  return admin.raw(
    { method: "POST", path, query: {}, headers, body: JSON.stringify(body) },
    limit(),
  );
}

/** The server authorizes from a cache, which learns of a new RoleBinding after a delay. */
async function untilAuthorized(namespace: string, name: string): Promise<void> {
  const path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
  const spec = {
    user: `system:serviceaccount:${namespace}:${name}`,
    resourceAttributes: { namespace, verb: "list", resource: "configmaps" },
  };
  for (const signal = limit(); !signal.aborted; await clock.sleep(50, signal)) {
    const { status } = await post(path, { spec }) as { status: { allowed: boolean } };
    if (status.allowed) return;
  }
  throw new Error("the RoleBinding never took effect");
}

/** Of a token that runs out in a test: a busy machine takes its time to open the first watch with it. */
const SHORT_SECONDS = 10;

const list = (client: KubeClient, namespace: string) =>
  client.of(configMaps).list({ namespace }, limit());

/** Asks until the server refuses; it remembers for some seconds that a token was good. */
async function refused(client: KubeClient, namespace: string): Promise<unknown> {
  for (const signal = limit(); !signal.aborted; await clock.sleep(200, signal)) {
    const error = await list(client, namespace).then(() => undefined, (error: unknown) => error);
    if (error) return error;
  }
  throw new Error("the token was never refused");
}

t.test(
  "an expired token is reloaded, and open watches are unaffected",
  { buffered },
  async (t) => {
    const { namespace, file, write, sign, request } = await account("expiring");
    write(sign(SHORT_SECONDS));
    const client = await server.tokenClient(file);
    const following = follow(t, client, configMaps, namespace);
    await following.until((store) => store.synced);
    await list(client, namespace);
    t.match(await refused(client, namespace), { httpStatus: 401, reason: "Unauthorized" });
    write(await request());
    t.ok(await client.of(configMaps).create(map("after", {}, namespace), limit()), "a write");
    await following.until((store) => store.get(`${namespace}/after`) !== undefined);
    t.strictSame(following.restarts, []);
  },
);

t.test(
  "a watch that gets 401 resumes once the token is replaced",
  { buffered },
  async (t) => {
    const { namespace, file, write, sign, request } = await account("refused");
    const proxy = await startProxy(t, { upstreams: [server.port] });
    write(sign(SHORT_SECONDS));
    const client = await server.tokenClient(file, { port: proxy.port });
    const following = follow(t, client, configMaps, namespace);
    await following.until((store) => store.synced);
    await refused(client, namespace);
    proxy.cut();
    await following.restarted;
    await admin.of(configMaps).create(map("meanwhile", {}, namespace), limit());
    while (!following.restarts.some((why) => why.includes("401"))) {
      await clock.sleep(50, limit());
    }
    write(await request());
    await following.until((store) => store.get(`${namespace}/meanwhile`) !== undefined);
    t.equal(following.inits(), 1, "no new list");
  },
);

t.test(
  "the last token stays in use while its file is missing or empty",
  { buffered },
  async (t) => {
    const { namespace, file, write, request } = await account("rotating");
    write(await request());
    // Any two looks at this clock are further apart than the age at which a token is read again (10 s), and the
    // two that a request's limit of 30 s is made of are not too far apart.
    let looks = 0;
    const aging = { ...clock, monotonic: () => clock.monotonic() + 11_000 * looks++ };
    const client = await server.tokenClient(file, { clock: aging });
    await list(client, namespace);
    for (const damage of [() => rmSync(file), () => write(""), () => write(" ")]) {
      damage();
      t.ok(await list(client, namespace));
    }
    write("not a token");
    t.match(await refused(client, namespace), { httpStatus: 401 });
    write(await request());
    t.ok(await list(client, namespace));
  },
);

t.test("concurrent requests that get 401 are all retried", { buffered }, async (t) => {
  const { namespace, file, write, request } = await account("storm");
  write("not a token");
  const client = await server.tokenClient(file);
  t.match(await refused(client, namespace), { httpStatus: 401 });
  write(await request());
  const all = await Promise.all(Array.from({ length: 50 }, () => list(client, namespace)));
  t.equal(all.length, 50);
});
