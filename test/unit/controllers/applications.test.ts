// The operator's decisions about Databases and Users: which objects are accepted, what the agents
// get, and what the status says.

import t from "tap";
import {
  APPLICATIONS_KEY,
  type ApplicationsReport,
  type DatabaseOrigin,
  parseWantedApplications,
  type WantedApplications,
} from "../../../src/api/agent/applications.ts";
import type { User } from "../../../src/api/application/user.ts";
import { findCondition } from "../../../src/api/conditions.ts";
import {
  ACKNOWLEDGE_DROP_ANNOTATION,
  DROP_FINALIZER,
  PASSWORD_FOR_LABEL,
  SECRET_WRITTEN_ANNOTATION,
} from "../../../src/api/labels.ts";
import { controllerRef } from "../../../src/api/owner.ts";
import { decideAcceptance } from "../../../src/controllers/applications/accept.ts";
import {
  buildWantedApplications,
  renderAgentObjects,
} from "../../../src/controllers/applications/render.ts";
import type { ApplicationsSnapshot } from "../../../src/controllers/applications/snapshot.ts";
import { planObjects, type Publication } from "../../../src/controllers/applications/status.ts";
import {
  classifyUserSecrets,
  POLL_INTERVAL_MS,
  UserSecretTracker,
} from "../../../src/controllers/applications/user-secrets.ts";
import { aCluster, OPTIONS } from "./cluster/builders.ts";

const DELETING = { deletionTimestamp: "2026-01-02T00:00:00Z", finalizers: [DROP_FINALIZER] };
const DELETE = { deletionPolicy: "Delete" };
const cluster = aCluster({});

const aUser = (name: string, spec: object = {}, metadata: object = {}): User => ({
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind: "User",
  metadata: {
    name,
    namespace: "db",
    uid: name,
    generation: 1,
    creationTimestamp: "2",
    ...metadata,
  },
  spec: { cluster: { name: "main" }, ...spec },
});

function wantedOf(users: User[], previous?: WantedApplications, version = "1") {
  const acceptance = decideAcceptance({ cluster, databases: [], users }, previous);
  const passwords = new Map(
    users.map(({ metadata: { name } }) => [name, { name, uid: "s", resourceVersion: version }]),
  );
  return buildWantedApplications({ clusterUid: "c", acceptance, passwords, previous, now: 100 });
}

t.test("of two objects with one MySQL name, the current holder wins, or else the older", async (t) => {
  const winner = (users: User[], previous?: WantedApplications) =>
    wantedOf(users, previous).users.map(({ drop, uid }) => drop ? `drop ${uid}` : uid);
  const name = { name: "shop" };
  const [older, newer] = [aUser("z", name, { creationTimestamp: "1" }), aUser("a", name)];
  t.strictSame(winner([newer, older]), ["z"], "the older one");
  t.strictSame(winner([newer, older], wantedOf([newer])), ["a"], "the current holder");
  const restored = aUser("b", name, { annotations: { [SECRET_WRITTEN_ANNOTATION]: "old" } });
  t.strictSame(winner([older, restored]), ["b"], "the holder before a restore");
  const dropped = aUser("a", { ...name, ...DELETE }, DELETING);
  t.strictSame(winner([dropped]), ["drop a"]);
  t.strictSame(
    winner([dropped, older], wantedOf([dropped])),
    ["z"],
    "a name that another object claims is not dropped",
  );
  t.strictSame(winner([aUser("a", name, DELETING)]), [], "Retain is honoured until the end");
  const databases = ["shop", "Shop"].map((one) => aUser(one, { name: one }));
  t.equal(decideAcceptance({ cluster, databases, users: [] }, undefined).databases.length, 1);
});

t.test("a name that MySQL cannot store is refused", async (t) => {
  const objects = [aUser("emoji", { name: "a😀" }), aUser("kanji", { name: "店" })];
  for (const lists of [{ databases: objects, users: [] }, { databases: [], users: objects }]) {
    const { refusals } = decideAcceptance({ cluster, ...lists }, undefined);
    t.strictSame([...refusals.keys()], ["emoji"]);
    t.match(refusals.get("emoji"), { reason: "InvalidSpec", message: /cannot store emoji/ });
  }
});

t.test("only a new ChangeCapture grant must not name a database", async (t) => {
  const named = (database: string) => ({ database, access: "ChangeCapture" as const });
  const reader = (grants: object[], writtenFor?: string) =>
    aUser("a", { grants }, { annotations: { [SECRET_WRITTEN_ANNOTATION]: writtenFor } });
  const plain = wantedOf([aUser("a")]);
  const running = {
    ...plain,
    users: plain.users.map((one) => ({ ...one, grants: [named("shop")] })),
  };
  const rows: [string, User, WantedApplications | undefined, refusedFor?: string][] = [
    ["a new User", reader([named("shop")]), undefined, "shop"],
    ["a User that gains it", reader([named("shop")], "a"), plain, "shop"],
    ["another database", reader([named("shop"), named("hr")], "a"), running, "hr"],
    ["a running User", reader([named("shop")], "a"), running],
    [
      "a running User with a new grant",
      reader([{ database: "hr", access: "Owner" }, named("shop")]),
      running,
    ],
    ["a restored User", reader([named("shop")], "earlier"), undefined],
    ["a recreated Cluster", reader([named("shop")], "a"), undefined],
    ["no database", reader([{ access: "ChangeCapture" }]), undefined],
  ];
  for (const [name, user, previous, database] of rows) {
    const { refusals } = decideAcceptance({ cluster, databases: [], users: [user] }, previous);
    const expected = database && {
      reason: "InvalidSpec",
      message: "ChangeCapture reads the changes of every database, so it cannot name one. " +
        `Write { access: ChangeCapture } beside { database: ${database}, access: ReadOnly }`,
    };
    t.strictSame(refusals.get("a"), expected, name);
  }
  t.equal(wantedOf([reader([named("hr")], "a")], running), running, "a refusal revokes nothing");

  const grants = [{ access: "ChangeCapture" }, { database: "shop", access: "ReadOnly" }];
  const [entry] = wantedOf([reader(grants, "a")], running).users;
  t.strictSame(
    [entry?.changeCapture, entry?.monitor, entry?.grants],
    [true, undefined, [named("shop")]],
    "the new form keeps all privileges of the old one",
  );
});

t.test("the limits refuse the newest objects, and the list fits into a ConfigMap", async (t) => {
  const long = "x".repeat(240);
  const grants = Array.from({ length: 5 }, (_, n) => ({ database: `d${n}`, access: "Owner" }));
  const users = Array.from({ length: 1_001 }, (_, n) => aUser(`u${1000 + n}`, { grants }));
  const { refusals } = decideAcceptance({ cluster, databases: [], users }, undefined);
  t.match([...refusals], [["u2000", { reason: "InvalidSpec", message: /1000 Users/ }]]);
  t.ok(JSON.stringify(wantedOf(users)).length < 700_000);
  t.match(
    decideAcceptance({ cluster, databases: [], users: [aUser(long)] }, undefined).refusals.get(
      long,
    ),
    { reason: "InvalidSpec", message: /with spec.name/ },
  );
});

t.test("the revision changes only with the entries", async (t) => {
  const first = wantedOf([aUser("a"), aUser("b")]);
  const [, , { data }] = renderAgentObjects({ cluster, settings: OPTIONS.settings }, first);
  const stored = parseWantedApplications(data?.[APPLICATIONS_KEY]);
  t.equal(wantedOf([aUser("b"), aUser("a")], stored), stored);
  const sinceOf = ({ users }: WantedApplications) => users.map(({ since }) => since);
  t.strictSame(sinceOf(wantedOf([aUser("a"), aUser("b", { requireTls: true })], stored)), [
    100,
    101,
  ]);
  t.strictSame(sinceOf(wantedOf([aUser("a"), aUser("b")], stored, "2")), [101, 101], "rotation");
  t.equal(wantedOf([aUser("a"), aUser("b", { maxConnections: -1 })], stored), stored, "invalid");
  const edited = data?.[APPLICATIONS_KEY]?.replace('"name":"a"', '"name":"root"');
  t.equal(parseWantedApplications(edited), undefined, "the agent refuses an edited ConfigMap");
});

t.test("the parser reuses only the entries that have not changed", async (t) => {
  const textOf = (wanted: WantedApplications) =>
    renderAgentObjects({ cluster, settings: OPTIONS.settings }, wanted)[2].data
      ?.[APPLICATIONS_KEY] ?? "";
  const text = textOf(wantedOf([aUser("a"), aUser("b")]));
  const known = parseWantedApplications(text);
  t.equal(known && textOf(known), text);
  const edit = (from: string, to: string) => parseWantedApplications(text.replace(from, to), known);
  const changed = edit('"requireTls":false', '"requireTls":true');
  t.equal(changed?.users[0]?.requireTls, true);
  t.equal(changed?.users[1], known?.users[1]);
  t.equal(edit('"name":"a"', '"name":"root"'), undefined);
  for (const entry of ["null", "1", "[]", "{}"]) {
    t.equal(edit('"users":[', `"users":[${entry},`), undefined, entry);
  }
});

t.test("the agents' Role names every object", async (t) => {
  const rulesFor = (users: User[]) =>
    renderAgentObjects({ cluster, settings: OPTIONS.settings }, wantedOf(users))[0].rules
      .map(({ resourceNames, resources, verbs }) => `${verbs} ${resources} ${resourceNames}`);
  t.strictSame(rulesFor([]), ["get configmaps main-applications"]);
  t.strictSame(rulesFor([aUser("a", { initSql: { configMap: "sql" } })]), [
    "get configmaps main-applications,sql",
    "get secrets a",
  ]);
});

t.test("agents may read only a User's own Secret or one labelled for their Cluster", async (t) => {
  const secret = (name: string, metadata: object) => (
    { apiVersion: "v1", kind: "Secret", metadata: { name, ...metadata } }
  );
  const ours = secret("a-connection", { ownerReferences: [controllerRef(aUser("a"))] });
  const labelled = (value: string) => secret("own", { labels: { [PASSWORD_FOR_LABEL]: value } });
  const own = { passwordSecret: { name: "own" } };
  const rows = [
    [{}, ours, undefined, ["a-connection", undefined]],
    [{}, labelled("main"), undefined, [undefined, "NameConflict"]],
    [own, ours, undefined, [undefined, "ReferenceMissing"]],
    [own, ours, secret("own", {}), [undefined, "ReferenceMissing"]],
    [own, ours, labelled("other"), [undefined, "ReferenceMissing"]],
    [own, ours, labelled("main"), ["own", undefined]],
  ] as const;
  for (const [spec, connection, found, expected] of rows) {
    const [user] =
      decideAcceptance({ cluster, databases: [], users: [aUser("a", spec)] }, undefined).users;
    const { password, problem } = classifyUserSecrets(user!, { connection, own: found });
    t.strictSame([password?.name, problem?.reason], expected);
  }
});

const report = (more: Partial<ApplicationsReport> = {}): ApplicationsReport => (
  { revision: 100, notes: [], problems: [], repairs: [], ...more }
);

function planFor(user: User, more: Partial<ApplicationsSnapshot> = {}, publication?: Publication) {
  const snapshot = {
    ...{ clusterName: "main", cluster, databases: [], users: [user], configMap: undefined },
    ...{ report: report(), isReportDue: false, now: 0, ...more },
  };
  const [plan] = planObjects(snapshot, publication ?? { wanted: wantedOf([user]) });
  return plan!;
}

t.test("an object is Ready only while the primary's report covers it", async (t) => {
  const fresh = aUser("a");
  const ready = { ...fresh, status: planFor(fresh).status } as User;
  const edited = { ...ready, metadata: { ...ready.metadata, generation: 2 } };
  const problems = [{ uids: ["a"], reason: "StatementFailed" as const, message: "m" }];
  const gap = { report: undefined, isReportDue: true };
  const rotated = { wanted: wantedOf([fresh], wantedOf([fresh]), "2") };
  const failed = { failure: { reason: "ReconcileFailed", message: "m" } } as const;
  const rows: [string, User, Partial<ApplicationsSnapshot>, Publication?][] = [
    ["True Applied", fresh, {}],
    ["False Pending", fresh, { report: report({ revision: 99, problems }) }],
    ["False StatementFailed", ready, { report: report({ problems }) }],
    ["False Pending", ready, {}, rotated],
    ["Unknown ClusterNotReady", ready, { report: undefined }],
    ["True Applied", aUser("a", { xaRecover: true }), {}],
    ["False Pending", aUser("a", { grants: [{ access: "ChangeCapture" }] }), {}],
    ["True Applied", aUser("a", { grants: [{ access: "ChangeCapture" }] }), {
      report: report({ knowsChangeCapture: true }),
    }],
    ["True Applied", ready, gap],
    ["Unknown ClusterNotReady", fresh, gap],
    ["Unknown ClusterNotReady", edited, gap],
    ["Unknown ClusterNotReady", ready, gap, rotated],
    ["True Applied", ready, {}, failed],
    ["False ReconcileFailed", edited, {}, failed],
    ["False ReconcileFailed", ready, { report: report({ problems }) }, failed],
    ["False ReconcileFailed", ready, { report: undefined }, failed],
  ];
  for (const [index, [expected, user, snapshot, publication]] of rows.entries()) {
    const [condition] = planFor(user, snapshot, publication).status?.conditions ?? [];
    t.equal(`${condition?.status} ${condition?.reason}`, expected, `row ${index}`);
  }
  t.strictSame(planFor(ready).events, [], "no Event without a change");
  const repaired = { report: report({ repairs: [{ uid: "a", at: "t", what: "revoke SUPER" }] }) };
  const { events, status } = planFor(ready, repaired);
  t.match(events, [{ reason: "DriftRepaired", message: /revoke SUPER/ }]);
  t.strictSame(
    planFor({ ...ready, status } as User, repaired).events,
    [],
    "one Event for a repair",
  );
});

t.test("the finalizer stays until the drop is verified", async (t) => {
  const deleting = aUser("a", DELETE, DELETING);
  const rows: [boolean, User, Partial<ApplicationsSnapshot>][] = [
    [false, aUser("a"), {}],
    [true, aUser("a", DELETE), {}],
    [true, deleting, { report: report({ revision: 99 }) }],
    [true, deleting, { report: undefined }],
    [false, deleting, {}],
    [false, deleting, { report: undefined, cluster: undefined }],
    [false, aUser("a", {}, DELETING), { report: undefined }],
  ];
  for (const [index, [expected, user, snapshot]] of rows.entries()) {
    t.equal(planFor(user, snapshot).needsFinalizer, expected, `row ${index}`);
  }
});

t.test("deleting a Database at a standby queues no drop for its promotion", async (t) => {
  const source = { host: "old", credentialsSecret: { name: "login" } };
  const database = { ...aUser("d", DELETE, DELETING), kind: "Database" };
  const outcome = (enabled: boolean, role: "Active" | "Standby") => {
    const cluster = {
      ...aCluster({ replica: { enabled, source } }),
      status: { replica: { role } },
    };
    const objects = {
      cluster,
      databases: [database],
      users: [aUser("u", DELETE, DELETING)],
    } as never;
    const { databases, users } = decideAcceptance(objects, undefined);
    const { events, needsFinalizer } = planFor(aUser("u"), objects);
    const isReported = events.some(({ message }) => message.includes("database is kept"));
    return { drops: [databases.length, users.length], needsFinalizer, isReported };
  };
  const kept = { drops: [0, 1], needsFinalizer: false, isReported: true };
  t.strictSame(outcome(true, "Standby"), kept);
  t.strictSame(outcome(false, "Standby"), kept, "during a cut-over");
  t.strictSame(outcome(true, "Active"), kept, "during a demotion");
  t.strictSame(outcome(false, "Active"), {
    drops: [1, 1],
    needsFinalizer: true,
    isReported: false,
  });
});

t.test("a changed User postpones the poll of the Secrets by one reconcile", async (t) => {
  let now = 0;
  const reads: string[] = [];
  const get = ({ name }: { name: string }) => {
    reads.push(name.replace("-connection", ""));
    return Promise.resolve({ metadata: { name } });
  };
  const tracker = new UserSecretTracker(
    { client: { of: () => ({ get }) }, clock: { monotonic: () => now } } as never,
  );
  const readsFor = async (...users: User[]) => {
    const accepted = decideAcceptance({ cluster, databases: [], users }, undefined).users;
    await tracker.refresh(cluster, accepted, new AbortController().signal);
    return reads.splice(0);
  };
  const old = { ...aUser("old"), status: { observedGeneration: 1 } };
  await readsFor(old);
  now += POLL_INTERVAL_MS;
  t.strictSame(await readsFor(old), ["old"], "without a change");
  now += POLL_INTERVAL_MS;
  t.strictSame(await readsFor(old, aUser("new")), ["new"]);
  t.strictSame(await readsFor(old, aUser("new")), ["old", "new"], "even if changes continue");
});

t.test("a User cannot take the name of one of its Cluster's Secrets", async (t) => {
  const users = ["main-exporter", "main-operator-ca", "log-agent"].map((name) =>
    aUser(name, { secret: { name } })
  );
  t.strictSame(
    [...decideAcceptance({ cluster, databases: [], users }, undefined).refusals.keys()],
    ["main-exporter", "main-operator-ca"],
  );
});

t.test("a warning is a condition while it holds, and an Event once", async (t) => {
  const warned = { report: report({ notes: [{ uids: ["a"], reason: "Warning", message: "m" }] }) };
  const { events, status } = planFor(aUser("a"), warned);
  t.match(findCondition(status?.conditions, "Warning"), { status: "True", message: "m" });
  t.match(events, [{ reason: "Applied" }, { reason: "NeedsAttention" }]);
  const user = { ...aUser("a"), status } as User;
  t.strictSame(planFor(user, warned).events, []);
  t.equal(planFor(user).status?.conditions?.length, 3);
  t.match(planFor(aUser("a", DELETE, DELETING), warned), {
    needsFinalizer: false,
    events: [{ reason: "Deleting", message: "m" }],
  });
});

t.test("a database's origin outlasts reports and the ConfigMap, until a drop is acknowledged", async (t) => {
  let previous: WantedApplications | undefined;
  const step = (reported?: DatabaseOrigin, metadata = {}, status = {}, revision = 999) => {
    const acceptance = decideAcceptance({
      cluster,
      databases: [{ ...aUser("d", {}, metadata), status }],
      users: [],
    }, previous);
    const latest = report({ revision, origins: reported && { d: reported } });
    previous = buildWantedApplications({
      clusterUid: "c",
      acceptance,
      passwords: new Map(),
      previous,
      report: latest,
      now: 100,
    });
    return previous.databases[0]!;
  };
  const acknowledge = (value?: string) => ({
    annotations: { [ACKNOWLEDGE_DROP_ANNOTATION]: value },
  });
  t.has(step(), { origin: "Unknown" });
  t.has(step("Created"), { origin: "Created", since: 100 });
  t.has(step(), { origin: "Created" });
  previous = { ...previous!, restoreUid: "another" };
  t.has(step(), { origin: "Existing" }, "after a Restore");
  const { droppedAt, origin } = step("Dropped");
  previous = { ...previous!, clusterUid: "another" };
  t.has(planFor({ ...aUser("d"), status: { origin } } as User, { cluster: undefined }, {}).status, {
    origin,
  }, "without a Cluster");
  t.has(step("Created", acknowledge("an earlier drop")), { origin: "Dropped" });
  previous = undefined;
  t.has(step(undefined, {}, { droppedAt, origin }), { origin: "Dropped", droppedAt });
  t.has(step("Dropped", acknowledge(droppedAt)), { origin: "Unknown" });
  t.has(step("Dropped", acknowledge(droppedAt), {}, 100), { origin: "Unknown" }, "an older report");
});
