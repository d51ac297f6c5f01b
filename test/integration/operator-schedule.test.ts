// A schedule's weekly restore test and its check of bases, on a real API server with the shipped
// permissions. The test writes what finished Backups and Jobs would report; no Job runs.

import t from "tap";
import type { Backup } from "../../src/api/backup/backup.ts";
import type { BackupSchedule, ScheduleStatus } from "../../src/api/backup/backup-schedule.ts";
import { damageOf } from "../../src/api/backup/damage.ts";
import { clusterStorageRoot } from "../../src/api/backup/log-archive.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { backups, backupSchedules } from "../../src/api/group.ts";
import { jobs, pods } from "../../src/api/kinds.ts";
import { SCHEDULE_LABEL } from "../../src/api/labels.ts";
import { formatTime } from "../../src/base/clock.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(600_000);
const WAIT_MS = 60_000;
const apiVersion = "mysql.oracle.com/v1alpha1";
const backupTemplate = { cluster: { name: "main" }, storageProvider: { s3: { bucket: "b" } } };
const world = await World.start(t);
const { client } = world;
const namespace = await world.namespace("schedule");
const nightly = { namespace, name: "nightly" };
const statusPatch = (status: object) => ({ body: { status }, subresource: "status" });

async function untilStatus(
  what: string,
  holds: (status: ScheduleStatus) => unknown,
): Promise<ScheduleStatus> {
  let status: ScheduleStatus = {};
  await waitFor(what, WAIT_MS, async () => {
    status = (await client.of(backupSchedules).get(nightly, LIMIT))?.status ?? {};
    return Boolean(holds(status)) || JSON.stringify(status);
  });
  return status;
}

// The objects are as an earlier release has left them, before this operator starts.
const now = formatTime(Date.now());
const root = clusterStorageRoot("", (await world.create(namespace, { members: 1 })).metadata);
const base = `${root}/backups/full-1`;
for (const name of ["full", "differential"]) {
  const metadata = { namespace, name, labels: { [SCHEDULE_LABEL]: "nightly" } };
  const backup: Backup = { apiVersion, kind: "Backup", metadata, spec: backupTemplate };
  await client.of(backups).create(backup, LIMIT);
  const complete = {
    type: "Complete",
    status: "True",
    reason: "Stored",
    message: "",
    lastTransitionTime: now,
  };
  const status = {
    conditions: [complete],
    outcome: { location: `${root}/backups/${name}-1` },
    timeCompleted: now,
    ...(name === "differential" && { base }),
  };
  await client.of(backups).patch(metadata, statusPatch(status), LIMIT);
}
const schedule: BackupSchedule = {
  apiVersion,
  kind: "BackupSchedule",
  metadata: nightly,
  spec: { schedule: "@yearly", backupTemplate },
};
await client.of(backupSchedules).create(schedule, LIMIT);
await client.of(backupSchedules).patch(nightly, statusPatch({ lastBackup: now }), LIMIT);
world.operator(t);

await t.test("an existing schedule gets a time for its first restore test", async (t) => {
  const status = await untilStatus("the times", (one) => one.nextDrill && one.nextBaseCheck);
  t.ok(Date.parse(status.nextDrill ?? "") > Date.parse(now));
  t.equal((await client.of(backupSchedules).get(nightly, LIMIT))?.spec?.drill, undefined);
});

await t.test("a quota delays the test, says so, and leaves the backups healthy", async (t) => {
  type Quota = KubeObject & { spec: object; status?: { used?: object } };
  const quotas = client.of<Quota>({
    group: "",
    version: "v1",
    kind: "ResourceQuota",
    plural: "resourcequotas",
    namespaced: true,
  });
  const metadata = { namespace, name: "team" };
  const spec = { hard: { "count/jobs.batch": "0" } };
  await quotas.create({ apiVersion: "v1", kind: "ResourceQuota", metadata, spec }, LIMIT);
  await waitFor(
    "the quota's status",
    WAIT_MS,
    async () => (await quotas.get(metadata, LIMIT))?.status?.used !== undefined || "none",
  );
  await client.of(backupSchedules).patch(nightly, statusPatch({ nextDrill: now }), LIMIT);
  const verified = (status: ScheduleStatus) => findCondition(status.conditions, "Verified");
  const refused = await untilStatus(
    "the refusal",
    (one) => verified(one)?.reason === "DrillFailed",
  );
  t.match(verified(refused)?.message, /could not start: .*exceeded quota.*set spec.drill to never/);
  t.equal(findCondition(refused.conditions, "Healthy")?.status, "True");
  t.strictSame([refused.nextDrill, refused.lastDrill], [now, undefined]);
  await quotas.delete(metadata, {}, LIMIT);
  const started = await untilStatus("the test", ({ lastDrill }) => lastDrill === now);
  t.ok(Date.parse(started.nextDrill ?? "") > Date.parse(now));
  const made = (await world.list(jobs, namespace)).map(({ metadata }) => metadata.name);
  t.equal(made.filter((name) => name.startsWith("nightly-drill-")).length, 1);
});

await t.test("a lost base marks its differential", async (t) => {
  await client.of(backupSchedules).patch(nightly, statusPatch({ nextBaseCheck: now }), LIMIT);
  const findPod = async () =>
    (await world.list(pods, namespace)).find(({ metadata, spec }) =>
      metadata.name.startsWith("nightly-bases-") && !spec.schedulingGates?.length
    );
  await waitFor("the check's Pod", WAIT_MS, async () => await findPod() !== undefined || "none");
  const terminated = { exitCode: 0, message: "[0]" };
  const container = {
    name: "find-lost",
    image: "i",
    imageID: "",
    ready: false,
    restartCount: 0,
    state: { terminated },
  };
  const ended = statusPatch({ phase: "Succeeded", containerStatuses: [container] });
  await client.of(pods).patch((await findPod())!.metadata, ended, LIMIT);
  t.strictSame(
    (await untilStatus("the result", ({ lostBases }) => lostBases)).lostBases?.locations,
    [base],
  );
  await waitFor("both Backups are damaged", WAIT_MS, async () => {
    const damages = (await world.list(backups, namespace)).map(damageOf);
    return damages.every((one) => one?.includes(`${base} has lost objects`)) || String(damages);
  });
});

await t.test("drill: never turns the tests off, and is the only value for dumps", async (t) => {
  const change = (spec: object) =>
    client.of(backupSchedules).patch(nightly, { body: { spec } }, LIMIT);
  await change({ drill: "never" });
  await untilStatus("no next test", ({ nextDrill }) => nextDrill === undefined);
  await change({ backupTemplate: { executor: { mysqldump: { databases: [{ name: "shop" }] } } } });
  await t.rejects(change({ drill: "@weekly" }), { message: /needs a physical backup/ });
});

await t.test("the API server refuses fullEvery for volume snapshots", async (t) => {
  const change = (spec: object) =>
    client.of(backupSchedules).patch(nightly, { body: { spec } }, LIMIT);
  const executor = { mysqldump: null, physical: { volumeSnapshotClassName: "local" } };
  await change({ backupTemplate: { executor } });
  await t.rejects(change({ fullEvery: "7d" }), { message: /cannot be a differential backup/ });
});
