// What a reconcile of a BackupSchedule creates and reports in each situation.

import t from "tap";
import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { aCluster, DATA_VOLUME } from "../cluster/builders.ts";
import { aJob, aTry, type End } from "../job-builders.ts";
import {
  aBackup,
  archiving,
  aRestore,
  aSchedule,
  backupTemplate,
  type Given,
  pass,
  ROOT,
} from "./builders.ts";

const needing = archiving("NoBackup");

/** The restore test's Job, as the schedule creates it when that backup is the newest. */
function drillOf(day: string, end: End): Job {
  const { plan } = pass({ ...drill, backups: [aBackup(day, "Complete")] });
  const { metadata, spec } = plan.actions[0]?.object as Job;
  return { ...aJob(metadata.name, end), spec };
}

const leaving = (backup: Backup): Backup => (
  { ...backup, metadata: { ...backup.metadata, deletionTimestamp: "2026-01-10T11:00:00Z" } }
);

const YESTERDAY = "2026-01-09T03:00:00Z";
const drill = { spec: { drill: "0 4 * * *" } };
const three = ["08", "09", "10"].map((day) => aBackup(day, "Complete"));
const retention = { spec: { retention: { keepLast: 2 } } };
const removal = (end: Parameters<typeof aJob>[1]): Job =>
  aJob("nightly-20260108030000-removal", end);

const justStarted = (job: Job): Job => (
  { ...job, metadata: { ...job.metadata, creationTimestamp: "2026-01-10T11:59:00Z" } }
);

t.test("planSchedule() creates due backups, restore tests and removals, and reports its health", async (t) => {
  const rows: [string, Given, string[], string][] = [
    ["nothing is due", { backups: three }, [], "Stored"],
    ["a backup is due", { last: YESTERDAY, backups: three.slice(0, 2) }, [
      "create nightly-20260110030000",
    ], "Stored"],
    [
      "the archive needs a backup",
      { backups: three, cluster: needing },
      ["create nightly-20260110120000"],
      "Stored",
    ],
    [
      "the archive needs a backup, and one has just been taken",
      { last: "2026-01-10T11:55:00Z", backups: three, cluster: needing },
      [],
      "Stored",
    ],
    ["several missed backups lead to one", { last: "2026-01-02T03:00:00Z" }, [
      "create nightly-20260110030000",
    ], "Running"],
    [
      "the previous backup still runs",
      { last: YESTERDAY, backups: [aBackup("09")] },
      [],
      "BackupLate",
    ],
    [
      "the previous backup is being deleted",
      { last: YESTERDAY, backups: [leaving(aBackup("09"))] },
      ["create nightly-20260110030000"],
      "BackupLate",
    ],
    [
      "the next backup has just been created",
      { backups: [...three, { ...aBackup("11"), status: {} }] },
      [],
      "Stored",
    ],
    [
      "the next backup waits for its Cluster",
      { backups: [...three, aBackup("11", undefined, "no member")] },
      [],
      "BackupLate",
    ],
    [
      "the starting deadline has passed",
      { last: YESTERDAY, spec: { startingDeadlineSeconds: 600 } },
      [],
      "BackupLate",
    ],
    ["suspended", { last: YESTERDAY, spec: { suspend: true } }, [], "Suspended"],
    [
      "the last backup has failed",
      { backups: [...three.slice(0, 2), aBackup("10", "Failed", "403")] },
      [],
      "BackupFailed",
    ],
    ["an invalid cron expression", { spec: { schedule: "soon" } }, [], "InvalidSpec"],
    [
      "a dump of a system database",
      {
        spec: {
          backupTemplate: {
            ...backupTemplate,
            executor: { mysqldump: { databases: [{ name: "mysql" }] } },
          },
        },
      },
      [],
      "InvalidSpec",
    ],
    [
      "a restore test is due",
      { ...drill, backups: three },
      ["create nightly-drill-20260110040000"],
      "Stored",
    ],
    [
      "the restore test has already started",
      { ...drill, backups: three, lastDrill: "2026-01-10T04:00:00Z" },
      [],
      "Stored",
    ],
    [
      "a restore test waits for a complete backup",
      { ...drill, backups: [aBackup("10", "Failed")] },
      [],
      "BackupFailed",
    ],
    [
      "a backup has expired",
      { ...retention, backups: three },
      ["create nightly-20260108030000-removal"],
      "Stored",
    ],
    [
      "an expired backup's files are being removed",
      { ...retention, backups: three, jobs: [justStarted(removal("running"))] },
      [],
      "Stored",
    ],
    ["an expired backup's files are gone", {
      ...retention,
      backups: three,
      jobs: [removal("complete")],
    }, [
      "delete nightly-20260108030000",
    ], "Stored"],
    [
      "an expired backup's files could not be removed",
      { ...retention, backups: three, jobs: [removal("failed")] },
      ["create retry-1-nightly-20260108030000-removal"],
      "RemovalFailed",
    ],
    [
      "a new Cluster starts from an expired backup",
      {
        ...retention,
        backups: three,
        clusters: [
          aCluster({ ...DATA_VOLUME, initFrom: { backup: { name: "nightly-20260108030000" } } }),
        ],
      },
      [],
      "Stored",
    ],
    [
      "a running Restore uses an expired backup",
      { ...retention, backups: three, restores: [aRestore("Running")] },
      [],
      "Stored",
    ],
    [
      "the Restore of an expired backup is complete",
      { ...retention, backups: three, restores: [aRestore("Complete")] },
      ["create nightly-20260108030000-removal"],
      "Stored",
    ],
    [
      "a restore test reads an expired backup",
      { ...retention, backups: three, jobs: [drillOf("08", "running")] },
      [],
      "Stored",
    ],
    [
      "the restore test of an expired backup has failed",
      { ...retention, backups: three, jobs: [drillOf("08", "failed")] },
      ["create nightly-20260108030000-removal"],
      "Stored",
    ],
    [
      "an expired backup stays if its Cluster's StatefulSet is gone",
      {
        ...retention,
        backups: three,
        statefulSet: undefined,
      },
      [],
      "Stored",
    ],
  ];
  for (const [name, given, made, reason] of rows) {
    const seen = pass(given);
    t.strictSame({ made: seen.made, reason: seen.healthy?.reason }, { made, reason }, name);
  }
});

t.test("the first backup starts at once, and is named after the schedule's creation time", async (t) => {
  const schedule = aSchedule({ drill: "never" });
  const { actions, handled } = pass({ schedule }).plan;
  t.match(actions, [{ object: { metadata: { name: "nightly-20260101100000" } } }]);
  t.strictSame(handled, {
    lastBackup: "2026-01-01T10:00:00Z",
    lastDrill: undefined,
    outOfTurnFor: undefined,
  });
});

t.test("the status shows the newest backup, the next due time, and the last restore test's result", async (t) => {
  const job = aJob("nightly-drill-20260110040000", "complete");
  const done = { ...job, status: { ...job.status, completionTime: "2026-01-10T04:02:00Z" } };
  const passed = pass({ spec: { drill: "0 0 1 6 *" }, backups: three, jobs: [done] });
  t.match(passed.status, {
    nextBackup: "2026-01-11T03:00:00Z",
    lastComplete: "2026-01-10T03:00:00Z",
    lastVerified: "2026-01-10T04:02:00Z",
  });
  t.equal(passed.verified?.reason, "DrillPassed");
  const pods = [aTry("initialize", 1, [1, "the data was last used by MySQL 9.7"])];
  const failed = pass({
    backups: three,
    pods,
    jobs: [aJob("nightly-drill-20260110040000", "failed")],
  });
  t.match(failed.verified, { reason: "DrillFailed", message: /: the data was last used/ });
  t.equal(pass({}).verified?.reason, "NoDrill");
});

t.test("a removal Job mounts the storage credentials, and the encryption key is optional", async (t) => {
  const backups = three.map((backup) =>
    ({ ...backup, spec: { ...backup.spec, encryptionKeySecret: { name: "gone" } } }) as Backup
  );
  const { plan } = pass({ ...retention, backups });
  const job = plan.actions[0]?.object as Job;
  const { containers = [], volumes = [] } = job.spec.template?.spec ?? {};
  const secretOf = (name: string) => volumes.find((volume) => volume.name === name)?.secret;
  t.match(secretOf("operator-storage-keys"), { secretName: "keys" });
  t.match(secretOf("operator-encryption"), { secretName: "gone", optional: true });
  t.match(containers[0]?.args?.slice(0, 4), ["backup", "remove", "--path", `${ROOT}/backups/p-08`]);
});

t.test("a name that cannot be a label is refused", async (t) => {
  const withName = (length: number) => {
    const schedule = aSchedule({});
    schedule.metadata.name = "n".repeat(length);
    const { made, status } = pass({ schedule });
    return [made.length, status.conditions?.find(({ type }) => type === "Stalled")?.status];
  };
  t.strictSame([withName(63), withName(64)], [[1, "False"], [0, "True"]]);
});

t.test("the last restore test names its Backup, and is forgotten with drill: never", async (t) => {
  const job = aJob("nightly-drill-20260110040000", "complete");
  job.metadata.annotations = { "mysql.oracle.com/drill-backup": "b" };
  const tested = pass({ spec: { drill: "@daily" }, jobs: [job] }).status;
  t.equal(tested.lastVerifiedBackup, "b");
  const { status } = pass({
    spec: { drill: "never" },
    status: { ...tested, lastVerified: "2026-01-10T04:02:00Z" },
  });
  t.strictSame([status.lastVerified, status.lastVerifiedBackup], [undefined, undefined]);
});
