// Features are turned off in the middle of their work, and on again, on a real API server. The test
// plays the agents and the Jobs' Pods.

import t from "tap";
import { backups, backupSchedules, clusters, restores, users } from "../../src/api/group.ts";
import { configMaps, jobs, pods, roles, secrets, statefulSets } from "../../src/api/kinds.ts";
import {
  ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION,
  DROP_FINALIZER,
  REPLACE_CA_ANNOTATION,
  RESTORE_ANNOTATION,
} from "../../src/api/labels.ts";
import { cluster, replica, stagingOf, STANDBY, storageProvider } from "./operator-staging.ts";
import { LIMIT, World } from "./operator-world.ts";

t.setTimeout(900_000);
const world = await World.start(t);
const { client } = world;
const {
  annotate,
  approveReclone,
  create,
  createCluster,
  finishJob,
  main,
  startCluster,
  storeBackup,
  until,
} = stagingOf(world);
let operator = world.operator(t);

async function select(features: string): Promise<void> {
  await operator.stop();
  operator = world.operator(t, [`--features=${features}`]);
}

/** Everything that the members and their agents depend on. */
async function inputsOfMembers(namespace: string): Promise<unknown[]> {
  return [
    (await world.list(statefulSets, namespace)).map(({ spec }) => spec),
    (await world.list(pods, namespace)).map(({ metadata }) => metadata.uid),
    await world.list(configMaps, namespace),
    await world.list(roles, namespace),
    await world.list(secrets, namespace),
  ];
}

await startCluster(
  "standby",
  { replica, archive: { storageProvider } },
  { replica: { ...STANDBY, state: "Following" } },
);

await startCluster("users");
await create(users, "users", { cluster, deletionPolicy: "Delete" });
await until(users, "users", new RegExp(DROP_FINALIZER));
await until(configMaps, "users", /main-applications/);

await startCluster("restore");
await storeBackup("restore");
await create(restores, "restore", { cluster, backup: { name: "shop" } });

await startCluster("reclone", { replica }, { replica: { ...STANDBY, state: "SourceLogsPurged" } });
await approveReclone("reclone");

await createCluster("init", { initFrom: { location: { storageProvider, path: "x/backups/1" } } });
await createCluster("copy", { replica, initFrom: { source: {} } });

const INTERRUPTED = ["restore", "reclone", "init", "copy"];
for (const namespace of INTERRUPTED) await until(jobs, namespace, /"name":"restore"/);
const before = { standby: await inputsOfMembers("standby"), users: await inputsOfMembers("users") };
await select("core");

await t.test("no member starts on a volume that a Job was filling", async (t) => {
  for (const namespace of INTERRUPTED) {
    await world.untilCondition(namespace, "Stalled", "True FeatureDisabled");
    await finishJob(namespace, "restore", { time: "2026-01-02T00:00:00Z", gtidExecuted: "u:1-5" });
    const [statefulSet] = await world.list(statefulSets, namespace);
    t.equal(statefulSet?.spec.replicas ?? 0, 0, namespace);
  }
  t.equal((await world.cluster("restore")).metadata.annotations?.[RESTORE_ANNOTATION], "shop");
});

await t.test("an archiving standby is unchanged, and its status stays current", async (t) => {
  const { message } = await world.untilCondition("standby", "Applied", "False FeatureDisabled");
  t.match(message, /"archive" is off.*"standby" is off/);
  await world.untilCondition("standby", "Ready", "True StandbyOnline");
  await world.pretendOnline("standby", "main-0", {
    role: "primary",
    archive: "the bucket is gone",
    replica: { ...STANDBY, state: "SourceLogsPurged" },
  });
  await world.untilCondition("standby", "Archiving", "False ArchiveLate");
  await world.untilCondition("standby", "Replicating", "False SourceLogsPurged");
  t.equal((await world.cluster("standby")).status?.plans, undefined, "no reclone is offered");
  t.strictSame(await inputsOfMembers("standby"), before.standby);
});

await t.test("the warning about backups ends when it is acknowledged", async (t) => {
  await until(clusters, "users", /No more backups are taken/);
  const { status } = await world.cluster("users");
  await annotate("users", { [ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION]: status?.backupsTurnedOffAt });
  await until(clusters, "users", /^(?!.*No more backups are taken)/);
  t.equal((await world.cluster("users")).status?.backupsTurnedOffAt, status?.backupsTurnedOffAt);
});

await t.test("the deletion of a User and the replacement of the CA wait", async (t) => {
  await client.of(users).delete({ namespace: "users", name: "shop" }, {}, LIMIT);
  await annotate("users", { [REPLACE_CA_ANNOTATION]: "prepare" });
  await until(clusters, "users", /connection Secrets cannot be updated/);
  await world.untilCondition("users", "Applied", "False FeatureDisabled");
  t.strictSame((await world.list(users, "users"))[0]?.metadata.finalizers, [DROP_FINALIZER]);
  t.strictSame(await inputsOfMembers("users"), before.users);
});

await t.test("a Restore or reclone that cannot proceed stops no member", async (t) => {
  await startCluster("early");
  await annotate("early", { [RESTORE_ANNOTATION]: "shop" });
  const body = { status: { reclone: { plan: "abc", generation: 1, state: "Running" } } };
  await client.of(clusters).patch(main("early"), { body, subresource: "status" }, LIMIT);
  await until(clusters, "early", /Restore shop cannot finish.*reclone cannot finish/);
  t.equal((await world.list(statefulSets, "early"))[0]?.spec.replicas, 1);
});

await t.test("each feature alone finishes its own work, and no other", async (t) => {
  await select("standby");
  for (const namespace of ["reclone", "copy"]) await until(pods, namespace, /"name":"main-0"/);
  t.equal((await world.cluster("reclone")).status?.reclone?.state, "Copied");
  for (const namespace of ["restore", "init"]) {
    await until(clusters, namespace, /"applications","verify"/);
    await world.untilCondition(namespace, "Stalled", "True FeatureDisabled");
  }
  await select("backups");
  for (const namespace of ["restore", "init"]) {
    await until(pods, namespace, /"name":"main-0"/);
    t.equal((await world.cluster(namespace)).status?.restoredTo?.gtidExecuted, "u:1-5", namespace);
  }
});

await t.test("with only backups, no dump or point-in-time recovery starts", async (t) => {
  const dump = {
    cluster,
    storageProvider,
    executor: { mysqldump: { databases: [{ name: "shop" }] } },
  };
  await create(backups, "users", dump);
  await create(backupSchedules, "users", { schedule: "0 3 * * *", backupTemplate: dump });
  await create(restores, "users", { cluster, until: { latest: true } });
  await until(backups, "users", /add dumps.*BackupsDisabled/);
  await until(backupSchedules, "users", /add dumps.*BackupsDisabled/);
  await until(restores, "users", /add archive.*Refused/);
  t.strictSame(await world.list(jobs, "users"), []);
});

await t.test("with all features, everything that waited continues", async (t) => {
  await select("all");
  await until(jobs, "users", /shop-backup/);
  await until(backupSchedules, "users", /^(?!.*BackupsDisabled)/);
  await until(configMaps, "users", /"drop\\":true/);
  await until(secrets, "users", /next\.key/);
  await world.untilCondition("users", "Applied", "True AsExpected");
  t.equal((await world.cluster("users")).status?.disabledFeatures, undefined);
  await operator.stop();
});
