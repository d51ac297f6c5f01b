// A BackupSchedule with an archive: unscheduled backups, mismatches, and restore tests that replay
// logs.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { renderRecoveryPoint } from "../../../../src/api/backup/recovery-point.ts";
import { UNSCHEDULED_BACKUP_ANNOTATION } from "../../../../src/controllers/schedule/history.ts";
import { aJob, aTry, type End } from "../job-builders.ts";
import { aBackup, archiving, cluster as plain, type Given, NOW, pass, ROOT } from "./builders.ts";

const MINUTE = 60_000;
const backups = ["08", "09", "10"].map((day) => aBackup(day, "Complete"));
const ELSEWHERE = { storageProvider: { s3: { bucket: "logs" } } };
const restoredAt = (at: string) => ({ bootstrap: { groupName: "h", at } });
const gapAt = (at: string) =>
  archiving("NoBackup", { recoveryWindow: { epoch: "g-0", latest: at, gap: { at, cause: "" } } });

t.test("each cause of NoBackup triggers only one unscheduled backup", async (t) => {
  const first = pass({ backups, cluster: archiving("NoBackup") });
  t.equal(
    first.plan.actions[0]?.object.metadata.annotations?.[UNSCHEDULED_BACKUP_ANNOTATION],
    "g-0",
  );
  let { status } = first;
  let now = NOW;
  const steps: [string, Cluster, number][] = [
    ["it did not help", archiving("NoBackup"), 0],
    ["the agent restarts", archiving("ArchiveUnconfirmed"), 0],
    ["and reports the same", archiving("NoBackup"), 0],
    ["the cause is gone", archiving("Archived"), 0],
    ["a new gap", archiving("NoBackup"), 1],
    ["a gap from before that backup", gapAt("2026-01-10T13:30:00Z"), 0],
    ["a gap from during that backup", gapAt("2026-01-10T13:41:00Z"), 1],
    ["the same gap", gapAt("2026-01-10T13:41:00Z"), 0],
    ["a new epoch", archiving("NoBackup", restoredAt("2026-01-10T14:50:00Z")), 1],
    ["the Cluster is recreated", archiving("NoBackup", restoredAt("2026-01-10T15:10:00Z")), 1],
    ["and still lacks one", archiving("NoBackup", restoredAt("2026-01-10T15:10:00Z")), 0],
  ];
  for (const [name, cluster, count] of steps) {
    now += 20 * MINUTE;
    const seen = pass({ backups, cluster, now, status });
    t.equal(seen.made.length, count, name);
    status = seen.status;
  }
});

t.test("an unscheduled backup starts at once, unless another backup may close the gap", async (t) => {
  const cluster = archiving("NoBackup");
  const slow = aBackup("10", "Complete");
  const justDone = { ...slow, status: { ...slow.status, timeCompleted: "2026-01-10T11:59:50Z" } };
  const alias = { storageProvider: { s3: { bucket: "b", endpoint: "s3.other-name" } } };
  const NEW = ["create nightly-20260110120000"];
  const failedAt = (lastTransitionTime: string) =>
    archiving(
      "NoBackup",
      { conditions: [{ ...cluster.status?.conditions?.[0], lastTransitionTime }] } as never,
    );
  const earlier = { ...slow, status: { ...slow.status, timeCompleted: "2026-01-10T11:55:00Z" } };
  const recent = { backups: [earlier], last: "2026-01-10T11:54:00Z" };
  const rows: [string, Given, string[]][] = [
    ["at once after a gap", { ...recent, cluster: failedAt("2026-01-10T11:59:00Z") }, NEW],
    ["not if the last one may close the gap", {
      ...recent,
      cluster: failedAt("2026-01-10T11:55:10Z"),
    }, []],
    ["not while one runs", { cluster, backups: [aBackup("10")] }, []],
    ["not before the agent has seen a slow one", { cluster, backups: [justDone] }, []],
    ["not in place of a regular one", { cluster, last: "2026-01-09T03:00:00Z" }, [
      "create nightly-20260110030000",
    ]],
    ["at once after a Restore", {
      cluster: archiving("NoBackup", restoredAt("2026-01-10T11:59:00Z")),
      last: "2026-01-10T11:55:00Z",
    }, NEW],
    ["if the endpoints may be one service", { cluster: archiving("NoBackup", {}, alias) }, NEW],
  ];
  for (const [name, given, made] of rows) t.strictSame(pass(given).made, made, name);
});

t.test("a schedule reports that it does not match the archive", async (t) => {
  const useless = pass({ backups, cluster: archiving("NoBackup", {}, ELSEWHERE) });
  t.strictSame([useless.made, useless.warnings], [[], ["ArchiveElsewhere"]]);
  t.match(useless.healthy, {
    status: "False",
    reason: "ArchiveElsewhere",
    message: /bucket b,.* bucket logs/,
  });
  const copy = pass({ backups, cluster: archiving("Archived", {}, ELSEWHERE) });
  t.match(
    copy,
    { healthy: { status: "True" }, matches: { reason: "ArchiveElsewhere" } },
    "a second copy",
  );
  const open = pass({
    backups,
    cluster: archiving("Archived", {}, { encryptionKeySecret: undefined }),
  });
  t.strictSame(open.warnings, ["ArchiveNotEncrypted"]);
  t.equal(open.healthy?.status, "True", "a running pairing continues");
  const clearAndFar = archiving("Archived", {}, { ...ELSEWHERE, encryptionKeySecret: undefined });
  t.equal(pass({ backups, cluster: clearAndFar }).matches?.reason, "ArchiveNotEncrypted");
  const refused = pass({
    last: "2026-01-09T03:00:00Z",
    cluster: archiving("Archived", {}, { encryptionKeySecret: undefined }),
  });
  t.strictSame([refused.made, refused.healthy?.reason], [[], "InvalidSpec"], "a new one does not");
  t.equal(pass({ backups, cluster: archiving("Archived") }).matches?.status, "True");
  t.strictSame(pass({ backups }).warnings, [], "without an archive");
});

const recoveryWindow = {
  epoch: "g-0",
  earliest: "2026-01-09T02:59:00Z",
  latest: "2026-01-10T11:59:00Z",
};
const archived = archiving(
  "Archived",
  { recoveryWindow },
  { encryptionKeySecret: { name: "log-key" } },
);
const spec = { drill: "0 4 * * *" };
const drill = (given: Given = {}) => pass({ spec, backups, cluster: archived, ...given });

function drillJob(given: Given = {}, end: End = "running"): Job {
  const job = drill(given).plan.actions[0]?.object as Job;
  return { ...job, status: aJob("", end).status ?? {} };
}

function programsOf({ spec }: Job): string[] {
  const { containers = [], initContainers = [] } = spec.template?.spec ?? {};
  return [...initContainers, ...containers].map(({ args = [] }) => args.join(" "))
    .filter((line) => line.startsWith("backup ")).map((line) =>
      line.split(/ --(?!path|until)/)[0] ?? ""
    );
}

t.test("a restore test replays the archive that continues its backup", async (t) => {
  const job = drillJob();
  const target = `--path ${ROOT}/backups/p-10-1 --until latest`;
  t.strictSame(programsOf(job), [`backup restore ${target}`, `backup replay ${target}`]);
  const { volumes = [] } = job.spec.template?.spec ?? {};
  t.ok(volumes.find(({ name }) => name === "data")?.ephemeral, "on a scratch volume");
  t.notOk(volumes.some((volume) => volume.persistentVolumeClaim), "and on no member's");
  const secrets = volumes.map(({ secret }) => secret?.secretName);
  t.ok(secrets.includes("key") && secrets.includes("log-key"), "with both keys");
  const others: [string, Cluster][] = [
    ["no archive", plain],
    ["an archive elsewhere", archiving("Archived", {}, ELSEWHERE)],
    ["a later epoch", archiving("Archived", restoredAt("2026-01-10T11:00:00Z"))],
    ["another Cluster of that name", {
      ...archived,
      metadata: { ...archived.metadata, uid: "new" },
    }],
  ];
  for (const [name, cluster] of others) {
    t.strictSame(programsOf(drillJob({ cluster })), [
      `backup restore --path ${ROOT}/backups/p-10-1`,
    ], name);
  }
});

t.test("Verified names the time reached, or the refusal, and outlasts the Job", async (t) => {
  const lastDrill = "2026-01-10T04:00:00Z";
  const point = renderRecoveryPoint({ time: "2026-01-10T03:59:50Z" });
  const jobs = [drillJob({}, "complete")];
  const passed = drill({ lastDrill, jobs, pods: [aTry("restore", 1, [0, point])] });
  const message = /Backup nightly-20260110030000 and replayed the archive to 2026-01-10T03:59:50Z$/;
  t.match(passed.verified, { status: "True", message });
  const next = aJob("nightly-drill-20260111040000");
  for (const later of [jobs, [], [next]]) {
    t.strictSame(drill({ status: passed.status, jobs: later }).verified, passed.verified);
  }
  const pods = [aTry("restore", 1, [1, "the archive has a gap"])];
  const refused = drill({ lastDrill, jobs: [drillJob({}, "failed")], pods });
  t.match(refused.verified, { status: "False", reason: "DrillFailed", message: /has a gap$/ });
  t.strictSame(refused.warnings, ["DrillFailed"]);
  t.strictSame(drill({ status: refused.status }).verified, refused.verified);
  const retrying = drill({ status: passed.status, jobs: [drillJob()], pods });
  t.match(retrying.verified, {
    status: "False",
    message: /retrying after the error: the archive has a gap/,
  });
});

t.test("restore tests alternate between both ends of the recovery window", async (t) => {
  const dayOf = (given: Given) => /p-(\d+)-1/.exec(programsOf(drillJob(given))[0] ?? "")?.[1];
  const afterNewest = { status: { lastVerifiedFrom: "Newest" as const } };
  t.equal(dayOf({ jobs: [drillJob({}, "complete")] }), "09", "the oldest inside the window");
  t.equal(dayOf({ ...afterNewest, jobs: [drillJob(afterNewest, "complete")] }), "10");
  t.equal(
    dayOf({ ...afterNewest, jobs: [drillJob(afterNewest, "failed")] }),
    "09",
    "until it passes",
  );
  const expiring = { ...spec, retention: { keepLast: 1 } };
  t.equal(dayOf({ ...afterNewest, spec: expiring }), "10", "never one that is being removed");
  t.strictSame(drill({ jobs: [drillJob()] }).made, [], "one at a time");
});
