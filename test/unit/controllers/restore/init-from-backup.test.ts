// A new Cluster that starts from a backup: what is created before its members, and what blocks
// them.

import t from "tap";
import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { ClusterStatus } from "../../../../src/api/cluster/cluster.ts";
import { findCondition } from "../../../../src/api/conditions.ts";
import type { Job, PersistentVolumeClaim } from "../../../../src/api/kinds.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import type { InitFromBackupObjects } from "../../../../src/controllers/cluster/model/snapshot.ts";
import { deriveClusterStatus } from "../../../../src/controllers/cluster/status/status.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aCluster, aSnapshot, DATA_VOLUME, NOW, OPTIONS } from "../cluster/builders.ts";

const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };
const path = "db.main.0a1b2c3d/backups/x";

function aBackup(type: string, message = "a reason"): Backup {
  const condition = { reason: "", message, lastTransitionTime: "" };
  const conditions = ["Complete", "Failed"].map((one) => (
    { type: one, status: one === type ? "True" as const : "False" as const, ...condition }
  ));
  const outcome = type === "Complete" ? { outcome: { location: path } } : {};
  return {
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Backup",
    metadata: { name: "nightly", namespace: "db" },
    spec: { cluster: { name: "main" }, storageProvider },
    status: { conditions, ...outcome },
  };
}

const claim = (name: string, creationTimestamp: string): PersistentVolumeClaim => ({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name, creationTimestamp },
  spec: DATA_VOLUME.volumeClaimTemplate.spec,
});

/** One reconcile of a Cluster without members. */
function pass(
  facts: Partial<InitFromBackupObjects>,
  initFrom: object = { location: { storageProvider, path } },
  { spec, status }: { spec?: object; status?: ClusterStatus } = {},
) {
  const cluster = aCluster({ ...DATA_VOLUME, initFrom, ...spec } as never, status);
  cluster.metadata.creationTimestamp = "2026-01-02T00:00:00Z";
  const restore = { pods: [], claims: [], missing: [], ...facts };
  const snapshot = aSnapshot({ cluster, restore });
  const plan = planCluster(snapshot, OPTIONS);
  const { conditions } = deriveClusterStatus({ snapshot, plan, now: NOW });
  const made = plan.actions.map(({ object }) => `${object.kind} ${object.metadata.name}`)
    .filter((name) => /^(Pers|Job|State)/.test(name));
  const { message = "", reason } = findCondition(conditions, "Ready") ?? {};
  const progressing = findCondition(conditions, "Progressing")?.status;
  return { made, message, plan, progressing, reason };
}

const fromBackup = { backup: { name: "nightly" } };
const JOB = "Job main-restore";
const CLAIM = "PersistentVolumeClaim data-main-0";
const failed = aTry("restore", 1, [1, "there is no backup at x"]);

const MEMBERS = "StatefulSet main";
const OLD = "2025-01-01T00:00:00Z";
const NEW = "2026-01-02T00:00:01Z";
const point = { time: "2026-01-01T00:00:00Z", gtidExecuted: "u:1-5" };
const done = {
  job: aJob("main-restore", "complete"),
  pods: [aTry("restore", 1, [0, JSON.stringify(point)])],
  claims: [claim("data-main-0", NEW)],
};

/** The first claim as the operator leaves it after a restore. */
function restoredClaim(created: string, more: object = {}): PersistentVolumeClaim {
  const made = claim("data-main-0", created);
  const patch = pass(done).plan.actions.at(-1)?.body;
  return { ...made, metadata: { ...made.metadata, ...patch?.metadata, ...more } };
}

t.test("the recovery point is recorded before members are created, and outlives the Job", async (t) => {
  const [record, mark] = pass(done).plan.actions.slice(-2);
  t.match(record, { subresource: "status", body: { status: { restoredTo: point } } });
  t.match(mark, { object: { kind: "PersistentVolumeClaim" }, skipAfterFailure: true });
  const later = pass({ claims: done.claims }, undefined, { status: { restoredTo: point } });
  t.strictSame(later.made, [CLAIM], "no second Job");
  t.match(later.message, /^Restored to 2026/);
});

t.test("a restored Cluster that is applied again uses its kept volumes", async (t) => {
  const second = claim("data-main-1", OLD);
  const claims = [restoredClaim(OLD), second];
  const other = { location: { storageProvider, path }, until: { latest: true } };
  const owner = { apiVersion: "", kind: "Cluster", name: "main", uid: "earlier" };
  const rows: [string, ReturnType<typeof pass>, string[], RegExp][] = [
    ["the same manifest", pass({ claims }), [MEMBERS], /./],
    ["the storage's Secret is gone", pass({ claims, missing: ["Secret"] }), [MEMBERS], /./],
    ["another initFrom", pass({ claims: claims.slice(0, 1) }, other), [], /remove spec\.initFrom/],
    [
      "no record",
      pass({ claims: [claim("data-main-0", OLD), second] }),
      [],
      /remove spec\.initFrom/,
    ],
    [
      "only a failed restore's claim",
      pass({ claims: [claim("data-main-0", OLD)] }),
      [JOB],
      /is restoring/,
    ],
    [
      "the claim is being deleted",
      pass({ claims: [restoredClaim(OLD, { deletionTimestamp: NEW })] }),
      [],
      /^Waiting/,
    ],
    [
      "the claim will be garbage-collected with its owner",
      pass({ claims: [restoredClaim(OLD, { ownerReferences: [owner] })] }),
      [],
      /^Waiting/,
    ],
  ];
  for (const [name, { made, message }, expected, said] of rows) {
    t.strictSame(made, expected, name);
    t.match(message, said, name);
    t.notMatch(message, /\bdelete\b/i, `${name}: no advice to delete data`);
  }
});

t.test("a corrected spec starts a new Job", async (t) => {
  const { metadata } = pass({}).plan.actions.at(-1)?.object as Job;
  const first = (end: "running" | "failed" | "complete") => ({
    job: { ...aJob("main-restore", end), metadata },
    claims: [claim("data-main-0", NEW)],
  });
  const location = { storageProvider, path };
  const until = { location, until: { latest: true } };
  const larger = { volumeClaimTemplate: { spec: { resources: { requests: { storage: "2Gi" } } } } };
  const withSpec = (spec: object) => pass(first("failed"), undefined, { spec });
  const NEXT = "Job main-restore-2";
  const rows: [string, ReturnType<typeof pass>, string[]][] = [
    ["nothing has changed", pass(first("failed")), []],
    ["more members", withSpec({ members: 5 }), []],
    ["until", pass(first("failed"), until), [NEXT]],
    ["the path", pass(first("failed"), { location: { ...location, path: "y" } }), [NEXT]],
    [
      "the key",
      pass(first("failed"), { location: { ...location, encryptionKeySecret: { name: "k" } } }),
      [NEXT],
    ],
    ["a setting", withSpec({ mysqld: { lower_case_table_names: 1 } }), [NEXT]],
    ["the version", withSpec({ version: "8.4" }), [NEXT]],
    ["the volume's size", withSpec(larger), [CLAIM, NEXT]],
    ["the first Job still writes to the volume", pass(first("running"), until), []],
    ["the first Job has restored something else", pass(first("complete"), until), [NEXT]],
    [
      "a target time that does not exist",
      pass(first("failed"), { location, until: { time: "2026-02-30T10:00:00Z" } }),
      [],
    ],
  ];
  for (const [name, { made }, expected] of rows) t.strictSame(made, expected, name);
  const evictions = (...pods: ReturnType<typeof aTry>[]) =>
    pass({ ...first("running"), pods }, until).plan.actions.filter(({ type }) => type === "evict");
  t.equal(evictions(aTry("restore", 1)).length, 0, "an outdated Job may finish its download");
  t.equal(evictions(failed, aTry("restore", 2)).length, 1, "a failing outdated Job is ended");
  t.match(
    pass({ ...first("running"), pods: [failed] }, until).plan.actions.filter(({ object }) =>
      object.kind === "Job"
    ),
    [{ type: "patch", body: { spec: { activeDeadlineSeconds: 1 } } }],
    "also between two attempts",
  );
});

t.test("the StatefulSet is created only after the data is restored", async (t) => {
  const rows: [string, ReturnType<typeof pass>, string, RegExp, string[]][] = [
    ["nothing blocks it", pass({}), "Restoring", /Job main-restore is restoring db\.main/, [
      CLAIM,
      JOB,
    ]],
    [
      "the claim exists, and the Job does not",
      pass({ claims: [claim("data-main-0", "2026-01-02T00:00:01Z")] }),
      "Restoring",
      /is restoring/,
      [JOB],
    ],
    [
      "volumes of an earlier Cluster",
      pass({ claims: [claim("data-main-1", "2025-01-01T00:00:00Z")] }),
      "RestoreFailed",
      /data-main-1 belong to an earlier Cluster .*To start with their data, remove spec\.initFrom/,
      [],
    ],
    [
      "a Secret is missing",
      pass({ missing: ["Secret db/k is"] }),
      "ReferenceMissing",
      /Secret db\/k/,
      [],
    ],
    ["the Job runs", pass({ job: aJob("main-restore") }), "Restoring", /is restoring/, []],
    [
      "the Job retries",
      pass({ job: aJob("main-restore"), pods: [failed] }),
      "Restoring",
      /retrying after the error: there is no backup at x/,
      [],
    ],
    [
      "the Job has failed",
      pass({ job: aJob("main-restore", "failed"), pods: [failed] }),
      "RestoreFailed",
      /has failed: there is no backup at x\. Correct the Cluster's spec.*delete Job main-restore/,
      [],
    ],
    ["the Job is done", pass(done), "Restoring", /^Restored to 2026.*GTID set u:1-5/, [CLAIM]],
    ["the claim is marked as restored", pass({ claims: [restoredClaim(NEW)] }), "Creating", /./, [
      MEMBERS,
    ]],
    [
      "no such Backup",
      pass({}, fromBackup),
      "ReferenceMissing",
      /Backup db\/nightly.*create it/,
      [],
    ],
    [
      "the Backup is running",
      pass({ backup: aBackup("Running", "Job x copies") }, fromBackup),
      "Restoring",
      /is not complete yet: Job x copies/,
      [],
    ],
    [
      "the Backup has failed",
      pass({ backup: aBackup("Failed") }, fromBackup),
      "RestoreFailed",
      /has failed: a reason/,
      [],
    ],
    [
      "the Backup is complete",
      pass({ backup: aBackup("Complete") }, fromBackup),
      "Restoring",
      /is restoring/,
      [
        CLAIM,
        JOB,
      ],
    ],
  ];
  for (const [name, seen, reason, message, made] of rows) {
    t.strictSame({ reason: seen.reason, made: seen.made }, { reason, made }, name);
    t.match(seen.message, message, name);
    t.equal(
      seen.progressing,
      reason === "Restoring" || reason === "Creating" ? "True" : "False",
      name,
    );
  }
});

t.test("point-in-time recovery replays the archive on a server with the new Cluster's passwords", async (t) => {
  const location = { storageProvider, path };
  const { plan } = pass({}, { location, until: { time: "2026-01-02T03:04:05Z" } });
  const pod = (plan.actions.at(-1)?.object as Job).spec.template?.spec;
  t.strictSame(pod?.initContainers?.map(({ name }) => name), ["config", "unpack", "mysql"]);
  const [program] = pod?.containers ?? [];
  const asked = ["replay", "--path", path, "--until", "2026-01-02T03:04:05Z"];
  t.strictSame(program?.args?.slice(1, 6), asked);
  t.match(
    pod?.initContainers?.at(-1)?.command?.at(-1),
    /--init-file=\S+init.sql .*replicate-wild-ignore/,
  );
  const names = pod?.volumes?.map(({ name }) => name) ?? [];
  t.strictSame(names, [...new Set(names)], "no volume twice");
  t.ok(names.includes("data") && names.includes("root-password"));
});

t.test("the restore Job mounts the first member's volume", async (t) => {
  const { plan } = pass({});
  const [claim, job] = plan.actions.slice(-2).map(({ object }) => object);
  t.match(claim, {
    metadata: { labels: { "v1alpha1.mysql.oracle.com/cluster": "main" } },
    spec: { resources: { requests: { storage: "1Gi" } } },
  });
  const volumes = (job as Job).spec.template?.spec?.volumes ?? [];
  t.strictSame(volumes.at(-1), {
    name: "data",
    persistentVolumeClaim: { claimName: "data-main-0" },
  });
});

t.test("until.latest is refused if the source's archive has moved", async (t) => {
  const archive = { storageProvider: { s3: { bucket: "other" } } };
  const sourceCluster = aCluster({ archive } as never);
  sourceCluster.metadata.uid = "0a1b2c3d";
  const complete = aBackup("Complete");
  const backup = { ...complete, status: { ...complete.status, path } };
  t.match(pass({ backup, sourceCluster }, { ...fromBackup, until: { latest: true } }), {
    reason: "RestoreFailed",
    message: /it is in volume claim backups, and Cluster main archives to bucket other/,
    made: { length: 0 },
  });
  const location = { storageProvider: backup.spec!.storageProvider, path };
  t.match(pass({ sourceCluster }, { location, until: { latest: true } }), {
    reason: "RestoreFailed",
    message: /Cluster main archives to another storage/,
    made: { length: 0 },
  });
});
