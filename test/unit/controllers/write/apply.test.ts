// How writes are performed, against a fake API server with resource versions and an optional
// admission webhook. test/integration/operator-outdated.test.ts does the same with a real one.

import t from "tap";
import { type Pod, pods, type Service, services } from "../../../../src/api/kinds.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import {
  type KubeWrite,
  performWrites,
  type WriteContext,
} from "../../../../src/controllers/write/apply.ts";
import { withAppliedHashAnnotation } from "../../../../src/controllers/write/fingerprint.ts";
import { WebhookMutationCache } from "../../../../src/controllers/write/overruled.ts";
import { WriteResponseCache } from "../../../../src/controllers/write/recent-writes.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import type { KubeClient } from "../../../../src/kube/client.ts";
import type { PatchOptions } from "../../../../src/kube/objects.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";
import { FakeClock } from "../../base/fake-clock.ts";

const MINUTE = 60_000;
const never = new AbortController().signal;

const service = (type: string, more: object = {}): Service =>
  withAppliedHashAnnotation({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "main", namespace: "db", uid: "u" },
    spec: { type, ...more },
  });

/** Stores one Service, whose type an admission webhook may override. */
function start(decreed?: string) {
  const clock = new FakeClock();
  const server = { version: 1, stored: service("ClusterIP"), applied: 0, decreed };
  const live = (): Service => ({
    ...server.stored,
    metadata: { ...server.stored.metadata, resourceVersion: String(server.version) },
  });
  const apply = async (object: Service): Promise<KubeObject> => {
    server.applied++;
    const { type = object.spec.type } = { type: server.decreed };
    const next = { ...object, spec: { ...object.spec, ...(type !== undefined && { type }) } };
    if (JSON.stringify(next) !== JSON.stringify(server.stored)) server.version++;
    server.stored = next;
    return live();
  };
  const performer: WriteContext = {
    client: { of: () => ({ apply }) } as unknown as KubeClient,
    recent: new WriteResponseCache(clock),
    overruled: new WebhookMutationCache(clock),
    log,
  };
  const pass = async (object: Service) => {
    const action: KubeWrite = {
      ...{ type: "apply", resource: services, object, reason: "differs" },
      live: live(),
    };
    return (await performWrites([action], performer, never)).done.length;
  };
  return { clock, server, pass };
}

t.test("a write that an admission webhook reverts is not repeated in every reconcile", async (t) => {
  const { clock, server, pass } = start("ClusterIP");
  await pass(service("NodePort"));
  for (let i = 0; i < 100; i++) t.equal(await pass(service("NodePort")), 0);
  t.equal(server.applied, 1);

  await pass(service("NodePort", { clusterIP: "None" }));
  t.equal(server.applied, 2, "it is repeated when the desired object changes");
  server.stored = { ...server.stored, status: { loadBalancer: {} } };
  server.version++;
  await pass(service("NodePort", { clusterIP: "None" }));
  t.equal(server.applied, 2, "not when only its status has changed");
  server.stored = { ...server.stored, spec: { type: "ClusterIP" } };
  server.version++;
  await pass(service("NodePort", { clusterIP: "None" }));
  t.equal(server.applied, 3, "it is repeated when another client changes the object");
  server.decreed = undefined;
  await clock.advance(10 * MINUTE);
  t.equal(
    await pass(service("NodePort", { clusterIP: "None" })),
    1,
    "it is repeated after ten minutes",
  );
  t.equal(server.stored.spec.type, "NodePort");
});

t.test("an edited port is corrected only if the apply is invalid, and only as observed", async (t) => {
  const withPort = (port: number) => service("ClusterIP", { ports: [{ name: "mysql", port }] });
  const correction = [
    { op: "replace", path: "/metadata/uid", value: "u" },
    { op: "replace", path: "/metadata/resourceVersion", value: "7" },
    { op: "add", path: "/spec/ports/0/port", value: 3306 },
  ];
  const rows: [number, number, unknown[]][] = [
    [422, 3307, ["apply", correction, "apply"]],
    [422, 3306, ["apply"]],
    [403, 3307, ["apply"]],
  ];
  for (const [httpStatus, port, expected] of rows) {
    const { metadata, ...rest } = withPort(port);
    const live = { ...rest, metadata: { ...metadata, resourceVersion: "7" } };
    const sent: unknown[] = [];
    const objects = {
      apply: async () => {
        sent.push("apply");
        throw new ApiError("apply", httpStatus, { status: {} });
      },
      patch: async (_ref: unknown, { body }: PatchOptions) => {
        sent.push(body);
        return live;
      },
    };
    const clock = new FakeClock();
    const { failure } = await performWrites(
      [{ type: "apply", resource: services, object: withPort(3306), live, reason: "differs" }],
      {
        client: { of: () => objects } as unknown as KubeClient,
        recent: new WriteResponseCache(clock),
        overruled: new WebhookMutationCache(clock),
        log,
      },
      never,
    );
    t.strictSame(sent, expected);
    t.match(failure?.error, { httpStatus });
  }
});

t.test("a write is repeated each time another client reverts it", async (t) => {
  const { server, pass } = start();
  for (let i = 1; i <= 3; i++) {
    t.equal(await pass(service("NodePort")), 1);
    server.stored = service("LoadBalancer");
    server.version++;
  }
  t.equal(server.applied, 3);
});

t.test("an object without a UID and resourceVersion is never deleted or evicted", async (t) => {
  const { clock } = start();
  const asked: unknown[] = [];
  const performer: WriteContext = {
    client: {
      of: () => ({ delete: async (...request: unknown[]) => asked.push(request) > 0 }),
      raw: async (request: unknown) => asked.push(request),
    } as unknown as KubeClient,
    recent: new WriteResponseCache(clock),
    overruled: new WebhookMutationCache(clock),
    log,
  };
  const made: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "main-0", namespace: "db" },
    spec: { containers: [] },
  };
  for (const type of ["delete", "evict"] as const) {
    for (const lacking of [{}, { uid: "u" }, { resourceVersion: "7" }]) {
      const object = { ...made, metadata: { ...made.metadata, ...lacking } };
      const action = { type, resource: pods, object, reason: "test" };
      const { done, failure } = await performWrites([action], performer, never);
      t.strictSame(done, []);
      t.match(failure?.error, /has no UID or resourceVersion/);
    }
  }
  t.strictSame(asked, []);
});

t.test("a resize that Kubernetes refuses is recorded on the Pod, and other errors fail the write", async (t) => {
  const { clock } = start();
  const metadata = { name: "main-0", namespace: "db", uid: "u", resourceVersion: "1" };
  const object = { apiVersion: "v1", kind: "Pod", metadata, spec: { containers: [] } } as Pod;
  const tryIt = async (httpStatus: number) => {
    const asked: string[] = [];
    const patch = async (_: unknown, { body, subresource = "itself" }: PatchOptions) => {
      asked.push(`${subresource} ${Object.keys(body as object)[0]}`);
      if (subresource === "itself") return object;
      throw new ApiError("cannot patch", httpStatus, { status: {}, retryAfterMs: undefined });
    };
    const performer: WriteContext = {
      client: { of: () => ({ patch }) } as unknown as KubeClient,
      ...{ recent: new WriteResponseCache(clock), overruled: new WebhookMutationCache(clock), log },
    };
    const action: KubeWrite = {
      ...{ type: "patch", resource: pods, object, subresource: "resize", reason: "differs" },
      ...{ body: { spec: {} }, refused: { metadata: {} } },
    };
    return {
      asked,
      failed: (await performWrites([action], performer, never)).failure !== undefined,
    };
  };
  for (const status of [403, 404, 422]) {
    t.strictSame(await tryIt(status), { asked: ["resize spec", "itself metadata"], failed: false });
  }
  for (const status of [409, 500]) {
    t.strictSame(await tryIt(status), { asked: ["resize spec"], failed: true });
  }
});
