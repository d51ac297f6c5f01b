// Schedules of volume snapshots: refusals, retention, and the lack of an upload.

import t from "tap";
import { findCondition } from "../../../../src/api/conditions.ts";
import { findBackupArchiveMismatches } from "../../../../src/controllers/backup/archive-match.ts";
import { planBase } from "../../../../src/controllers/schedule/differentials.ts";
import { withFailedWrite } from "../../../../src/controllers/schedule/plan.ts";
import { findExpiredBackups } from "../../../../src/controllers/schedule/retention.ts";
import { renderScratchRestoreJob } from "../../../../src/controllers/jobs/restore-job.ts";
import { snapshotSourceOf } from "../../../../src/controllers/jobs/snapshot-source.ts";
import { aCluster, DATA_VOLUME } from "../cluster/builders.ts";
import { aJob } from "../job-builders.ts";
import {
  aBackup,
  archiving,
  aSchedule,
  aSnapshotBackup,
  backupTemplate,
  cluster,
  type Given,
  NOW,
  pass,
  ROOT,
  snapshotTemplate,
  statefulSet,
} from "./builders.ts";

t.test("a schedule of snapshots refuses fullEvery and a key of its own", async (t) => {
  const keyed = (name: string) => ({
    backupTemplate: { ...snapshotTemplate, encryptionKeySecret: { name } },
  });
  const plain = { backupTemplate: snapshotTemplate };
  const own = /cannot encrypt a volume snapshot\. Leave it out/;
  const rows: [string, Given, RegExp?][] = [
    ["no key", { spec: plain, cluster: archiving("Archived") }],
    ["the archive's key", { spec: keyed("key"), cluster: archiving("Archived") }],
    ["another key", { spec: keyed("other"), cluster: archiving("Archived") }, own],
    ["a key without an archive", { spec: keyed("key") }, own],
    ["a key, before the Cluster exists", { spec: keyed("key"), cluster: undefined }],
    ["fullEvery", { spec: { ...plain, fullEvery: "7d" } }, /remove fullEvery or .*ClassName/],
  ];
  for (const [name, given, refusal] of rows) {
    const { healthy, made } = pass({ last: "2026-01-09T03:00:00Z", ...given });
    t.equal(made.length, refusal ? 0 : 1, name);
    if (refusal) t.match(healthy, { reason: "InvalidSpec", message: refusal }, name);
  }
});

t.test("only an uploading schedule takes the archive's extra backup", async (t) => {
  const counts = [backupTemplate, snapshotTemplate].map((backupTemplate) =>
    pass({ spec: { backupTemplate }, cluster: archiving("NoBackup") }).made.length
  );
  t.strictSame(counts, [1, 0]);
});

t.test("a snapshot is no base", async (t) => {
  const backups = [aBackup("08", "Complete"), aSnapshotBackup("09")];
  const spec = { backupTemplate, fullEvery: "7d" } as never;
  const annotations = planBase({ backups, cluster }, spec, { now: NOW, nextBackup: NOW });
  t.strictSame(Object.values(annotations), [`${ROOT}/backups/p-08-1`]);
});

t.test("keepLast counts no damaged snapshot, and no snapshot in place of an upload", async (t) => {
  const kinds = {
    u: (day: string) => aBackup(day, "Complete"),
    s: (day: string) => aSnapshotBackup(day),
    d: (day: string) => aSnapshotBackup(day, "it is damaged"),
  };
  // Oldest first, with keepLast 2. The result has the positions of the expired ones.
  const rows = { sss: "1", ssd: "", sssdd: "1", dss: "1", uuss: "", uuusss: "14", ssuu: "12" };
  for (const [history, expected] of Object.entries(rows)) {
    const backups = [...history].map((kind, index) => kinds[kind as "u"](`0${index + 1}`));
    const expired = findExpiredBackups(backups, { retention: { keepLast: 2 }, now: NOW });
    t.equal(expired.map((one) => backups.indexOf(one) + 1).sort().join(""), expected, history);
  }
});

const oldest = aSnapshotBackup("08");
const REMOVAL = "nightly-20260108030000-removal";
const removed = [aJob(REMOVAL, "complete")];
const aVolumeSnapshot = (metadata = {}) => ({
  apiVersion: "snapshot.storage.k8s.io/v1",
  kind: "VolumeSnapshot",
  metadata: {
    name: "snapshot-08",
    labels: { "mysql.oracle.com/snapshot-of": "main" },
    annotations: { "mysql.oracle.com/backup-folder": `${ROOT}/backups/p-08-1` },
    ...metadata,
  },
  spec: { source: {} },
});
const prune = (given: Given) =>
  pass({
    spec: { backupTemplate: snapshotTemplate, retention: { keepLast: 1 } },
    backups: [oldest, aSnapshotBackup("09")],
    leftSnapshots: [aVolumeSnapshot()],
    ...given,
  });

t.test("retention removes the manifest, the VolumeSnapshot and the Backup in turn", async (t) => {
  const backup = ["delete nightly-20260108030000"];
  const left = (metadata: object) => ({
    jobs: removed,
    leftSnapshots: [aVolumeSnapshot(metadata)],
  });
  const annotations = { "mysql.oracle.com/backup-folder": `${ROOT}/backups/p-09-1` };
  const rows: [string, Given, string[]][] = [
    ["at first, or after the Job has expired", {}, [`create ${REMOVAL}`]],
    ["the Job runs", { jobs: [aJob(REMOVAL, "running")] }, []],
    ["the manifest is gone", { jobs: removed }, ["delete snapshot-08"]],
    ["the snapshot is gone", { jobs: removed, leftSnapshots: [] }, backup],
    ["the snapshot lacks the label", left({ labels: {} }), backup],
    ["the snapshot is another backup's", left({ annotations }), backup],
  ];
  for (const [name, given, made] of rows) t.strictSame(prune(given).made, made, name);

  const { plan } = prune({ jobs: removed });
  const failure = { action: plan.actions[0]!, error: new Error("denied") };
  t.match(withFailedWrite(plan, aSchedule({}), failure), {
    pruned: { reason: "RemovalFailed", message: /snapshot-08 cannot be deleted: denied/ },
    handled: plan.handled,
  });
});

t.test("a recreated Backup deletes no snapshot while its original may run", async (t) => {
  const copy = structuredClone(oldest);
  copy.metadata.annotations = { "mysql.oracle.com/record": '{"uid":"other","name":"b"}' };
  copy.status!.path = "db.main.earlier/backups/p-08";
  const annotations = { "mysql.oracle.com/backup-folder": `${copy.status!.path}-1` };
  const given = {
    spec: { backupTemplate: snapshotTemplate, retention: { keepLast: 1 }, suspend: true },
    backups: [copy, aSnapshotBackup("09")],
    leftSnapshots: [aVolumeSnapshot({ annotations })],
    now: NOW + 40 * 86_400_000,
  };
  t.match(JSON.stringify(prune(given).plan.actions), /"remove".*"--recreation"/);
  const refused = prune({ ...given, jobs: [aJob(REMOVAL, "failed")] });
  t.strictSame(refused.made, [`create retry-1-${REMOVAL}`]);
  t.strictSame(prune({ ...given, jobs: removed }).made, ["delete snapshot-08"]);
});

t.test("a snapshot is kept from the moment that a Job or a new Cluster names it", async (t) => {
  const undo = renderScratchRestoreJob(
    { name: "main-undo-apply" },
    { cluster, clusterName: "main", template: statefulSet.spec.template },
    { ...snapshotTemplate, path: ROOT, snapshot: snapshotSourceOf(oldest) } as never,
  );
  const starting = (initFrom: object) => ({ clusters: [aCluster({ ...DATA_VOLUME, initFrom })] });
  const rows: [string, Given, boolean][] = [
    ["a Job without a Pod", { allJobs: [undo] }, true],
    ["a finished Job", { allJobs: [{ ...undo, status: removed[0]!.status }] }, false],
    ["initFrom.backup", starting({ backup: { name: oldest.metadata.name } }), true],
    ["initFrom.cluster", starting({ cluster: { name: "main" }, until: { latest: true } }), true],
  ];
  for (const [name, given, isKept] of rows) {
    for (const jobs of [[], removed]) {
      t.equal(prune({ ...given, jobs }).made.length, isKept ? 0 : 1, name);
    }
  }
});

t.test("a schedule warns while snapshots are the Cluster's only backups", async (t) => {
  const spec = { backupTemplate: snapshotTemplate };
  const upload = aBackup("07", "Complete");
  const foreign = { ...upload, status: { ...upload.status, path: "db.other.uid/backups/p" } };
  const damaged = { ...aSnapshotBackup("07", "it is damaged"), spec: backupTemplate };
  const rows: [string, Given, boolean][] = [
    ["no backup yet", { allBackups: [] }, false],
    ["only a snapshot", { allBackups: [oldest] }, true],
    ["an upload of any schedule", { allBackups: [oldest, upload] }, false],
    ["a failed upload", { allBackups: [oldest, aBackup("07", "Failed")] }, true],
    ["a damaged upload", { allBackups: [oldest, damaged] }, true],
    ["another Cluster's upload", { allBackups: [oldest, foreign] }, true],
    ["the uploading schedule", { allBackups: [oldest], spec: {} }, false],
  ];
  const warned = pass({ spec, allBackups: [oldest] }).status;
  for (const [name, given, warns] of rows) {
    t.strictSame(pass({ spec, ...given }).warnings, warns ? ["OnlySnapshots"] : [], name);
    const { status, warnings } = pass({ spec, ...given, status: warned });
    const condition = findCondition(status.conditions, "Warning");
    t.strictSame([condition?.status, warnings], [warns ? "True" : undefined, []], `then ${name}`);
  }
});

t.test("a snapshot with an inherited key is not reported as encrypted", async (t) => {
  const clear = archiving("Archived", {}, { encryptionKeySecret: undefined });
  const reasons = [backupTemplate, { ...backupTemplate, ...snapshotTemplate }]
    .map((spec) => findBackupArchiveMismatches(spec, clear).map(({ reason }) => reason));
  t.strictSame(reasons, [["ArchiveNotEncrypted"], []]);
});
