// What a reconcile of a Restore does in each situation, and the Job that it creates.

import t from "tap";
import { renderJobResult } from "../../../../src/api/backup/job-result.ts";
import type { Restore } from "../../../../src/api/backup/restore.ts";
import { isFinishedOrDeleting } from "../../../../src/controllers/jobs/job-controller.ts";
import { deriveRestoreStatus, planRestore } from "../../../../src/controllers/restore/plan.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { aCluster, DATA_VOLUME } from "../cluster/builders.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aBackup, aRestore, holds, MADE, snapshot } from "./builders.ts";

t.test("planRestore() gives the reason and message for each stage of loading a dump", async (t) => {
  const minutes = 60_000;
  const rows: [string, RestoreReconcileInput, string, RegExp, number?][] = [
    ["nothing blocks it", snapshot(), "Running", /^Job back-load is loading the dump$/],
    ["no Backup", snapshot({ backup: undefined }), "BackupNotReady", /db\/nightly does not exist/],
    [
      "the Backup is running",
      snapshot({ backup: aBackup(holds("Running")) }),
      "BackupNotReady",
      /not complete yet/,
    ],
    [
      "the Backup has failed",
      snapshot({ backup: aBackup(holds("Failed")) }),
      "Refused",
      /has failed.*Use another/,
    ],
    [
      "point-in-time recovery is requested for a dump",
      snapshot({ restore: aRestore({ until: { time: MADE } }) }),
      "Refused",
      /is a dump, which does not support point-in-time recovery: remove spec\.until/,
    ],
    ["no Cluster", snapshot({ cluster: undefined }), "ClusterNotReady", /db\/main does not exist/],
    [
      "no member is ONLINE",
      snapshot({ cluster: aCluster(DATA_VOLUME) }),
      "ClusterNotReady",
      /no ONLINE member/,
    ],
    ["a Secret is missing", snapshot({ missing: ["Secret x"] }), "ReferenceMissing", /Secret x/],
    [
      "the original operator started it",
      snapshot({ restore: aRestore({ scheduledMember: "main-0" }) }),
      "Refused",
      /another operator started this Restore/,
    ],
    [
      "it did not start within an hour",
      snapshot(),
      "Refused",
      /within an hour.*create another/,
      61,
    ],
    [
      "it waited for its Cluster for over an hour",
      snapshot({ cluster: undefined }),
      "Refused",
      /within an hour.*main does not exist/,
      61,
    ],
    [
      "a long load",
      snapshot({ jobs: [aJob("back-load")] }),
      "Running",
      /is loading the dump$/,
      600,
    ],
    [
      "the dump is loaded",
      snapshot({ jobs: [aJob("back-load", "complete")] }),
      "Loaded",
      /fully loaded/,
    ],
    [
      "the load fails",
      snapshot({
        jobs: [aJob("back-load", "failed")],
        pods: [aTry("load", 1, [1, "ERROR 1146 at line 3"])],
      }),
      "JobFailed",
      /partly loaded: ERROR 1146 at line 3\. Fix the cause and create another/,
    ],
    [
      "the Job refuses the dump before it loads anything",
      snapshot({
        jobs: [aJob("back-load", "failed")],
        pods: [
          aTry("load", 1, [
            1,
            renderJobResult({ data: "untouched" }, "the dump is damaged, so nothing was loaded."),
          ]),
        ],
      }),
      "JobFailed",
      /has failed: the dump is damaged, so nothing was loaded\. Fix the cause/,
    ],
    [
      "its Job was deleted",
      snapshot({ restore: aRestore({}, { timeStarted: MADE }) }),
      "JobFailed",
      /unknown how much was restored/,
    ],
  ];
  for (const [name, given, reason, message, after = 1] of rows) {
    const plan = planRestore(given, Date.parse(MADE) + after * minutes);
    t.equal(plan.reason, reason, name);
    t.match(plan.message, message, name);
    t.equal(plan.create !== undefined, name === "nothing blocks it", name);
  }
});

t.test("a dump is loaded once: its Job never retries, and is kept", async (t) => {
  const { create } = planRestore(snapshot(), Date.parse(MADE));
  t.equal(create?.spec.backoffLimit, 0);
  t.equal(create?.spec.podFailurePolicy, undefined, "an eviction starts no second load");
  t.equal(create?.spec.ttlSecondsAfterFinished, undefined);
  t.match(create?.spec.template?.spec?.containers[0]?.args, [
    ...["backup", "load", "--path", "main-nightly.20180101000000.sql.gz"],
  ]);
  const done = aJob("back-load", "complete");
  done.status = { ...done.status, completionTime: "2026-01-02T04:00:00Z" };
  t.strictSame(deriveRestoreStatus(snapshot({ jobs: [done] }), { reason: "Loaded" }), {
    timeStarted: "2026-01-02T03:04:06Z",
    timeCompleted: "2026-01-02T04:00:00Z",
    location: undefined,
    restoredTo: undefined,
  });
});

t.test("isFinishedOrDeleting() is true for a complete, failed or deleted Restore", async (t) => {
  const deleted = aRestore();
  deleted.metadata.deletionTimestamp = MADE;
  const rows: [string, Restore, boolean][] = [
    ["new", aRestore(), false],
    ["complete", aRestore({}, holds("Complete")), true],
    ["failed", aRestore({}, holds("Failed")), true],
    ["running", aRestore({}, holds("Running")), false],
    ["deleted", deleted, true],
  ];
  for (const [name, restore, expected] of rows) {
    t.equal(isFinishedOrDeleting(restore), expected, name);
  }
});

t.test("the Job gets the hash that the Backup recorded", async (t) => {
  const backup = aBackup({ ...holds("Complete"), sha256: "ab" });
  const { create } = planRestore(snapshot({ backup }), Date.parse(MADE));
  t.match(create?.spec.template?.spec?.containers?.[0]?.args?.join(" "), " --sha256 ab ");
});

t.test("a dump is loaded only into an active Cluster that is not being demoted", async (t) => {
  const source = { host: "old", credentialsSecret: { name: "login" } };
  const rows = [
    [true, "Standby", "Refused"],
    [true, "Active", "Refused"],
    [true, undefined, "Refused"],
    [false, "Standby", "Refused"],
    [false, undefined, "ClusterNotReady"],
    [false, "Active", "Running"],
  ] as const;
  for (const [enabled, role, reason] of rows) {
    const replica = role && { role, enabled, source: "", state: "Unknown" as const, message: "" };
    const cluster = aCluster(
      { replica: { enabled, source } },
      { ...snapshot().cluster?.status, replica },
    );
    const plan = planRestore(snapshot({ cluster }), Date.parse(MADE));
    t.strictSame([plan.reason, plan.create !== undefined], [reason, reason === "Running"]);
  }
});

t.test("a rename reaches the Job, or is refused", async (t) => {
  const plan = (to: string, more = {}) =>
    planRestore(
      snapshot({ restore: aRestore({ rename: [{ from: "a", to }] }), ...more }),
      Date.parse(MADE),
    );
  t.match(
    plan("b").create?.spec.template.spec?.containers?.[0]?.args?.join(" "),
    '--rename [{"from":"a","to":"b"}]',
  );
  t.match(plan("mysql"), { reason: "Refused", message: /spec\.rename must name/ });
  const { backup } = snapshot();
  const physical = { ...backup, spec: { ...backup?.spec, executor: { physical: {} } } };
  t.match(plan("b", { backup: physical }), { reason: "Refused", message: /cannot rename/ });
});

t.test("the notes of a load are in the message, and a warning sets its condition", async (t) => {
  const plan = (notes: string) =>
    planRestore(
      snapshot({ jobs: [aJob("back-load", "complete")], pods: [aTry("load", 1, [0, notes])] }),
      0,
    );
  const { records: _, ...loaded } = plan("Kept a.");
  t.strictSame(loaded, { reason: "Loaded", message: "The dump is fully loaded. Kept a" });
  t.match(plan(renderJobResult({ data: "changed", hasWarning: true }, "Warning: b.\nKept a.")), {
    hasWarning: true,
    message: /Warning: b\. Kept a$/,
  });
});
