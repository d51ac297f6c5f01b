// The steps of a snapshot Backup, the drivers that it accepts, and the choice of a snapshot.

import t from "tap";
import { type Backup, parseBackupSpec } from "../../../../src/api/backup/backup.ts";
import { SNAPSHOT_LABEL, type VolumeSnapshot } from "../../../../src/api/backup/volume-snapshot.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../../src/api/kinds.ts";
import { deriveBackupStatus, planBackup } from "../../../../src/controllers/backup/plan.ts";
import type { BackupReconcileInput } from "../../../../src/controllers/backup/snapshot.ts";
import { listSnapshotCandidates } from "../../../../src/controllers/backup/volume-snapshot/choice.ts";
import { describeUnsafeDriver } from "../../../../src/controllers/backup/volume-snapshot/drivers.ts";
import { planSnapshotDeletion } from "../../../../src/controllers/backup/volume-snapshot/objects.ts";
import { archiveSourceOf } from "../../../../src/controllers/jobs/restore-job.ts";
import { safety } from "../../../safety.ts";
import { aCluster, bootstrapped, DATA_VOLUME, liveObjects } from "../cluster/builders.ts";
import { aJob, aTry } from "../job-builders.ts";

const CREATED = "2026-01-02T03:04:05Z";
const NOW = Date.parse(CREATED) + 5_000;
const NAME = "hourly-11111111";
const UUID = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa";
const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };
const executor = { physical: { volumeSnapshotClassName: "fast" } };
const cluster = aCluster(
  { ...DATA_VOLUME, archive: { storageProvider } },
  bootstrapped({ onlineMembers: 3 }),
);
const statefulSet = liveObjects(cluster).find(({ kind }) => kind === "StatefulSet") as StatefulSet;
const root = archiveSourceOf(cluster)?.path;
const folder = `${root}/backups/x-1`;
const known = { name: NAME, takenAt: "2026-01-02T03:04:08Z", size: "5Gi", storageClassName: "ssd" };

const aBackup = (status?: object, spec = {}): Backup => ({
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind: "Backup",
  metadata: { name: "hourly", namespace: "db", uid: "11111111-2222", creationTimestamp: CREATED },
  spec: { cluster: { name: "main" }, storageProvider, executor, ...spec },
  status,
});

const aClaim = (driver?: string) => ({
  metadata: {
    name: "data-main-1",
    annotations: driver ? { "volume.kubernetes.io/storage-provisioner": driver } : {},
  },
  spec: { storageClassName: "ssd" },
  status: { capacity: { storage: "5Gi" } },
} as unknown as PersistentVolumeClaim);

const aSnapshot = (status?: object, metadata = {}) => ({
  metadata: {
    name: NAME,
    creationTimestamp: CREATED,
    annotations: { "mysql.oracle.com/backup-folder": folder },
    ownerReferences: [{ kind: "Backup" }],
    ...metadata,
  },
  spec: { source: { persistentVolumeClaimName: "data-main-1" } },
  status,
} as unknown as VolumeSnapshot);

function ended(name: string, container: string, result?: object) {
  const job = aJob(name, "complete");
  job.spec.template = { spec: { containers: [{ name: container }] } };
  return { jobs: [job], pods: result ? [aTry(container, 1, [0, JSON.stringify(result)])] : [] };
}

function pass(changes: Partial<BackupReconcileInput> = {}, now = NOW) {
  const backup = changes.backup ?? aBackup();
  const input = {
    ...{ backup, parsed: parseBackupSpec(backup.spec), cluster, statefulSet },
    ...{ missing: [], jobs: [], pods: [], donorClaim: aClaim("ebs.csi.aws.com"), ...changes },
  };
  const plan = planBackup(input, now);
  const writes = [
    ...(plan.records ?? []).map(({ object, type }) => `${type} ${object.metadata.name}`),
    ...plan.create ? [`Job ${plan.create.metadata.name}`] : [],
  ];
  return { ...plan, writes: writes.join(), derived: deriveBackupStatus(input, plan) };
}

const chosen = ended("hourly-backup", "donor", { donor: "main-1", folder });
const cut = { creationTime: CREATED };
const ready = { ...cut, readyToUse: true, restoreSize: "1Gi" };
const waiting = { ...chosen, backup: aBackup({ volumeSnapshot: known }) };
const proving = { ...waiting, volumeSnapshot: aSnapshot(ready) };
const result = {
  ...{ location: folder, instance: "main-1", version: "9.7.4" },
  ...{ bytes: 2 ** 30, storedBytes: 0, completedAt: "2026-01-02T03:05:00Z" },
};
const proven = { ...proving, ...ended("hourly-backup-proof-0", "restore", result) };

t.test("each state leads to the next step", async (t) => {
  const error = { error: { message: "the array is busy" } };
  const ownKey = aBackup(undefined, { encryptionKeySecret: { name: "own" } });
  const rows: [string, Partial<BackupReconcileInput>, string, string, RegExp][] = [
    ["the start", {}, "Running", "Job hourly-backup", /is taking the backup/],
    ["a key of its own", { backup: ownKey }, "Refused", "", /cannot encrypt a volume snapshot/],
    ["a member is chosen", chosen, "Running", `create ${NAME}`, /is preparing/],
    [
      "the choice is lost",
      ended("hourly-backup", "donor"),
      "Running",
      "Job hourly-backup-1",
      /Job/,
    ],
    [
      "an unknown driver",
      { ...chosen, donorClaim: aClaim("nfs.csi.k8s.io") },
      "Refused",
      "",
      /nfs/,
    ],
    ["no claim", { ...chosen, donorClaim: undefined }, "Refused", "", /has no volume claim/],
    ["no cut yet", { ...chosen, volumeSnapshot: aSnapshot() }, "Running", "", /is preparing/],
    ["an error", { ...chosen, volumeSnapshot: aSnapshot(error) }, "Retrying", "", /array is busy/],
    [
      "ready, but not recorded",
      { ...chosen, volumeSnapshot: aSnapshot(ready) },
      "Running",
      "",
      /./,
    ],
    ["ready", proving, "Running", "Job hourly-backup-proof-0", /is taking/],
    ["deleted", waiting, "JobFailed", "", /was deleted too early/],
    [
      "being deleted during the proof",
      { ...proven, volumeSnapshot: aSnapshot(ready, { deletionTimestamp: CREATED }) },
      "JobFailed",
      "",
      /was deleted too early/,
    ],
    [
      "the proof's result is lost",
      { ...proving, ...ended("hourly-backup-proof-0", "restore") },
      "Running",
      "Job hourly-backup-proof-1",
      /is taking/,
    ],
    ["proven", proven, "Stored", `patch ${NAME}`, /VolumeSnapshot hourly-1+\. .*only volume snap/],
  ];
  for (const [name, changes, reason, writes, message] of rows) {
    const plan = pass(changes);
    t.strictSame([plan.reason, plan.writes], [reason, writes], name);
    t.match(plan.message, message, `${name}: the message`);
  }
});

t.test("the cut has ten minutes, and the readiness a day", async (t) => {
  const at = (minutes: number, status?: object) =>
    pass({ ...chosen, volumeSnapshot: aSnapshot(status) }, NOW + minutes * 60_000).reason;
  t.strictSame([at(9), at(11)], ["Running", "JobFailed"]);
  t.strictSame([at(1400, cut), at(1441, cut)], ["Running", "JobFailed"]);
  t.equal(at(1441, ready), "Running", "an operator that was down does not discard a ready one");
});

t.test("the status has what a claim needs, and a time that follows the cut", async (t) => {
  const { derived } = pass({ ...chosen, volumeSnapshot: aSnapshot(ready) });
  t.strictSame(derived.volumeSnapshot, { ...known, takenAt: "2026-01-02T03:04:11Z" });
  t.match(pass(proven).derived, { volumeSnapshot: known, outcome: { location: folder } });
});

t.test("the proof recovers a copy with the binary log", async (t) => {
  const { initContainers = [], volumes = [] } = pass(proving).create?.spec.template.spec ?? {};
  t.match(volumes.find((one) => one.ephemeral)?.ephemeral?.volumeClaimTemplate?.spec, {
    dataSource: { kind: "VolumeSnapshot", name: NAME },
    storageClassName: "ssd",
    resources: { requests: { storage: "5Gi" } },
  });
  t.notOk(volumes.some((one) => one.persistentVolumeClaim?.claimName.startsWith("data-")));
  t.match(
    initContainers.at(-1)?.command?.[2],
    /--skip-log-bin.* --log-bin=binlog/,
    safety("it is on"),
  );
});

t.test("the warning ends with an upload", async (t) => {
  const upload = aBackup({ path: folder, outcome: { location: folder } }, { executor: undefined });
  t.equal(pass(proven).hasWarning, true);
  t.equal(pass({ ...proven, others: [upload] }).hasWarning, false);
});

t.test("only atomic drivers are accepted", async (t) => {
  const accepts = (driver?: string, more?: string[]) =>
    describeUnsafeDriver("main-1", aClaim(driver), more) === undefined;
  const drivers = ["rook-ceph.rbd.csi.ceph.com", "cephfs.csi.ceph.com", "hostpath.csi.k8s.io"];
  t.strictSame(drivers.map((one) => accepts(one)), [true, false, false]);
  t.ok(accepts("san.example.com", ["san.example.com"]));
  t.notOk(accepts(undefined), "a claim that was bound by hand names no driver");
});

t.test("only the operator's snapshots are deleted", async (t) => {
  t.strictSame(planSnapshotDeletion(aSnapshot(), ""), [], safety("another one stays"));
  t.equal(planSnapshotDeletion(aSnapshot({}, { labels: { [SNAPSHOT_LABEL]: "m" } }), "").length, 1);
});

t.test("the newest trusted snapshot before the target is proposed", async (t) => {
  const taken = (hour: number, more = {}, spec = {}) => {
    const volumeSnapshot = { name: `at-${hour}`, takenAt: `2026-01-02T0${hour}:00:00Z` };
    const gtidExecuted = `${UUID}:1-${hour}0`;
    return aBackup({ volumeSnapshot, gtidExecuted, outcome: { location: folder }, ...more }, spec);
  };
  const all = [
    taken(1),
    taken(3),
    taken(2),
    taken(4, { outcome: undefined }),
    taken(5, { conditions: [{ type: "Complete", reason: "Damaged", message: "lost" }] }),
    taken(6, { distrust: { level: "doubtful", cause: "", location: folder } }),
    taken(7, { outcome: { location: "db.main.00000000/backups/x-1" } }),
    taken(8, {}, { storageProvider: { persistentVolumeClaim: { claimName: "other" } } }),
  ];
  const names = (until: object, gtids?: string) =>
    listSnapshotCandidates(all, { cluster, until, gtids })
      .map(({ status }) => status?.volumeSnapshot?.name).join();
  t.equal(names({ latest: true }), "at-3,at-2,at-1");
  t.equal(names({ time: "2026-01-02T02:30:00Z" }), "at-2,at-1");
  t.equal(names({ gtid: `${UUID.toUpperCase()}:20` }), "at-1");
  t.equal(names({ gtid: `${UUID}:99` }, `${UUID}:25:99`), "at-2,at-1");
});
