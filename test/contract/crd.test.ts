// The generated CustomResourceDefinition on a real API server: invalid specs are rejected with the
// field's path, the defaults equal the schema's, immutable fields are enforced, and kubectl's
// columns and the scale subresource work.

import { readFile } from "node:fs/promises";
import t from "tap";
import { parse } from "yaml";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import {
  type Cluster,
  clusterSpecSchema,
  parseClusterSpec,
} from "../../src/api/cluster/cluster.ts";
import { backups, clusters } from "../../src/api/group.ts";
import { ApiError } from "../../src/kube/api-error.ts";
import type { KubeClient } from "../../src/kube/client.ts";
import { resourcePath, type ResourceType } from "../../src/kube/resource.ts";
import { badNames, badSpecs, specSchema } from "../unit/api/cluster/invalid-specs.ts";
import { waitFor } from "../e2e/wait.ts";
import { type Change, changes } from "./cluster-changes.ts";
import { fullSpec } from "../unit/api/cluster/full-spec.ts";

const NAMESPACE = "default";
const LIMIT_MS = 240_000;
const server = await startApiServer(t, { controllers: false });
const client = server.client();
const signal = AbortSignal.timeout(LIMIT_MS);

type Json = Record<string, unknown>;

function send(method: "GET" | "POST" | "PUT" | "PATCH", path: string, options: {
  query?: Record<string, string>;
  headers?: Record<string, string>;
  body?: unknown;
} = {}): Promise<Json> {
  const { query = {}, headers = {}, body } = options;
  const request = {
    method,
    path,
    query,
    headers: { "content-type": "application/json", ...headers },
  };
  const text = body === undefined ? {} : { body: JSON.stringify(body) };
  return client.raw({ ...request, ...text }, signal) as Promise<Json>;
}

const object = (name: string, spec: unknown): Json => ({
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind: "Cluster",
  metadata: { name, namespace: NAMESPACE },
  spec,
});
const collection = resourcePath(clusters, { namespace: NAMESPACE });
const pathOf = (name: string, subresource?: string): string => (
  resourcePath(clusters, { namespace: NAMESPACE, name, ...(subresource && { subresource }) })
);
const dryRun = { query: { dryRun: "All" } };

/** The server's refusal of a request, or undefined if it was accepted. */
async function refusal(request: Promise<unknown>): Promise<string | undefined> {
  try {
    await request;
    return undefined;
  } catch (error) {
    if (error instanceof ApiError && error.httpStatus === 422) return error.message;
    throw error;
  }
}

t.before(() => Promise.all([clusters, backups].map(define)));

async function define({ plural }: ResourceType): Promise<void> {
  const file = new URL(`../../deploy/crds/${plural}.yaml`, import.meta.url);
  const definition = parse(await readFile(file, "utf8")) as Json;
  const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  await send("POST", definitions, { body: definition });
  let established: Json[] = [];
  while (established.length === 0) {
    const live = await send("GET", `${definitions}/${plural}.mysql.oracle.com`);
    const conditions = (live["status"] as { conditions?: Json[] } | undefined)?.conditions ?? [];
    established = conditions.filter(({ type, status }) =>
      type === "Established" && status === "True"
    );
    const wrong = conditions.find(({ type }) => type === "NonStructuralSchema");
    if (wrong !== undefined) throw new Error(JSON.stringify(wrong));
    signal.throwIfAborted();
  }
  // Discovery follows the condition after a moment.
  const objects = `/apis/mysql.oracle.com/v1alpha1/${plural}`;
  while (!await send("GET", objects).then(() => true, () => false)) signal.throwIfAborted();
}

/** Messages of all CEL rules below a schema, apart by whether they look at the old value. */
function rulesOf(node: unknown): { rule: string; message: string }[] {
  if (typeof node !== "object" || node === null) return [];
  const own = (node as Json)["x-kubernetes-validations"] as { rule: string; message: string }[];
  return [...(own ?? []), ...Object.values(node).flatMap(rulesOf)];
}
const isTransition = ({ rule }: { rule: string }): boolean => rule.includes("oldSelf");

t.test("the API server accepts every field of the spec", async (t) => {
  const made = await send("POST", collection, { ...dryRun, body: object("full", fullSpec) });
  t.match(made["spec"], fullSpec, "and drops none");
});

t.test("the API server fills in the same defaults as the schema", async (t) => {
  const rows = { empty: {}, "volume claim": { volumeClaimTemplate: { spec: storage("1Gi") } } };
  for (const [name, spec] of Object.entries(rows)) {
    const made = await send("POST", collection, { ...dryRun, body: object("defaults", spec) });
    t.strictSame(made["spec"], clusterSpecSchema.parse(spec), name);
  }
  const { spec: _, ...bare } = object("defaults", {});
  const made = await send("POST", collection, { ...dryRun, body: bare });
  t.strictSame(made["spec"], clusterSpecSchema.parse({}), "without any spec");
});

const storage = (size: string): Json => ({ resources: { requests: { storage: size } } });

t.test("the API server treats null as an absent field", async (t) => {
  const spec = Object.fromEntries(
    Object.keys(specSchema.properties ?? {}).map((key) => [key, null]),
  );
  const made = await send("POST", collection, { ...dryRun, body: object("nulls", spec) });
  const stored = Object.entries(made["spec"] as Json).filter(([, value]) => value !== null);
  t.strictSame(Object.fromEntries(stored), clusterSpecSchema.parse({}));
  t.match(parseClusterSpec(made["spec"]), { ok: true, spec: { members: 3 } });
});

// Guarantee: spec-validation
t.test("the API server rejects every invalid spec and names the field", async (t) => {
  const messages: string[] = [];
  for (const { name, spec, path, onlyOperator } of badSpecs) {
    const message = await refusal(
      send("POST", collection, { ...dryRun, body: object("bad", spec) }),
    );
    messages.push(message ?? "");
    if (onlyOperator) t.equal(message, undefined, `${name}: left to the operator`);
    else t.ok(message?.includes(`${path}:`), name, { message: message ?? "accepted", spec });
  }
  const rules = rulesOf(specSchema).filter((rule) => !isTransition(rule));
  const never = rules.filter((rule) => !messages.some((message) => message.includes(rule.message)));
  t.strictSame(never, [], "every rule is in the table");
});

t.test("a Backup in the original operator's format is accepted, and invalid Backups are rejected", async (t) => {
  const path = resourcePath(backups, { namespace: NAMESPACE });
  const s3 = {
    bucket: "b",
    region: "r",
    endpoint: "e.example.com",
    credentialsSecret: { name: "k" },
  };
  const original = {
    executor: { mysqldump: { databases: [{ name: "test" }] } },
    storageProvider: { s3 },
    cluster: { name: "main" },
  };
  const rows: [string, Json | undefined, RegExp | undefined][] = [
    ["the original's", original, undefined],
    [
      "the shortest",
      { cluster: { name: "main" }, storageProvider: { s3: { bucket: "b" } } },
      undefined,
    ],
    ["no spec", undefined, /spec: Required/],
    [
      "no place",
      { ...original, storageProvider: {} },
      /set one of s3, azure and persistentVolumeClaim/,
    ],
    ["two ways", {
      ...original,
      executor: { physical: {}, mysqldump: original.executor.mysqldump },
    }, /exactly one backup method/],
    [
      "a dump of the server's own tables",
      { ...original, executor: { mysqldump: { databases: [{ name: "mysql" }] } } },
      /databases\[0\]\.name: .*system databases/,
    ],
  ];
  for (const [name, spec, expected] of rows) {
    const body = { ...object("nightly", spec), kind: "Backup" };
    const message = await refusal(send("POST", path, { ...dryRun, body }));
    if (expected === undefined) t.equal(message, undefined, name);
    else t.match(message, expected, name);
  }
  const made = await send("POST", path, {
    body: { ...object("nightly", original), kind: "Backup" },
  });
  const changed = { ...made, spec: { ...original, cluster: { name: "other" } } };
  t.match(await refusal(send("PUT", `${path}/nightly`, { body: changed })), /spec is immutable/);
});

t.test("the API server rejects Cluster names that are invalid for derived objects", async (t) => {
  for (const { name, why } of badNames) {
    const message = await refusal(send("POST", collection, { ...dryRun, body: object(name, {}) }));
    t.match(message, /metadata\.name .*; (choose|start)/, why);
  }
  await send("POST", collection, { ...dryRun, body: object("a".repeat(52), {}) });
});

async function tryChange({ before, after }: Change, name: string): Promise<string | undefined> {
  const live = await send("POST", collection, { body: object(name, before) });
  const { metadata } = live as { metadata: { resourceVersion: string } };
  const changed = object(name, after);
  Object.assign(changed["metadata"] as Json, { resourceVersion: metadata.resourceVersion });
  return await refusal(send("PUT", pathOf(name), { ...dryRun, body: changed }));
}

// Guarantee: spec-validation
t.test("the API server rejects changes that MySQL or Kubernetes cannot apply", async (t) => {
  const messages: string[] = [];
  for (const [index, change] of changes.entries()) {
    const message = await tryChange(change, `change-${index}`);
    messages.push(message ?? "");
    if (change.path === undefined) t.equal(message, undefined, change.name);
    else {
      t.ok(message?.includes(`${change.path}:`), change.name, {
        message: message ?? "accepted",
      });
    }
  }
  const rules = rulesOf(specSchema).filter(isTransition);
  const never = rules.filter((rule) => !messages.some((message) => message.includes(rule.message)));
  t.strictSame(never, [], "every rule about changes is in the table");
});

t.test("initFrom cannot change once the Cluster has data, and can be removed", async (t) => {
  const merge = { "content-type": "application/merge-patch+json" };
  const statuses = [
    { restoredTo: { time: "2026-01-02T03:04:05Z" } },
    { bootstrap: { instance: "a-0" } },
  ];
  for (const [index, status] of statuses.entries()) {
    const name = `restored-${index}`;
    await send("POST", collection, { body: object(name, fullSpec) });
    await send("PATCH", pathOf(name, "status"), { headers: merge, body: { status } });
    const change = (spec: Json) =>
      refusal(send("PATCH", pathOf(name), { headers: merge, body: { spec } }));
    t.match(await change({ initFrom: { location: { path: "other" } } }), /initFrom cannot change/);
    t.equal(await change({ members: 7 }), undefined);
    t.equal(await change({ initFrom: null }), undefined);
  }
});

t.test("a verifySchedule that is no schedule is rejected, unless it is stored already", async (t) => {
  const create = (verifySchedule: string) =>
    send("POST", collection, { ...dryRun, body: object("nightly", { verifySchedule }) });
  for (
    const valid of [
      "",
      "0 3 * * 0",
      " */5 1-3 * JAN MON ",
      "@daily",
      "@Weekly",
      "@every 24h",
      "never",
    ]
  ) {
    t.equal(await refusal(create(valid)), undefined, valid);
  }
  for (
    const invalid of ["nightly", "Never", "@nightly", "24h", "0 3 * *", "0 0 3 * * *", "@every"]
  ) {
    t.match(
      await refusal(create(invalid)),
      /spec.verifySchedule.*is not a schedule; give/,
      invalid,
    );
  }

  const headers = { "content-type": "application/merge-patch+json" };
  const patch = (body: Json, subresource?: string) =>
    refusal(send("PATCH", pathOf("stored", subresource), { headers, body }));
  const definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/" +
    `${clusters.plural}.mysql.oracle.com`;
  const moveRule = (from: string, to: string) => {
    const fields = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties";
    const rules = (field: string) => `${fields}/${field}/x-kubernetes-validations`;
    return send("PATCH", definition, {
      headers: { "content-type": "application/json-patch+json" },
      body: [{ op: "move", from: rules(from), path: rules(to) }],
    });
  };
  const isAccepted = async () => await refusal(create("nightly")) === undefined;
  await moveRule("verifySchedule", "repository");
  await waitFor("a CRD without the rule", 30_000, async () => await isAccepted() || "rejected");
  await send("POST", collection, { body: object("stored", { verifySchedule: "nightly" }) });
  await moveRule("repository", "verifySchedule");
  await waitFor("the rule", 30_000, async () => !await isAccepted() || "accepted");
  t.equal(await patch({ spec: { members: 5 } }), undefined);
  t.equal(await patch({ status: { members: 5 } }, "status"), undefined);
  t.match(await patch({ spec: { verifySchedule: "weekly" } }), /is not a schedule/);
  t.equal(await patch({ spec: { verifySchedule: "@weekly" } }), undefined);
  t.ok(parseClusterSpec({ verifySchedule: "nightly" }).ok);
});

t.test("the scale subresource changes spec.members within its limits", async (t) => {
  await send("POST", collection, { body: object("scaled", {}) });
  const status = { status: { members: 3, labelSelector: "a=b" } };
  const merge = { "content-type": "application/merge-patch+json" };
  await send("PATCH", pathOf("scaled", "status"), { headers: merge, body: status });
  const scale = await send("GET", pathOf("scaled", "scale"));
  t.match(scale, { spec: { replicas: 3 }, status: { replicas: 3, selector: "a=b" } });
  const to = (replicas: number): Promise<Json> => (
    send("PATCH", pathOf("scaled", "scale"), { headers: merge, body: { spec: { replicas } } })
  );
  await to(5);
  const cluster = await client.of(clusters).get({ namespace: NAMESPACE, name: "scaled" }, signal);
  t.equal(cluster?.spec?.members, 5);
  t.match(await refusal(to(10)), /spec\.members/);
  t.match(await refusal(to(0)), /to stop all members and keep their data, set spec\.stopped/);
});

t.test("two writers of the status subresource keep each other's fields", async (t) => {
  const made = await client.of(clusters).create(object("two", {}) as never, signal);
  const bootstrap = { instance: "two-0", serverUuid: "u", intentAt: "2026-01-02T03:04:05Z" };
  const { resourceVersion } = made.metadata;
  const body = { metadata: { resourceVersion }, status: { bootstrap } };
  const ref = { namespace: NAMESPACE, name: "two" };
  await client.of(clusters).patch(ref, { body, subresource: "status" }, signal);
  const late = client.of(clusters).patch(ref, { body, subresource: "status" }, signal);
  t.match(await late.catch((error) => error), { httpStatus: 409 }, "the precondition holds");
  await apply(client, {
    status: { members: 3, instances: [{ name: "two-0", ordinal: 0, state: "Down" }] },
  });
  await apply(client, { status: { members: 2 } });
  const live = await client.of(clusters).get(ref, signal);
  t.strictSame(
    live?.status,
    { observedGeneration: -1, members: 2, bootstrap },
    "each keeps the other's part",
  );
});

async function apply(client: KubeClient, part: Pick<Cluster, "status">): Promise<void> {
  const cluster = { ...object("two", undefined), ...part } as unknown as Cluster;
  await client.of(clusters).apply(
    cluster,
    { fieldManager: "mysql-operator", subresource: "status" },
    signal,
  );
}

t.test("kubectl's columns show members, status, primary, version and age", async (t) => {
  await send("POST", collection, { body: object("columns", {}) });
  const condition = {
    type: "Ready",
    status: "True",
    reason: "AllMembersOnline",
    message: "",
    lastTransitionTime: "2026-01-02T03:04:05Z",
  };
  const status = {
    membersSummary: "3/3",
    primary: "columns-0",
    version: "9.7.4",
    image: "r:9.7.4",
    bootstrap: { groupName: "g" },
    recoveryWindow: {
      epoch: "g-0",
      earliest: "2026-01-01T03:00:00Z",
      latest: "2026-01-02T03:04:00Z",
    },
    conditions: [condition, { ...condition, type: "Archiving", reason: "Archived" }],
  };
  const merge = { "content-type": "application/merge-patch+json" };
  await send("PATCH", pathOf("columns", "status"), { headers: merge, body: { status } });
  const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
  const table = await send("GET", pathOf("columns"), { headers: { accept } }) as {
    columnDefinitions: { name: string; priority: number }[];
    rows: { cells: unknown[] }[];
  };
  const names = table.columnDefinitions.map(({ name, priority }) => `${name} ${priority}`);
  const wanted = [
    "Name 0",
    "Members 0",
    "Status 0",
    "Primary 0",
    "Version 0",
    "Age 0",
    "Image 1",
    "Group 1",
    "Archive 1",
    "Earliest 1",
    "Latest 1",
  ];
  t.strictSame(names, wanted);
  const cells = [
    "columns",
    "3/3",
    "AllMembersOnline",
    "columns-0",
    "9.7.4",
    /^\d+s$/,
    "r:9.7.4",
    "g",
    "Archived",
    "2026-01-01T03:00:00Z",
    "2026-01-02T03:04:00Z",
  ];
  t.match(table.rows[0]?.cells, cells);
});

t.test("short name and category are served", async (t) => {
  const found = await send("GET", "/apis/mysql.oracle.com/v1alpha1") as { resources: Json[] };
  const resource = found.resources.find(({ name }) => name === "mysqlclusters");
  t.match(resource, { singularName: "mysqlcluster", shortNames: ["myc"], categories: ["mysql"] });
});
