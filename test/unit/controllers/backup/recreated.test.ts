// What a recreated Backup makes of its check.

import t from "tap";
import { parseBackupSpec } from "../../../../src/api/backup/backup.ts";
import { RECORD_ANNOTATION } from "../../../../src/api/labels.ts";
import { planBackup } from "../../../../src/controllers/backup/plan.ts";
import { aJob, aTry } from "../job-builders.ts";
import { backupTemplate as spec, statefulSet } from "../schedule/builders.ts";

const pathOf = (cluster: string) => `db.${cluster}.0a1b2c3d/backups/20260101T030000Z-11111111`;
const location = `${pathOf("main")}-22222222`;

function plan(recorded: object, changes: object = {}) {
  const record = JSON.stringify({ uid: "old", name: "b", status: recorded });
  const metadata = { name: "b", uid: "new", annotations: { [RECORD_ANNOTATION]: record } };
  const backup = { apiVersion: "v", kind: "Backup", metadata, spec };
  const parsed = parseBackupSpec(spec);
  return planBackup({ backup, parsed, statefulSet, jobs: [], pods: [], missing: [], ...changes });
}

function checked(result: object, end: "complete" | "failed" = "complete") {
  const job = aJob("b-check", end);
  job.spec.template = plan({ outcome: { location } }).create!.spec.template;
  const exit: [number, string] = end === "complete" ? [0, JSON.stringify(result)] : [1, "403"];
  return { jobs: [job], pods: [aTry("inspect", 1, exit)] };
}

t.test("a recreated Backup is complete only after its check, and keeps every verdict", async (t) => {
  const stored = { outcome: { location }, path: "db.other.0a1b2c3d/backups/x" };
  const doubt = { level: "doubtful", cause: "c" };
  const rejected = { distrust: { level: "rejected", cause: "c", location, marked: true } };
  const other = { outcome: { location: `${pathOf("main")}-33333333` } };
  const rows: [string, ReturnType<typeof plan>, object][] = [
    ["the check starts", plan(stored), { reason: "Running", create: { kind: "Job" } }],
    ["a Secret is missing", plan(stored, { missing: ["m"] }), { reason: "ReferenceMissing" }],
    ["no Cluster", plan(stored, { statefulSet: undefined }), { reason: "ClusterNotReady" }],
    ["others are ahead", plan(stored, { isQueued: true }), { message: /queued/ }],
    ["another Cluster's", plan({ outcome: { location: pathOf("x") } }), { reason: "Refused" }],
    ["an unreadable storage", plan(stored, checked({}, "failed")), { reason: "Retrying" }],
    ["the data is gone", plan(stored, checked({ problem: "p" })), { reason: "Refused" }],
    ["an edit during the check", plan(other, checked({})), { reason: "Refused" }],
    ["a forged path", plan(stored, checked({})), { status: { path: pathOf("main") } }],
    ["a later mark", plan(stored, checked({ distrust: doubt })), {
      status: { distrust: { ...doubt, marked: true }, conditions: [{ reason: "Distrusted" }] },
    }],
    ["a rejection", plan(rejected, checked({})), {
      status: { distrust: { level: "rejected", marked: false } },
    }],
  ];
  for (const [name, seen, expected] of rows) t.match(seen, expected, name);
});
