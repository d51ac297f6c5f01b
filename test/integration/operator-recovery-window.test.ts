// The recovery window, retention and drills on a real API server, with the shipped permissions. The
// test writes what agents and finished Backups would report; no Job runs.

import t from "tap";
import type { Backup } from "../../src/api/backup/backup.ts";
import type { BackupSchedule } from "../../src/api/backup/backup-schedule.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { backups, backupSchedules, clusters } from "../../src/api/group.ts";
import { jobs, pods } from "../../src/api/kinds.ts";
import { SCHEDULE_LABEL } from "../../src/api/labels.ts";
import { clusterStorageRoot } from "../../src/api/backup/log-archive.ts";
import { formatTime } from "../../src/base/clock.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const LIMIT_MS = 60_000;
const apiVersion = "mysql.oracle.com/v1alpha1";
const storageProvider = { s3: { bucket: "b" } };
const backupTemplate = { cluster: { name: "main" }, storageProvider };
const volumeClaimTemplate = { spec: { resources: { requests: { storage: "1Gi" } } } };

t.test("the recovery window is published, and retention keeps the backups that are in use", async (t) => {
  const world = await World.start(t);
  const { client } = world;
  const namespace = await world.namespace("window");
  world.operator(t);
  const spec = { members: 1, volumeClaimTemplate, archive: { storageProvider } };
  const root = clusterStorageRoot("", (await world.create(namespace, spec)).metadata);
  await waitFor(
    "a Pod",
    LIMIT_MS,
    async () => (await world.list(pods, namespace)).length > 0 || "none",
  );
  const now = Date.now();
  // Creation times are rounded down to seconds, and retention keeps backups older than the group.
  await world.pretendBootstrapped(namespace, now - 10_000);
  const restoredTo = { time: formatTime(now) };
  const patch = { body: { status: { restoredTo } }, subresource: "status" };
  await client.of(clusters).patch({ namespace, name: "main" }, patch, LIMIT);
  const archived = { epoch: "g-0", earliest: formatTime(now), latest: formatTime(now) };
  await world.pretendOnline(namespace, "main-0", { role: "primary", archived });
  await world.untilCondition(namespace, "Archiving", "True Archived");
  await world.pretendOnline(namespace, "main-0", { role: "primary", archive: "503" });
  await world.untilCondition(namespace, "Archiving", "False ArchiveLate");
  t.match((await world.cluster(namespace)).status, { recoveryWindow: archived, restoredTo });

  const names = ["used", "expired", "newest"];
  for (const [index, name] of names.entries()) {
    const metadata = { namespace, name, labels: { [SCHEDULE_LABEL]: "nightly" } };
    // Of a Cluster that does not exist, so that the operator starts no Job for it.
    const backup: Backup = {
      apiVersion,
      kind: "Backup",
      metadata,
      spec: { ...backupTemplate, cluster: { name: "none" } },
    };
    await client.of(backups).create(backup, LIMIT);
    // The operator's first write would replace the conditions below. The CRD gives every Backup a
    // default status, so only the conditions show that this write is done.
    await waitFor(`the operator's conditions of ${name}`, LIMIT_MS, async () => {
      const { status } = await client.of(backups).get(metadata, LIMIT) ?? {};
      return status?.conditions !== undefined || JSON.stringify(status);
    });
    const time = formatTime(now + (index + 1) * 1000 - 5_000);
    const complete = {
      type: "Complete",
      status: "True",
      reason: "Stored",
      message: "",
      lastTransitionTime: time,
    };
    const path = `${root}/backups/${name}`;
    const status = {
      conditions: [complete],
      path,
      outcome: { location: `${path}-1` },
      timeCompleted: time,
    };
    await client.of(backups).patch(metadata, { body: { status }, subresource: "status" }, LIMIT);
  }
  const other = await world.namespace("other");
  const location = { storageProvider, path: `${root}/backups/used-1` };
  await world.create(other, { volumeClaimTemplate, initFrom: { location } });
  await world.untilCondition(other, "Ready", "False Restoring");

  const metadata = { namespace, name: "nightly" };
  const schedule: BackupSchedule = {
    ...{ apiVersion, kind: "BackupSchedule", metadata },
    spec: { schedule: "@yearly", retention: { keepLast: 1 }, backupTemplate },
  };
  await client.of(backupSchedules).create(schedule, LIMIT);
  // Each kind has its own watch, so the operator may see the schedule before the newest Backup.
  await waitFor("the newest Backup in the schedule's status", LIMIT_MS, async () => {
    const { status } = await client.of(backupSchedules).get(metadata, LIMIT) ?? {};
    return status?.lastComplete === formatTime(now - 2_000) || JSON.stringify(status);
  });
  const drills = { body: { spec: { drill: "* * * * *" } } };
  await client.of(backupSchedules).patch(metadata, drills, LIMIT);
  // The first drill is due at the next full minute.
  await waitFor("the schedule's status", 60_000 + LIMIT_MS, async () => {
    const { status } = await client.of(backupSchedules).get(metadata, LIMIT) ?? {};
    return findCondition(status?.conditions, "MatchesArchive")?.status === "True" &&
        status?.lastDrill !== undefined ||
      JSON.stringify(status);
  });
  const made = await world.list(jobs, namespace);
  const removals = made.map(({ metadata }) => metadata.name).filter((name) =>
    name.endsWith("-removal")
  );
  t.strictSame(
    removals,
    ["expired-removal"],
    "a backup that another namespace is restoring is kept",
  );
  const drill = made.find(({ metadata }) => metadata.name.startsWith("nightly-drill-"));
  t.match(
    drill?.spec.template?.spec?.containers[0]?.args?.join(" "),
    /^backup replay .*newest-1 --until latest/,
  );
});
