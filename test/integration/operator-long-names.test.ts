// The longest name of every kind, in the longest namespace that suits it, on a real API server. An
// object either gets its Jobs, Pods, Secrets and Events, or stalls and says why.

import t from "tap";
import { type Condition, findCondition } from "../../src/api/conditions.ts";
import {
  backups,
  backupSchedules,
  clusters,
  databases,
  restores,
  users,
} from "../../src/api/group.ts";
import {
  configMaps,
  events,
  type Job,
  jobs,
  pods,
  secrets,
  services,
  statefulSets,
} from "../../src/api/kinds.ts";
import { VERIFY_ANNOTATION } from "../../src/api/labels.ts";
import * as names from "../../src/api/names.ts";
import {
  renderSearchJob,
  renderTargetCheckJob,
  renderUndoJob,
} from "../../src/controllers/undo/jobs.ts";
import { recloneJobName } from "../../src/controllers/standby/reclone.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import type { ResourceType } from "../../src/kube/resource.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const TIMEOUT_MS = 60_000;
const storageProvider = {
  s3: { bucket: "backups", region: "any", endpoint: "http://127.0.0.1:1" },
};
const volumeClaimTemplate = { spec: { resources: { requests: { storage: "1Gi" } } } };
const cluster = { name: "c".repeat(names.MAX_CLUSTER_NAME_LENGTH) };
const backupSpec = { cluster, storageProvider };

/** Names without dots, and with a dot wherever a cut may fall. */
const namesOf = (letter: string, length: number): string[] => [
  letter.repeat(length),
  `${letter}.`.repeat(length).slice(0, length - 1) + letter,
  letter + `${letter}.`.repeat(length).slice(0, length - 2) + letter,
];

t.setTimeout(600_000);
const world = await World.start(t);
const { client } = world;
const namespace = await world.namespace("n".repeat(60));
const operator = world.operator(t);

function create<T extends KubeObject>(
  type: ResourceType<T>,
  name: string,
  spec: object,
): Promise<T> {
  const metadata = { namespace, name };
  const object = { apiVersion: "mysql.oracle.com/v1alpha1", kind: type.kind, metadata, spec };
  return client.of(type).create(object as unknown as T, LIMIT);
}

async function find<T extends KubeObject>(
  type: ResourceType<T>,
  what: string,
  matches: (object: T) => boolean,
): Promise<T> {
  let found: T | undefined;
  await waitFor(`${type.kind}: ${what}`, TIMEOUT_MS, async () => {
    found = (await world.list(type, namespace)).find(matches);
    return found !== undefined || JSON.stringify(operator.lines.slice(-5));
  });
  return found as T;
}

const ownedBy = <T extends KubeObject>(type: ResourceType<T>, owner: KubeObject, end = "") =>
  find(
    type,
    `one of ${owner.kind} ${owner.metadata.name}`,
    ({ metadata }) =>
      metadata.ownerReferences?.[0]?.uid === owner.metadata.uid && metadata.name.includes(end),
  );
const podOfJobOf = async (owner: KubeObject, end = "") =>
  await ownedBy(pods, await ownedBy(jobs, owner, end));
const eventOf = ({ metadata: { name, uid } }: KubeObject) =>
  find(events, `one of ${name}`, ({ involvedObject }) => involvedObject.uid === uid);

/** Returns the reason and message of a stalled object. */
async function whyStalled<T extends KubeObject>(type: ResourceType<T>, object: T): Promise<string> {
  const conditionsOf = (one: T) =>
    (one as { status?: { conditions?: Condition[] } }).status?.conditions;
  const stalled = await find(
    type,
    `${object.metadata.name} stalls`,
    (one) =>
      one.metadata.uid === object.metadata.uid &&
      findCondition(conditionsOf(one), "Stalled")?.status === "True",
  );
  const { message, reason } = findCondition(conditionsOf(stalled), "Stalled") ?? {};
  return `${reason}: ${message}`;
}

async function completeBackup(backup: KubeObject): Promise<void> {
  const pod = await podOfJobOf(backup);
  const message = JSON.stringify({
    location: `x/backups/${backup.metadata.uid}`,
    instance: `${cluster.name}-0`,
    version: "9.7.4",
    bytes: 1,
    storedBytes: 1,
    completedAt: new Date().toISOString(),
  });
  const state = { terminated: { exitCode: 0, message } };
  const container = {
    name: "backup",
    image: "x",
    imageID: "x",
    ready: false,
    restartCount: 0,
    state,
  };
  const body = { status: { phase: "Succeeded", containerStatuses: [container] } };
  await client.of(pods).patch(pod.metadata, { body, subresource: "status" }, LIMIT);
  await find(
    backups,
    "it is complete",
    ({ metadata, status }) =>
      metadata.uid === backup.metadata.uid &&
      findCondition(status?.conditions, "Complete")?.status === "True",
  );
}

const main = await create(clusters, cluster.name, {
  members: 2,
  volumeClaimTemplate,
  archive: { storageProvider },
});

await t.test("Cluster", async (t) => {
  await t.rejects(create(clusters, `${cluster.name}c`, {}), /more than 52 characters/);
  await t.rejects(create(clusters, "a.b", {}), /metadata\.name/);
  const at = new Date().toISOString();
  const bootstrap = {
    instance: `${cluster.name}-0`,
    serverUuid: "u",
    intentAt: at,
    groupName: "g",
    at,
  };
  for (const role of ["primary", "secondary"] as const) {
    const name = names.podName(cluster.name, role === "primary" ? 0 : 1);
    await find(pods, name, ({ metadata }) => metadata.name === name);
    await world.pretendOnline(namespace, name, { role });
  }
  const patch = { body: { status: { bootstrap } }, subresource: "status" };
  await client.of(clusters).patch(main.metadata, patch, LIMIT);
  await find(clusters, "it is online", ({ status }) => status?.onlineMembers === 2);
  t.ok(await eventOf(main));

  const body = { metadata: { annotations: { [VERIFY_ANNOTATION]: "1" } } };
  await client.of(clusters).patch(main.metadata, { body }, LIMIT);
  t.ok(await podOfJobOf(main, "-verify-"), "a comparison");
  const initFrom = { location: { storageProvider, path: "x/backups/1" } };
  const copy = await create(clusters, "d".repeat(52), {
    members: 1,
    volumeClaimTemplate,
    initFrom,
  });
  t.ok(await podOfJobOf(copy), "spec.initFrom");
});

await t.test("the plugin's Jobs, and the names of those that are rarely needed", async (t) => {
  const current = await world.cluster(namespace, cluster.name);
  const statefulSet = await ownedBy(statefulSets, main);
  const primary = await ownedBy(pods, statefulSet);
  const until = { latest: true } as const;
  const search = renderSearchJob(current, statefulSet, []) as Job;
  const rare = namesOf("x", 253).flatMap((name, index) => {
    const owner = { name, uid: `0000000${index}` };
    return [
      names.backupJobName(owner, 1),
      names.backupJobName(owner, 100),
      names.backupChoiceJobName(owner),
      names.backupDeletionJobName(owner),
      names.backupCheckJobName(owner),
      names.backupMarkJobName(owner),
      names.restoreTestJobName(owner, "2026-01-02T03:04:05Z"),
    ];
  });
  const all = [
    search,
    renderTargetCheckJob(current, statefulSet, { until }),
    renderUndoJob(current, statefulSet, { gtids: "", primary, until }),
    ...[...rare, recloneJobName(cluster.name, "0123456789")]
      .map((name) => ({ ...search, metadata: { namespace, name } })),
  ];
  // The client needs a name, and some of these Jobs have only a generateName.
  const request = {
    what: "create a Job",
    method: "POST",
    path: `/apis/batch/v1/namespaces/${namespace}/jobs`,
    query: {},
    headers: { "content-type": "application/json" },
  } as const;
  const before = (await world.list(jobs, namespace)).map(({ metadata }) => metadata.uid);
  for (const job of all) await client.raw({ ...request, body: JSON.stringify(job) }, LIMIT);
  const created = (await world.list(jobs, namespace))
    .filter(({ metadata }) => !before.includes(metadata.uid));
  t.equal(created.length, all.length);
  for (const job of created) t.ok(await ownedBy(pods, job), job.metadata.name);
});

await t.test("Backup", async (t) => {
  for (const name of namesOf("b", 253)) {
    const backup = await create(backups, name, backupSpec);
    await completeBackup(backup);
    t.ok(await eventOf(backup));
  }
});

await t.test("BackupSchedule", async (t) => {
  const spec = { schedule: "0 3 1 1 *", backupTemplate: backupSpec };
  for (const name of namesOf("s", 63)) {
    const schedule = await create(backupSchedules, name, spec);
    await completeBackup(
      await find(backups, name, ({ metadata }) => metadata.name.startsWith(name)),
    );
    t.ok(await eventOf(schedule));
  }
  const schedule = await create(backupSchedules, "s".repeat(253), spec);
  t.match(await whyStalled(backupSchedules, schedule), /^InvalidSpec: .*more than 63 characters/);
});

await t.test("Database and User", async (t) => {
  for (const [index, name] of namesOf("a", 253).entries()) {
    const spec = { cluster, name: `shop${index}` };
    const database = await create(databases, name, spec);
    const uid = database.metadata.uid ?? "";
    t.ok(
      await find(configMaps, "it lists the Database", (one) => JSON.stringify(one).includes(uid)),
    );
    t.ok(await ownedBy(secrets, await create(users, name, { ...spec, secret: { name } })));
  }
  for (const [index, name] of namesOf("u", 242).entries()) {
    const secret = await ownedBy(
      secrets,
      await create(users, name, { cluster, name: `u${index}` }),
    );
    t.equal(secret.metadata.name, `${name}-connection`);
  }
  const name = "v".repeat(243);
  const user = await create(users, name, { cluster, name: "v" });
  t.match(await whyStalled(users, user), /^InvalidSpec: .*242 characters.*spec\.secret\.name/);
  t.ok(await eventOf(user));
  const unnamed = /^InvalidSpec: metadata\.name cannot be the name in MySQL/;
  t.match(await whyStalled(users, await create(users, "w".repeat(253), { cluster })), unnamed);
  t.match(await whyStalled(databases, await create(databases, name, { cluster })), unnamed);
});

await t.test("Restore", async (t) => {
  const [, backup = ""] = namesOf("b", 253);
  const [, name = ""] = namesOf("r", 253);
  const restore = await create(restores, name, { cluster, backup: { name: backup } });
  t.ok(await podOfJobOf(restore));
  t.ok(await eventOf(restore));
});

await t.test("the API server has refused no write", async (t) => {
  const refusals = operator.lines.map((line) => JSON.stringify(line));
  t.strictSame(refusals.filter((line) => /is invalid|event refused/.test(line)), []);
});

await t.test("a new Cluster is refused if its Services would stop kube-proxy", async (t) => {
  const longer = await world.namespace("n".repeat(61));
  const metadata = { namespace: longer, ...cluster };
  const object = { apiVersion: "mysql.oracle.com/v1alpha1", kind: "Cluster", metadata, spec: {} };
  await client.of(clusters).create(object, LIMIT);
  await waitFor("the refusal", TIMEOUT_MS, async () => {
    const { conditions } = (await client.of(clusters).get(metadata, LIMIT))?.status ?? {};
    const { message = "none" } = findCondition(conditions, "Stalled") ?? {};
    return /more than 112 characters/.test(message) || message;
  });
  t.strictSame(await world.list(services, longer), []);
});
