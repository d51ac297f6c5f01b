// What a reconcile of a Backup does in each situation, and the Job that it creates.

import t from "tap";
import {
  type Backup,
  parseBackupSpec,
  renderBackupResult,
} from "../../../../src/api/backup/backup.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import {
  deriveBackupStatus,
  formatByteSize,
  planBackup,
} from "../../../../src/controllers/backup/plan.ts";
import type { BackupReconcileInput } from "../../../../src/controllers/backup/snapshot.ts";
import { aCluster, bootstrapped, DATA_VOLUME, liveObjects } from "../cluster/builders.ts";
import { aJob, aTry, unscheduled } from "../job-builders.ts";

const storageProvider = {
  s3: { bucket: "b", credentialsSecret: { name: "keys" }, prefix: "a/b", caBundle: "$(HOME)" },
};
const cluster = aCluster(DATA_VOLUME, bootstrapped({ onlineMembers: 3 }));
const statefulSet = liveObjects(cluster).find(({ kind }) => kind === "StatefulSet") as StatefulSet;
const result = {
  location: "a/b/db.main.uid-of-m/backups/x-1",
  instance: "main-1",
  donorChecked: true,
  version: "9.7.4",
  gtidExecuted: "u:1-5",
  bytes: 5 * 2 ** 30,
  storedBytes: 3 * 2 ** 20,
  completedAt: "2026-01-02T04:00:00Z",
};

function aBackup(spec: object = {}, status?: Backup["status"]): Backup {
  return {
    apiVersion: "mysql.oracle.com/v1alpha1",
    kind: "Backup",
    metadata: {
      name: "nightly",
      namespace: "db",
      uid: "11111111-2222",
      creationTimestamp: "2026-01-02T03:04:05Z",
    },
    spec: { cluster: { name: "main" }, storageProvider, ...spec },
    ...(status !== undefined && { status }),
  };
}

function snapshot(changes: Partial<BackupReconcileInput> = {}): BackupReconcileInput {
  const backup = changes.backup ?? aBackup();
  const parsed = parseBackupSpec(backup.spec);
  return { backup, parsed, cluster, statefulSet, missing: [], jobs: [], pods: [], ...changes };
}

const aDump = (name = "shop", more: object = {}) =>
  aBackup({ executor: { mysqldump: { databases: [{ name }] } }, ...more });
const ran = (end: Parameters<typeof aJob>[1], pods: BackupReconcileInput["pods"] = []) =>
  snapshot({ jobs: [aJob("nightly-backup", end)], pods });
const failed = aTry("backup", 1, [1, "cannot list bucket b: 403"]);

t.test("planBackup() gives the reason, message and Job for each situation", async (t) => {
  const rows: [
    string,
    BackupReconcileInput,
    { reason: string; message: RegExp; create?: string },
  ][] = [
    ["nothing blocks it", snapshot(), {
      reason: "Running",
      message: /^Job nightly-backup is taking the backup$/,
      create: "nightly-backup",
    }],
    ["the Cluster does not exist", snapshot({ cluster: undefined }), {
      reason: "ClusterNotReady",
      message: /Cluster db\/main does not exist/,
    }],
    ["no member is ONLINE", snapshot({ cluster: aCluster(DATA_VOLUME) }), {
      reason: "ClusterNotReady",
      message: /no ONLINE member/,
    }],
    ["a Secret is missing", snapshot({ missing: ["Secret db/keys does not exist"] }), {
      reason: "ReferenceMissing",
      message: /Secret db\/keys/,
    }],
    ["a dump", snapshot({ backup: aDump() }), {
      reason: "Running",
      message: /is taking the backup$/,
      create: "nightly-backup",
    }],
    [
      "a dump of a system database",
      snapshot({ backup: aDump("mysql") }),
      {
        reason: "InvalidSpec",
        message: /databases\[0\].name: .*system databases cannot be dumped; .*Create another/,
      },
    ],
    [
      "a dump that leaves out an unreadable view",
      ran("complete", [
        aTry("backup", 2, [0, renderBackupResult({ ...result, leftOut: ["a.v"] })]),
      ]),
      { reason: "Stored", message: /without the views a\.v, whose/ },
    ],
    [
      "a dump is not exact",
      ran("complete", [
        aTry("backup", 2, [
          0,
          renderBackupResult({ ...result, warnings: Array(900).fill("Column a.") }),
        ]),
      ]),
      { reason: "Stored", message: /Column a\. The Job's log lists 734 more$/ },
    ],
    ["its Job runs", ran("running", [aTry("backup", 1)]), {
      reason: "Running",
      message: /is taking the backup$/,
    }],
    ["its Job retries", ran("running", [aTry("backup", 2), failed]), {
      reason: "Retrying",
      message: /retrying after the error: cannot list bucket b: 403$/,
    }],
    [
      "its image cannot be pulled",
      ran("running", [{
        ...unscheduled(""),
        status: {
          containerStatuses: [{
            name: "backup",
            ready: false,
            restartCount: 0,
            image: "",
            imageID: "",
            state: { waiting: { reason: "ImagePullBackOff" } },
          }],
        },
      }]),
      {
        reason: "Running",
        message: /ImagePullBackOff\. A Job keeps its images: push the image/,
      },
    ],
    [
      "another message only mentions an image error",
      ran("running", [unscheduled("ErrImagePull")]),
      {
        reason: "Running",
        message: /Unschedulable: ErrImagePull$/,
      },
    ],
    ["its Pod cannot be scheduled", ran("running", [unscheduled("0/3 nodes")]), {
      reason: "Running",
      message: /blocked: its Pod cannot be scheduled: Unschedulable: 0\/3 nodes/,
    }],
    [
      "its volume is about to be created",
      ran("running", [unscheduled("waiting for ephemeral volume controller")]),
      {
        reason: "Running",
        message: /is taking the backup$/,
      },
    ],
    [
      "its volume has a mistyped class",
      ran("running", [{
        ...unscheduled("pod has unbound immediate PersistentVolumeClaims"),
        spec: {
          volumes: [{ ephemeral: { volumeClaimTemplate: { spec: { storageClassName: "typo" } } } }],
        } as never,
      }]),
      {
        reason: "Running",
        message: /StorageClass typo\. .*spec\.jobVolume, and then delete the Job$/,
      },
    ],
    ["its Job has failed", ran("failed", [failed]), {
      reason: "JobFailed",
      message: /has failed: cannot list bucket b: 403\. Fix the cause/,
    }],
    [
      "its Job exceeded the deadline, and its Pods are gone",
      snapshot({ jobs: [aJob("nightly-backup", "failed", "was active longer")] }),
      {
        reason: "JobFailed",
        message: /was active longer/,
      },
    ],
    [
      "it is stored",
      ran("complete", [failed, aTry("backup", 2, [0, renderBackupResult(result)])]),
      {
        reason: "Stored",
        message: /a\/b\/db\.main\.uid-of-m\/backups\/x-1/,
      },
    ],
    ["it is stored, and its Pod is gone: another Job finds it", ran("complete"), {
      reason: "Running",
      message: /nightly-backup-1/,
      create: "nightly-backup-1",
    }],
  ];
  for (const [name, given, expected] of rows) {
    const plan = planBackup(given);
    const seen = { reason: plan.reason, create: plan.create?.metadata.name };
    t.strictSame(seen, { reason: expected.reason, create: expected.create }, name);
    t.match(plan.message, expected.message, name);
    t.equal(
      plan.hasWarning ?? false,
      /without the views|such as|Column a/.test(plan.message),
      name,
    );
  }
});

t.test("the status records the Job's result and start time", async (t) => {
  const stored = ran("complete", [aTry("backup", 1, [0, renderBackupResult(result)])]);
  const plan = planBackup(stored);
  t.strictSame(plan && deriveBackupStatus(stored, plan), {
    path: "a/b/db.main.uid-of-m/backups/20260102T030405Z-11111111",
    timeStarted: "2026-01-02T03:04:06Z",
    instance: "main-1",
    version: "9.7.4",
    outcome: { location: result.location },
    timeCompleted: "2026-01-02T04:00:00Z",
    gtidExecuted: "u:1-5",
    size: "5.0 GiB",
    storedSize: "3.0 MiB",
  });
  const long = renderBackupResult({ ...result, gtidExecuted: "u:1-5,".repeat(1000) });
  t.ok(long.length < 4096, "the result fits into a termination message");
  t.equal(formatByteSize(1023 * 2 ** 30), "1.0 TiB");
});

t.test("a backup Job runs its own server on a temporary volume, and mounts its credentials", async (t) => {
  const job = planBackup(snapshot())?.create;
  const pod = job?.spec.template?.spec;
  t.strictSame(pod?.initContainers?.map(({ name }) => name), [
    "check",
    "config",
    "initialize",
    "mysql",
  ]);
  t.strictSame(pod?.containers.map(({ name }) => name), ["backup"]);
  const volume = pod?.volumes?.find(({ name }) => name === "data");
  t.match(volume, {
    ephemeral: { volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } } },
  });
  const [container] = pod?.containers ?? [];
  const args = container?.args ?? [];
  t.equal(
    args[args.indexOf("--path") + 1],
    "a/b/db.main.uid-of-m/backups/20260102T030405Z-11111111",
  );
  t.match(args.at(-1), /"caBundle":"\$\$\(HOME\)"/, "Kubernetes does not expand it");
  for (const name of ["operator-storage-keys", "root-password"]) {
    t.ok(container?.volumeMounts?.some((mount) => mount.name === name), name);
  }
  const server = pod?.initContainers?.at(-1);
  t.equal(server?.restartPolicy, "Always", "the server stops with the Pod");
  t.notOk(server?.volumeMounts?.some(({ name }) => name === "operator-storage-keys"));
});

t.test("a dump Job has one container, a key in the original operator's style, and a volume for each mount", async (t) => {
  const job = planBackup(snapshot({ backup: aDump("$(a)") })).create;
  const { containers = [], initContainers = [], volumes = [] } = job?.spec.template?.spec ?? {};
  const [container] = containers;
  t.strictSame([initContainers.length, containers.length], [0, 1]);
  t.strictSame(container?.args?.slice(0, 6), [
    ...["backup", "dump", "--databases", '["$$(a)"]'],
    ...["--path", "a/b/main-nightly.db-11111111.20260102030405.sql.gz"],
  ]);
  const names = new Set(volumes.map(({ name }) => name));
  t.strictSame(container?.volumeMounts?.filter(({ name }) => !names.has(name)), []);
});

t.test("a backup Pod has no duplicate volume when the members archive to other storage", async (t) => {
  const archive = {
    storageProvider: { s3: { bucket: "c", credentialsSecret: { name: "others" } } },
  };
  const cluster = aCluster({ ...DATA_VOLUME, archive }, bootstrapped({ onlineMembers: 3 }));
  const statefulSet = liveObjects(cluster).find(({ kind }) =>
    kind === "StatefulSet"
  ) as StatefulSet;
  const job = planBackup(snapshot({ cluster, statefulSet }))?.create;
  const volumes = job?.spec.template?.spec?.volumes ?? [];
  const names = volumes.map(({ name }) => name);
  t.strictSame(names, [...new Set(names)]);
  const keys = volumes.find(({ name }) => name === "operator-storage-keys");
  t.equal(keys?.secret?.secretName, "keys");
});

t.test("a Job's name is valid for any Backup name", async (t) => {
  for (const name of ["a", "x".repeat(56), `${"x".repeat(40)}.${"y".repeat(200)}`]) {
    const backup = aBackup();
    backup.metadata.name = name;
    const job = planBackup(snapshot({ backup }))?.create?.metadata.name ?? "";
    t.match(job, /^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/);
    t.ok(job.length <= 63 && job.startsWith(name.slice(0, 30)), job);
  }
});

t.test("a finished Job releases its volume after 15 minutes", async (t) => {
  t.equal(planBackup(snapshot()).create?.spec.ttlSecondsAfterFinished, 900);
});

t.test("a dump has a unique key, keeps one that is already recorded, and records its hash", async (t) => {
  const dump = { executor: { mysqldump: { databases: [{ name: "shop" }] } } };
  const keyOf = (backup: Backup) => {
    const args = planBackup(snapshot({ backup })).create?.spec.template.spec?.containers[0]?.args;
    return args?.[args.indexOf("--path") + 1];
  };
  const one = aBackup(dump);
  t.not(keyOf({ ...one, metadata: { ...one.metadata, uid: "22222222" } }), keyOf(one));
  t.equal(keyOf(aBackup(dump, { path: "begun.sql.gz" })), "begun.sql.gz");
  t.equal(deriveBackupStatus(snapshot(), { result: { ...result, sha256: "ab" } }).sha256, "ab");
});

/** Three ONLINE members. verify has found `differing` different, and `errant` reports itself. */
function withFaults(differing: string[], errant?: string): Partial<BackupReconcileInput> {
  const instances = [0, 1, 2].map((ordinal) => ({
    name: `main-${ordinal}`,
    ordinal,
    state: "Online",
  }));
  const since = "2026-01-02T00:00:00Z";
  const verification = {
    state: "Different",
    differing: differing.map((name) => ({ name, since })),
  };
  const findings = [{ reason: "ErrantTransactions", message: "" }];
  return {
    cluster: { ...cluster, status: { ...cluster.status, instances, verification } as never },
    reports: new Map([[errant ?? "", { findings } as never]]),
  };
}

t.test("a member with differing data or errant transactions is not backed up", async (t) => {
  for (const backup of [aBackup(), aDump()]) {
    const { create } = planBackup(snapshot({ backup, ...withFaults(["main-2"], "main-1") }));
    t.strictSame(create?.spec.template.spec?.containers[0]?.env?.at(-1), {
      name: "MYSQL_UNFIT_MEMBERS",
      value: "main-1,main-2",
    });
  }
  t.match(planBackup(snapshot(withFaults(["main-0", "main-2"], "main-1"))), {
    reason: "ClusterNotReady",
    message: /No ONLINE member .* main-0 differs\. Approve .* main-1 has errant .* main-2 differs/,
    create: undefined,
  });
});

t.test("a Backup reports doubts about the data that its Job has copied", async (t) => {
  const planAfter = (changes: object, faults: Partial<BackupReconcileInput> = {}) => {
    const pod = aTry("backup", 1, [0, renderBackupResult({ ...result, ...changes })]);
    return planBackup({ ...ran("complete", [pod]), ...faults });
  };
  t.match(planAfter({}, withFaults(["main-2"])), { reason: "Stored", message: /x-1$/ });
  t.match(planAfter({}, withFaults(["main-1"])), {
    reason: "JobFailed",
    message: /has copied main-1, but .* Do not restore the copy at a\/b\//,
    distrust: { level: "rejected", location: result.location },
  });
  t.match(planAfter({}, withFaults(["source"])), {
    reason: "Stored",
    message: /this standby differs from its source/,
    distrust: { level: "doubtful" },
    hasWarning: true,
  });
});

t.test("an encrypted dump has its own suffix, and a flag that older images reject", async (t) => {
  const { create } = planBackup(
    snapshot({ backup: aDump("a", { encryptionKeySecret: { name: "k" } }) }),
  );
  t.match(
    create?.spec.template.spec?.containers?.[0]?.args?.join(" "),
    /\.sql\.enc --encrypt true/,
  );
});
