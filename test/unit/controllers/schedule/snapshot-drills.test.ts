// Restore tests of volume snapshots: the Job, the choice, the deadline and the resulting damage.

import t from "tap";
import { describeSnapshotDamage } from "../../../../src/api/backup/damage.ts";
import type { Job, Pod } from "../../../../src/api/kinds.ts";
import { controllerRef } from "../../../../src/api/owner.ts";
import { formatTime } from "../../../../src/base/clock.ts";
import { deriveDamage, SNAPSHOT_LOST } from "../../../../src/controllers/backup/damage.ts";
import { withFailedWrite } from "../../../../src/controllers/schedule/plan.ts";
import { findAwaitedClaim } from "../../../../src/controllers/schedule/snapshot-drills.ts";
import { aCluster, bootstrapped, DATA_VOLUME } from "../cluster/builders.ts";
import { aJob, aTry } from "../job-builders.ts";
import {
  archiving,
  aSchedule,
  aSnapshotBackup,
  type Given,
  NOW,
  pass,
  ROOT,
  snapshotTemplate,
} from "./builders.ts";

const backup = aSnapshotBackup("10");
const FOLDER = `${ROOT}/backups/p-10-1`;
const DUE = "2026-01-10T11:00:00Z";
const run = (given: Given) =>
  pass({ spec: { backupTemplate: snapshotTemplate }, backups: [backup], ...given });
const jobOf = (given: Given = {}) =>
  run({ status: { nextDrill: DUE }, ...given }).plan.actions[0]?.object as Job | undefined;
const job = jobOf()!;
job.metadata.uid = "uid-of-job";

t.test("a test copies the snapshot and checks its pages, with or without a replay", async (t) => {
  for (
    const [given, until] of [[{}, ""], [{ cluster: archiving("Archived") }, "latest"]] as const
  ) {
    const { containers, volumes } = jobOf(given)!.spec.template.spec!;
    const expected =
      `replay --path ${FOLDER} --until ${until} --snapshot ${FOLDER} --check-pages true`;
    t.match(containers[0]?.args?.join(" "), expected);
    const sources = volumes?.flatMap((one) => one.ephemeral?.volumeClaimTemplate?.spec ?? []);
    t.match(sources, [{ dataSource: { name: "snapshot-10" } }]);
  }
});

t.test("a lost snapshot, or one of another series, is not tested", async (t) => {
  const cluster = aCluster({ ...DATA_VOLUME, version: "8.4" }, bootstrapped({}));
  const of = (version: string) => ({ ...backup, status: { ...backup.status, version } });
  const rows = [
    ["the same series", of("8.4.3-commercial"), "10"],
    ["another series", of("8.0.40"), "09"],
    ["lost", aSnapshotBackup("10", SNAPSHOT_LOST), "09"],
    ["damaged in an earlier test", aSnapshotBackup("10", "a page"), "10"],
  ] as const;
  for (const [name, newest, day] of rows) {
    const { annotations } = jobOf({ cluster, backups: [aSnapshotBackup("09"), newest] })!.metadata;
    t.equal(annotations?.["mysql.oracle.com/drill-backup"], `nightly-202601${day}030000`, name);
  }
  t.equal(jobOf({ backups: [aSnapshotBackup("10", SNAPSHOT_LOST)] }), undefined);
});

t.test("only the claim of the test's own waiting Pod is read", async (t) => {
  const pod = (phase: string, ownerReferences = [controllerRef(job)]) =>
    ({
      metadata: { name: "p", ownerReferences },
      spec: job.spec.template.spec,
      status: { phase },
    }) as Pod;
  const names = [pod("Pending"), pod("Failed"), pod("Pending", [])]
    .map((one) => findAwaitedClaim(job, [one]));
  t.strictSame(names, ["p-data", undefined, undefined]);
});

function afterFailure(metadata: object, pods: Pod[] = []) {
  const { status: failure } = aJob("", "failed", "DeadlineExceeded");
  const failed = { ...job, metadata: { ...job.metadata, ...metadata }, status: failure };
  const { status, verified } = run({ jobs: [failed], pods, lastDrill: DUE });
  return { verified, damage: deriveDamage(backup, { schedules: [aSchedule({}, status)] }) };
}

t.test("a test without a volume fails after an hour", async (t) => {
  const requested = { "volume.kubernetes.io/storage-provisioner": "ebs.csi.aws.com" };
  const waiting = (
    minutes: number,
    phase: string,
    annotations: object = requested,
    jobs = [job],
  ) => {
    const metadata = { annotations, creationTimestamp: formatTime(NOW - minutes * 60_000) };
    return run({ jobs, testClaim: { metadata, status: { phase } } as never }).plan;
  };
  t.strictSame([waiting(59, "Pending").actions, waiting(61, "Bound").actions], [[], []]);
  for (const [annotations, isDamaged] of [[requested, true], [{}, false]] as const) {
    const plan = waiting(60, "Pending", annotations);
    const [action] = plan.actions;
    t.match(action, { type: "patch", body: { spec: { activeDeadlineSeconds: 1 } } });
    const metadata = { ...job.metadata, ...action?.body?.metadata };
    t.strictSame(waiting(61, "Pending", annotations, [{ ...job, metadata }]).actions, []);
    const { damage, verified } = afterFailure(metadata);
    t.match(verified, {
      reason: "DrillFailed",
      message: /gave no volume within 60 minutes\. Check/,
    });
    t.equal(damage !== undefined, isDamaged);
    const error = new Error("conflict");
    t.strictSame(withFailedWrite(plan, aSchedule({}), { action: action!, error }), {
      ...plan,
      error,
    });
  }
});

t.test("a damaged page makes the Backup damaged, and another failure does not", async (t) => {
  const damageAfter = (error: string) => afterFailure({}, [aTry("restore", 1, [1, error])]).damage;
  t.match(
    damageAfter(describeSnapshotDamage(FOLDER, "has a page that is damaged: page 4 of shop/a.ibd")),
    /a restore test failed at .* has a page that is damaged/,
  );
  t.equal(damageAfter("the storage does not answer"), undefined);
});
