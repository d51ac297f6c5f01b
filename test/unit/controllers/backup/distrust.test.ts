// The verdict on a finished Backup, the Job that stores it, and what a schedule makes of it.

import t from "tap";
import { type Backup, parseBackupSpec } from "../../../../src/api/backup/backup.ts";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import {
  classifyNewBackup,
  describeUnmarkedBackups,
  distrustOf,
} from "../../../../src/controllers/backup/distrust.ts";
import { isMarkQueued, planMarking } from "../../../../src/controllers/backup/marking.ts";
import { withCloneWarning } from "../../../../src/controllers/jobs/doubts.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aBackup, cluster, pass, ROOT, statefulSet } from "../schedule/builders.ts";

const since = "2026-01-10T06:00:00Z";
const location = `${ROOT}/backups/p-09-1`;
const distrust = { level: "doubtful", cause: "main-1 differs", location } as const;
const REJECTED = aBackup(
  "09",
  "Failed",
  `Job j has copied main-1, but main-1 has errant transactions. Do not restore the copy at ${location}, and create another Backup`,
);

function stored(day: string, status: Backup["status"] = {}, message = ""): Backup {
  const backup = aBackup(day, "Complete", message);
  return { ...backup, status: { ...backup.status, instance: "main-1", ...status } };
}

function compared(names: string[], more: object = {}, status: object = {}): Cluster {
  const verification = {
    state: "Different",
    differing: names.map((name) => ({ name, since })),
    ...more,
  };
  return { ...cluster, status: { ...cluster.status, verification, ...status } };
}

t.test("distrustOf() judges a finished Backup", async (t) => {
  const tie = { sides: [["main-0"], ["main-1"]], since };
  const rows: [string, Backup, Cluster, string?][] = [
    ["nothing is known", stored("09"), cluster],
    ["its Job failed", aBackup("09", "Failed", "403"), compared(["main-1"])],
    ["0.4.0 rejected it", REJECTED, cluster, "rejected"],
    ["0.4.0 saw SchemasDiffer", stored("09", { mayLackTables: true }), cluster, "doubtful"],
    [
      "0.4.0 saw a differing standby",
      stored("09", {}, "The last comparison found that this standby differs from its source, so"),
      cluster,
      "doubtful",
    ],
    ["its member differs later", stored("09"), compared(["main-1"]), "doubtful"],
    ["its standby differs later", stored("09"), compared(["source"]), "doubtful"],
    ["a later comparison is a tie", stored("09"), compared([], { tie }), "doubtful"],
    ["another member differs", stored("09"), compared(["main-2"])],
    ["the data was equal in between", stored("09"), compared(["main-1"], { equalAt: since })],
    ["the data was replaced", stored("09"), compared(["main-1"], {}, { bootstrap: { at: since } })],
    ["the Cluster is repaired", stored("09", { distrust }), cluster, "doubtful"],
  ];
  for (const [name, backup, given, level] of rows) {
    const found = distrustOf(backup, given);
    t.strictSame([found?.level, found?.location], [level, level && location], name);
  }
});

t.test("a doubt about the entire Cluster reaches its new backups and its clones", async (t) => {
  const warned = (reason: string) => compared([], {}, { warnings: [{ reason, message: "" }] });
  const rows = [
    [compared([], { tie: { sides: [["main-0"], ["main-1"]], since } }), /without a majority/],
    [compared(["source"]), /differs from its source/],
    [warned("SchemasDiffer"), /SchemasDiffer/],
    [warned("SourceUnverified"), /SourceUnverified/],
  ] as const;
  const point = { time: since };
  for (const [cluster, cause] of rows) {
    t.match(classifyNewBackup("main-0", { cluster }), { level: "doubtful", cause });
    t.match(withCloneWarning(point, cluster), { warning: cause });
  }
  t.strictSame(withCloneWarning(point, compared(["main-1"])), point, "another member was cloned");
});

t.test("a Backup counts as marked only after its Job has succeeded", async (t) => {
  const backup = stored("09", { distrust });
  backup.metadata.uid = "u";
  const given = { backup, parsed: parseBackupSpec(backup.spec), cluster, statefulSet };
  const rows = [
    [{}, /is writing the mark$/, "create"],
    [{ missing: ["Secret db/keys does not exist"] }, /Secret db\/keys/, "wait"],
    [{ statefulSet: undefined }, /without Cluster main: write it yourself/, "wait"],
    [{ jobs: [aJob("m")] }, /Job m is writing/, "wait"],
    [{ jobs: [aJob("m", "failed")], pods: [aTry("mark", 1, [1, "403"])] }, /failed: 403/, "wait"],
    [{ jobs: [aJob("m", "complete")] }, /^The storage records/, "done"],
  ] as const;
  for (const [changes, message, step] of rows) {
    const plan = planMarking({ ...given, jobs: [], pods: [], missing: [], ...changes }, distrust);
    t.match(plan.message, message);
    t.equal(plan.distrust.marked ? "done" : plan.create ? "create" : "wait", step);
  }
});

t.test("a schedule's four newest Backups are marked first", async (t) => {
  const all = ["04", "05", "06", "07", "08"].map((day) => stored(day, { distrust }));
  t.strictSame(all.map((one) => isMarkQueued(one, all)), [true, false, false, false, false]);
});

t.test("a restore waits only for a mark that its Job would need", async (t) => {
  const waits = (backup: Backup) =>
    [ROOT, location, `${ROOT}/backups/other`].map((path) =>
      describeUnmarkedBackups([backup], path).length
    );
  t.strictSame(waits(REJECTED), [1, 1, 0]);
  t.strictSame(waits(stored("09", { distrust })), [1, 1, 0]);
  t.strictSame(waits(stored("09", { distrust: { ...distrust, marked: true } })), [0, 0, 0]);
});

t.test("a doubtful Backup does not displace the last good one", async (t) => {
  const backups = [stored("08", { instance: "main-2" }), stored("09")];
  const given = { backups, spec: { retention: { keepLast: 1 } } };
  const removal = "nightly-20260108030000-removal";
  t.strictSame(pass(given).made, [`create ${removal}`]);
  const differing = { ...given, cluster: compared(["main-1"]) };
  const { healthy, made, status } = pass(differing);
  t.strictSame([made, status.lastComplete], [[], "2026-01-08T03:00:00Z"]);
  t.match(healthy, { status: "False", message: /is doubtful, because it is a copy of main-1/ });
  const [drill] = pass({ ...differing, spec: { drill: "@daily" } }).plan.actions;
  t.equal(
    drill?.object.metadata.annotations?.["mysql.oracle.com/drill-backup"],
    "nightly-20260108030000",
  );
  t.strictSame(pass({ ...differing, jobs: [aJob(removal, "complete")] }).made, [
    "delete nightly-20260108030000",
  ], "a Backup whose data is already deleted does not stay");
});
