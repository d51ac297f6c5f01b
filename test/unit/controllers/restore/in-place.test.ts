// A Cluster begins anew with a physical backup: what a pass over its Restore does, as a table of situations in their order, and
// what the Cluster's own controller makes of it.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import { clusterStorageRoot } from "../../../../src/api/backup/log-archive.ts";
import { POD_PATHS } from "../../../../src/api/agent/pod-paths.ts";
import type { Restore } from "../../../../src/api/backup/restore.ts";
import {
  activeRestoreName,
  planRestoreAnnotationRemoval,
} from "../../../../src/controllers/cluster/operations/restore/in-place.ts";
import { deriveRestoreStatus, planRestore } from "../../../../src/controllers/restore/plan.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { RESTORE_CONTAINER } from "../../../../src/controllers/jobs/restore-job.ts";
import { liveObjects } from "../cluster/builders.ts";
import { aTry } from "../job-builders.ts";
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

t.test("a Cluster begins anew, step by step", async (t) => {
  const rows: [
    string,
    RestoreReconcileInput,
    string,
    RegExp,
    "Job" | "annotation" | "status" | "",
  ][] = [
    ["no Cluster", given({ cluster: undefined }), "ClusterNotReady", /does not exist/, ""],
    [
      "it is paused",
      given({ cluster: aClusterWith({}, {}, { paused: true }) }),
      ...["ClusterNotReady", /is paused/, ""] as const,
    ],
    [
      "it has no volumes",
      given({
        statefulSet: { ...statefulSet, spec: { ...statefulSet.spec, volumeClaimTemplates: [] } },
      }),
      ...["Refused", /no volumes: create a new Cluster/, ""] as const,
    ],
    [
      "the storage's Secret is missing: nobody is stopped for that",
      given({ missing: ["Secret x"] }),
      ...["ReferenceMissing", /Secret x/, ""] as const,
    ],
    [
      "the members are to stop",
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
      "they stop",
      given({ cluster: waits, statefulSet: stopped, members: [member] }),
      ...["Running", /^Stopping the members of .*main$/, ""] as const,
    ],
    [
      "none is there, and the StatefulSet would still make one",
      given({ cluster: waits }),
      ...["Running", /^Stopping the members of .*main$/, ""] as const,
    ],
    [
      "none is there",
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
      "somebody has let the members start meanwhile",
      given({ jobs: [aCopy("complete")] }),
      ...["JobFailed", /was removed, but the Restore needs it.*keeps the data/, ""] as const,
    ],
    [
      "the data is there, and so is a member",
      given({ cluster: waits, jobs: [aCopy("complete")], members: [member] }),
      ...["Running", /waiting for all members to stop/, ""] as const,
    ],
    [
      "the data is there",
      given({ cluster: waits, jobs: [aCopy("complete")] }),
      ...["Running", /members are starting/, "status"] as const,
    ],
    [
      "there is no group yet",
      given({ cluster: begun({}, holds("Available")), jobs: [aCopy("complete")] }),
      ...["Running", /members are starting/, ""] as const,
    ],
    [
      "it takes writes again",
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
    t.equal(written, write, `${name}: written is`);
  }
});

t.test("the group before ends in one write, on the Cluster as it was looked at", async (t) => {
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

t.test("members that start then know which data is over, as long as the Cluster lives", async (t) => {
  const cluster = begun({ at: MADE, groupName: "new" });
  const [template] = liveObjects(cluster).flatMap((object) =>
    object.kind === "StatefulSet" ? [(object as StatefulSet).spec.template] : []
  );
  const env = template?.spec.initContainers?.find(({ name }) => name === "config")?.env;
  t.match(env?.find(({ name }) => name === "MYSQL_RESTORE_UID"), { value: "33333333" });
});

t.test("the Job leaves the data of before where it is", async (t) => {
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
  t.equal(create?.spec.ttlSecondsAfterFinished, undefined, "it is the record of the try");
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
  t.strictSame(written(JSON.stringify(restoredTo)), restoredTo);
  t.strictSame(written(JSON.stringify({ time: MADE })), { time: MADE, gtidExecuted: null });
  t.equal(written(""), null, "an older Job reports none, and an earlier point is removed");

  const withoutJob = given({ cluster: begun({ at: MADE }, { ...holds("Available"), restoredTo }) });
  const plan = planRestore(withoutJob, 0);
  t.equal(plan.reason, "Restored");
  t.match(plan.message, `restored to ${MADE} (GTID set ${restoredTo.gtidExecuted})`);
  t.strictSame(deriveRestoreStatus(withoutJob, plan).restoredTo, restoredTo);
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

t.test("activeRestoreName(), and the end of it", async (t) => {
  const rows: [string, Cluster, Restore | undefined, boolean][] = [
    ["it is under way", waits, aRestore(), true],
    ["it was deleted", waits, undefined, false],
    ["it has failed", waits, aRestore({}, holds("Failed")), false],
    ["the data is there", { ...begun(), metadata: waits.metadata }, aRestore(), false],
  ];
  for (const [name, cluster, restoring, expected] of rows) {
    t.equal(activeRestoreName({ cluster, restoring }) !== undefined, expected, name);
    const [end] = planRestoreAnnotationRemoval({ cluster, restoring });
    t.strictSame(
      end?.body,
      expected ? undefined : { metadata: { annotations: { "mysql.oracle.com/restore": null } } },
      `${name}: the annotation`,
    );
  }
  t.strictSame(
    planRestoreAnnotationRemoval({ cluster: aClusterWith({}), restoring: undefined }),
    [],
  );
});

t.test("latest is refused before members stop if the archive has moved", async (t) => {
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
