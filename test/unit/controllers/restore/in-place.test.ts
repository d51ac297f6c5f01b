// In-place restore of a physical backup: each stage of the Restore's reconcile, in order, and what
// the Cluster's controller does meanwhile.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import { clusterStorageRoot } from "../../../../src/api/backup/log-archive.ts";
import { POD_PATHS } from "../../../../src/api/agent/pod-paths.ts";
import type { Restore } from "../../../../src/api/backup/restore.ts";
import { JOB_OBSTACLE_ANNOTATION } from "../../../../src/api/labels.ts";
import {
  activeRestoreName,
  planRestoreAnnotationRemoval,
} from "../../../../src/controllers/cluster/operations/restore-hold.ts";
import { needsStoppedMembers } from "../../../../src/controllers/restore/cluster-steps.ts";
import { deriveRestoreStatus, planRestore } from "../../../../src/controllers/restore/plan.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { RESTORE_CONTAINER } from "../../../../src/controllers/jobs/restore-job.ts";
import { liveObjects } from "../cluster/builders.ts";
import { aJob, aTry } from "../job-builders.ts";
import { aBackup, aRestore, holds, MADE, statefulSet } from "./builders.ts";
import {
  aClusterWith,
  aCopy,
  ASKED,
  begun,
  given,
  member,
  stopped,
  waits,
} from "./in-place-builders.ts";

t.test("an in-place Restore stops the members, restores the data and starts a new group", async (t) => {
  const rows: [
    string,
    RestoreReconcileInput,
    string,
    RegExp,
    "Job" | "annotation" | "status" | "",
  ][] = [
    ["no Cluster", given({ cluster: undefined }), "ClusterNotReady", /does not exist/, ""],
    [
      "the Cluster is paused",
      given({ cluster: aClusterWith({}, {}, { paused: true }) }),
      ...["ClusterNotReady", /is paused/, ""] as const,
    ],
    [
      "the Cluster is being recloned",
      given({ cluster: aClusterWith({}, { reclone: { plan: "p", state: "Running" } }) }),
      ...["ClusterNotReady", /is being recloned/, ""] as const,
    ],
    [
      "the Cluster has no volumes",
      given({
        statefulSet: { ...statefulSet, spec: { ...statefulSet.spec, volumeClaimTemplates: [] } },
      }),
      ...["Refused", /no volumes: move it to volumes first/, ""] as const,
    ],
    [
      "a member has not moved to its volume yet",
      given({
        members: [{
          ...member,
          spec: { ...member.spec, volumes: [{ name: "data", emptyDir: {} }] },
        }],
      }),
      ...["Refused", /no volumes: move it to volumes first/, ""] as const,
    ],
    [
      "a missing storage Secret stops no member",
      given({ missing: ["Secret x"] }),
      ...["ReferenceMissing", /Secret x/, ""] as const,
    ],
    [
      "the members are asked to stop",
      given({}),
      "Running",
      /^Stopping the members of .*main$/,
      "annotation",
    ],
    [
      "another Restore is under way",
      given({ cluster: aClusterWith({ annotations: { "mysql.oracle.com/restore": "other" } }) }),
      ...["ClusterNotReady", /is in use by Restore other/, ""] as const,
    ],
    [
      "the members are stopping",
      given({ cluster: waits, statefulSet: stopped, members: [member] }),
      ...["Running", /^Stopping the members of .*main$/, ""] as const,
    ],
    [
      "no Pod is left, but the StatefulSet is not scaled to zero",
      given({ cluster: waits }),
      ...["Running", /^Stopping the members of .*main$/, ""] as const,
    ],
    [
      "all members have stopped",
      given({ cluster: waits, statefulSet: stopped }),
      ...["Running", /^Job back-load is restoring the data/, "Job"] as const,
    ],
    [
      "no node can mount both volumes",
      given({
        ...{ cluster: waits, jobs: [aCopy("running")] },
        pods: [{
          ...aTry(RESTORE_CONTAINER, 1),
          status: { phase: "Pending", conditions: [{ type: "PodScheduled", status: "False" }] },
        }],
      }),
      ...["Running", /cannot be scheduled.*delete this Restore to start it again$/, ""] as const,
    ],
    [
      "the Job fails",
      given({
        ...{ cluster: waits, jobs: [aCopy("failed")] },
        pods: [aTry(RESTORE_CONTAINER, 1, [1, "no room"])],
      }),
      ...["JobFailed", /no room.*keeps the data of its members/, ""] as const,
    ],
    [
      "the user removed the annotation that keeps the members stopped",
      given({ jobs: [aCopy("complete")] }),
      ...["JobFailed", /was removed, but the Restore needs it.*keeps the data/, ""] as const,
    ],
    [
      "the data is restored, but a member is running",
      given({ cluster: waits, jobs: [aCopy("complete")], members: [member] }),
      ...["Running", /waiting for all members to stop/, ""] as const,
    ],
    [
      "the data is restored",
      given({ cluster: waits, jobs: [aCopy("complete")] }),
      ...["Running", /members are starting/, "status"] as const,
    ],
    [
      "there is no group yet",
      given({ cluster: begun({}, holds("Available")), jobs: [aCopy("complete")] }),
      ...["Running", /members are starting/, ""] as const,
    ],
    [
      "the Cluster accepts writes again",
      given({ cluster: begun({ at: MADE }, holds("Available")), jobs: [aCopy("complete")] }),
      ...["Restored", /data of Backup nightly.*data\.before-33333333/, ""] as const,
    ],
  ];
  for (const [name, given, reason, message, write] of rows) {
    const { create, patch, ...plan } = planRestore(given, Date.parse(MADE) + 60_000);
    t.equal(plan.reason, reason, name);
    t.match(plan.message, message, name);
    const { metadata, status } = patch?.body ?? {};
    const written = [create && "Job", metadata && "annotation", status && "status"].join("");
    t.equal(written, write, `${name}: the write`);
  }
});

t.test("the previous group is ended by one status write to the observed Cluster", async (t) => {
  const { patch } = planRestore(given({ cluster: waits, jobs: [aCopy("complete")] }), 0);
  t.equal(patch?.object, waits);
  t.equal(patch?.subresource, "status");
  const { groupName } = waits.status?.bootstrap ?? {};
  t.type(groupName, "string");
  t.match(patch?.body, { status: { bootstrap: { restore: { endedGroup: groupName } } } });
  t.match(patch?.body, {
    status: {
      recovery: null,
      bootstrap: { at: null, groupName: null, serverUuid: null, restore: { uid: "33333333" } },
    },
  });
});

t.test("the Pod template carries the Restore's UID, also after the new group exists", async (t) => {
  const cluster = begun({ at: MADE, groupName: "new" });
  const [template] = liveObjects(cluster).flatMap((object) =>
    object.kind === "StatefulSet" ? [(object as StatefulSet).spec.template] : []
  );
  const env = template?.spec.initContainers?.find(({ name }) => name === "config")?.env;
  t.match(env?.find(({ name }) => name === "MYSQL_RESTORE_UID"), { value: "33333333" });
});

t.test("the Job restores beside the previous data, and is kept as a record", async (t) => {
  const restore = aRestore({ previousData: "Delete", until: { time: MADE } });
  const { create } = planRestore(
    given({ cluster: waits, statefulSet: stopped, restore }),
    Date.parse(MADE),
  );
  const { containers = [], initContainers = [] } = create?.spec.template?.spec ?? {};
  for (const { args = [] } of [...containers, ...initContainers.filter(isRestoring)]) {
    t.match(
      args.join(" "),
      /--until 2026-01-02T03:04:05Z --beside 33333333 --previous-data Delete/,
    );
  }
  t.equal(create?.spec.ttlSecondsAfterFinished, undefined, "the Job is the record of the attempt");
});

const isRestoring = ({ name }: { name: string }) => name === "unpack";

t.test("the point that the Job reached is reported, also after the Job is removed", async (t) => {
  const restoredTo = { time: MADE, gtidExecuted: "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1-5" };
  const ended = (message: string) =>
    given({
      cluster: waits,
      jobs: [aCopy("complete")],
      pods: [aTry(RESTORE_CONTAINER, 1, [0, message])],
    });
  const written = (message: string) =>
    (planRestore(ended(message), 0).patch?.body?.status as { restoredTo: unknown }).restoredTo;
  t.strictSame(written(JSON.stringify(restoredTo)), { ...restoredTo, warning: null });
  t.strictSame(written(JSON.stringify({ time: MADE })), {
    time: MADE,
    gtidExecuted: null,
    warning: null,
  });
  t.equal(written(""), null, "an older Job reports none, and an earlier point is removed");

  const withoutJob = given({ cluster: begun({ at: MADE }, { ...holds("Available"), restoredTo }) });
  const plan = planRestore(withoutJob, 0);
  t.equal(plan.reason, "Restored");
  t.match(plan.message, `restored to ${MADE} (GTID set ${restoredTo.gtidExecuted})`);
  t.strictSame(deriveRestoreStatus(withoutJob, plan).restoredTo, restoredTo);
  t.notOk(plan.hasWarning);
  const doubtful = { ...holds("Available"), restoredTo: { ...restoredTo, warning: "a doubt" } };
  t.match(planRestore(given({ cluster: begun({ at: MADE }, doubtful) }), 0), {
    reason: "Restored",
    hasWarning: true,
  });
  const named = ended(JSON.stringify(restoredTo));
  const backup = { ...named.backup!, status: { ...named.backup?.status, mayLackTables: true } };
  t.match(planRestore({ ...named, backup }, 0).patch?.body, {
    status: { restoredTo: { warning: /is doubtful.*SchemasDiffer/ } },
  }, "a doubt is reported even if the storage lacks its mark");
});

t.test("the replay gets the key of the archive", async (t) => {
  const storageProvider = { s3: { bucket: "b", credentialsSecret: { name: "keys" } } };
  const archive = { storageProvider, encryptionKeySecret: { name: "of-cluster" } };
  const own = { latest: true, encryptionKeySecret: { name: "own" } };
  const rows: [name: string, until: object | undefined, spec: object, secret?: string][] = [
    ["by default the Cluster's", { latest: true }, { archive }, "of-cluster"],
    ["the Restore's own", own, { archive }, "own"],
    ["an archive without a key", { latest: true }, { archive: { storageProvider } }],
    ["nothing is replayed", undefined, { archive }],
  ];
  for (const [name, until, spec, secret] of rows) {
    const cluster = aClusterWith(ASKED, {}, spec);
    const facts = given({ cluster, statefulSet: stopped, restore: aRestore({ until }) });
    const pod = planRestore(facts, Date.parse(MADE)).create?.spec.template?.spec;
    t.ok(pod, name);
    const mount = pod?.containers[0]?.volumeMounts?.find((one) =>
      one.mountPath === POD_PATHS.archiveKey
    );
    t.equal(
      pod?.volumes?.find((one) => one.name === mount?.name)?.secret?.secretName,
      secret,
      name,
    );
  }
});

t.test("a stored time that does not exist is refused before the members stop", async (t) => {
  const restore = aRestore({ until: { time: "2026-02-30T10:00:00Z" } });
  const { message, patch, reason } = planRestore(given({ restore }), Date.parse(MADE));
  t.strictSame({ reason, patch }, { reason: "Refused", patch: undefined });
  t.match(message, "spec.until.time 2026-02-30T10:00:00Z: this date or time does not exist");
});

t.test("activeRestoreName() is set only while the Restore runs, and then the annotation is removed", async (t) => {
  const rows: [string, Cluster, Restore | undefined, boolean][] = [
    ["the Restore is running", waits, aRestore(), true],
    ["it was deleted", waits, undefined, false],
    ["it has failed", waits, aRestore({}, holds("Failed")), false],
    ["the data is restored", { ...begun(), metadata: waits.metadata }, aRestore(), false],
  ];
  for (const [name, cluster, restoring, expected] of rows) {
    const hasRestoreEnded = !needsStoppedMembers(restoring, cluster);
    t.equal(activeRestoreName({ cluster, hasRestoreEnded }) !== undefined, expected, name);
    const [end] = planRestoreAnnotationRemoval({ cluster, hasRestoreEnded });
    t.strictSame(
      end?.body,
      expected ? undefined : { metadata: { annotations: { "mysql.oracle.com/restore": null } } },
      `${name}: the annotation`,
    );
  }
  t.strictSame(
    planRestoreAnnotationRemoval({ cluster: aClusterWith({}) }),
    [],
  );
});

t.test("until.latest is refused before members stop if the archive has moved", async (t) => {
  const archivingTo = (bucket: string) =>
    aClusterWith({}, {}, { archive: { storageProvider: { s3: { bucket } } } });
  const own = `${clusterStorageRoot("", waits.metadata)}/backups/x`;
  const rows: [string, string, string, object, string][] = [
    ["it has moved", "other", own, { latest: true }, "Refused"],
    ["a time is checked by the Job", "other", own, { time: MADE }, "Running"],
    ["it has not moved", "b", own, { latest: true }, "Running"],
    ["a backup of an earlier Cluster", "other", "db.main.0/backups/x", { latest: true }, "Running"],
  ];
  for (const [name, bucket, path, until, reason] of rows) {
    const backup = aBackup({ ...holds("Complete"), path }, { executor: undefined });
    const facts = given({
      backup,
      sourceCluster: archivingTo(bucket),
      restore: aRestore({ until }),
    });
    const plan = planRestore(facts, Date.parse(MADE));
    t.strictSame([plan.reason, plan.patch !== undefined], [reason, reason === "Running"], name);
  }
});

t.test("a backup on a volume stops no member until a node has mounted it", async (t) => {
  const backup = aBackup(holds("Complete"), {
    executor: undefined,
    storageProvider: { persistentVolumeClaim: { claimName: "backups" } },
  });
  const plan = (choice?: object) =>
    planRestore(given({ backup, members: [member], choice: choice as never }), Date.parse(MADE));
  const { create: job, patch } = plan();
  t.strictSame(
    [patch, job?.spec.template.spec?.volumes?.map((one) => one.persistentVolumeClaim?.claimName)],
    [undefined, ["backups", "data-main-0"]],
  );
  const conditions = [{ type: "PodScheduled", status: "False", message: "node affinity conflict" }];
  t.match(
    plan({ job, pods: [{ metadata: {}, spec: { containers: [] }, status: { conditions } }] }),
    {
      reason: "BackupNotReady",
      message: /conflict.*keeps running/,
      patch: undefined,
    },
  );
  t.match(plan({ job: { ...job, status: holds("Complete") }, pods: [] }).message, /^Stopping/);
});

t.test("a Job whose Pod is refused for two minutes fails the Restore with that cause", async (t) => {
  const metadata = {
    name: "back-load",
    creationTimestamp: MADE,
    annotations: { [JOB_OBSTACLE_ANNOTATION]: "exceeded quota" },
  };
  const plan = (seconds: number, status = {}) =>
    planRestore(
      given({ cluster: waits, jobs: [{ ...aCopy("failed"), metadata, status }] }),
      Date.parse(MADE) + seconds * 1000,
    );
  t.equal(plan(119).patch, undefined);
  t.strictSame(plan(120).patch?.body, { spec: { activeDeadlineSeconds: 1 } });
  t.match(plan(125, holds("Failed")), { reason: "JobFailed", message: /exceeded quota/ });
});

const AS_SNAPSHOT = { executor: { physical: { volumeSnapshotClassName: "fast" } } };
const SNAPSHOT_REMEDY = /nightly is a volume snapshot.*initFrom.backup.*#restore-a-volume-snapshot/;

t.test("a Restore of a volume snapshot is refused before any member stops", async (t) => {
  const rows = [
    ["Complete", {}],
    ["Complete", { until: { time: MADE } }],
    ["Running", {}],
  ] as const;
  for (const [state, spec] of rows) {
    const backup = aBackup(holds(state), AS_SNAPSHOT);
    const input = given({ backup, restore: aRestore(spec), members: [member] });
    const { create, message, patch, reason } = planRestore(input, Date.parse(MADE));
    t.strictSame([reason, patch, create], ["Refused", undefined, undefined]);
    t.match(message, SNAPSHOT_REMEDY);
  }
});

t.test("a Restore by time that finds no upload names a snapshot before its target", async (t) => {
  const { storageProvider } = aBackup().spec!;
  const cluster = aClusterWith({}, {}, { archive: { storageProvider } });
  const outcome = { location: `${clusterStorageRoot("", cluster.metadata)}/backups/s` };
  const restore = aRestore({ backup: undefined, until: { time: MADE } });
  const choice = { job: aJob("back-choose", "failed"), pods: [] };
  const rows = [["2026-01-01T00:00:00Z", true], ["2026-01-03T00:00:00Z", false]] as const;
  for (const [takenAt, isNamed] of rows) {
    const backups = [aBackup({ outcome, volumeSnapshot: { name: "s", takenAt } }, AS_SNAPSHOT)];
    const input = given({ backup: undefined, backups, choice, cluster, restore });
    const { message, patch, reason } = planRestore(input, Date.parse(MADE));
    t.strictSame([reason, patch, SNAPSHOT_REMEDY.test(message)], ["Refused", undefined, isNamed]);
  }
});
