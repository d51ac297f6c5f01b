// An in-place Restore keeps the previous data until a server has run on the backup, and reports the state of both.

import t from "tap";
import { renderJobResult } from "../../../../src/api/backup/job-result.ts";
import type { Job, Pod } from "../../../../src/api/kinds.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import { planRestore } from "../../../../src/controllers/restore/plan.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { RESTORE_CONTAINER } from "../../../../src/controllers/jobs/restore-job.ts";
import { aPod, aSnapshot, liveObjects, OPTIONS } from "../cluster/builders.ts";
import { aTry } from "../job-builders.ts";
import { aRestore, holds, MADE } from "./builders.ts";
import { aClusterWith, aCopy, begun, given, member, stopped, waits } from "./in-place-builders.ts";

t.test("a server runs on the backup before the group ends, also without until", async (t) => {
  const rows = [["Keep", "config unpack mysql"], ["Delete", "config validate unpack mysql"]];
  for (const [previousData, names] of rows) {
    const facts = given({
      cluster: waits,
      statefulSet: stopped,
      restore: aRestore({ previousData }),
    });
    const job = planRestore(facts, Date.parse(MADE)).create?.spec;
    const { containers = [], initContainers = [] } = job?.template?.spec ?? {};
    t.equal(initContainers.map(({ name }) => name).join(" "), names);
    t.match(
      initContainers.find(({ name }) => name === "unpack")?.args?.join(" "),
      "--next-step Replay",
    );
    t.strictSame(containers[0]?.args?.slice(0, 2), ["backup", "replay"]);
    t.match(job?.podFailurePolicy?.rules, [
      { action: "Ignore", onPodConditions: [{ type: "DisruptionTarget", status: "True" }] },
      { action: "FailJob", onExitCodes: { values: [3] } },
    ]);
  }
});

t.test("no retry is announced after a permanent failure", async (t) => {
  const { create } = planRestore(given({ cluster: waits, statefulSet: stopped }), Date.parse(MADE));
  for (const [code, isRetried] of [[1, true], [3, false]] as const) {
    const pods = [aTry(RESTORE_CONTAINER, 1, [code, "no"])];
    const { message } = planRestore(given({ cluster: waits, jobs: [create as Job], pods }), 0);
    t.equal(message.includes("retrying"), isRetried, `exit code ${code}`);
  }
});

/** The Pod of a failed attempt whose container `unpack` is in this state. */
function unpacked(state: object): Pod {
  const pod = aTry(RESTORE_CONTAINER, 1, [1, "MY-011087"]);
  return {
    ...pod,
    status: { ...pod.status, initContainerStatuses: [{ name: "unpack", state } as never] },
  };
}

t.test("a failed Restore reports whether the previous data still exists", async (t) => {
  const kept = unpacked({ terminated: { exitCode: 0, message: "" } });
  const deleted = unpacked({
    terminated: { exitCode: 137, message: renderJobResult({ data: "deleted" }, "") },
  });
  const lost = unpacked({ terminated: { exitCode: 137, reason: "ContainerStatusUnknown" } });
  const rows: [name: string, previousData: string, pods: Pod[], tries: number, said: RegExp][] = [
    ["there was enough space", "Delete", [kept], 1, /MY-011087.*keeps the data/],
    ["the download never began", "Delete", [unpacked({ waiting: {} })], 1, /keeps the data/],
    ["it was deleted", "Delete", [deleted, lost], 2, /previous data is gone/],
    ["a node was lost", "Delete", [lost], 1, /may be gone/],
    ["a Pod was removed", "Delete", [kept], 2, /may be gone/],
    ["Keep never deletes", "Keep", [], 2, /keeps the data/],
  ];
  for (const [name, previousData, pods, failed, said] of rows) {
    const job = aCopy("failed");
    const jobs = [{ ...job, status: { ...job.status, failed } }];
    const plan = planRestore(
      given({ cluster: waits, restore: aRestore({ previousData }), jobs, pods }),
      0,
    );
    t.equal(plan.reason, "JobFailed", name);
    t.match(plan.message, said, name);
  }
});

t.test("an evicted attempt, which leaves no trace, may have deleted the previous data", async (t) => {
  const restore = aRestore({ previousData: "Delete" });
  const start = given({ cluster: waits, statefulSet: stopped, restore });
  const created = planRestore(start, Date.parse(MADE)).create as Job;
  const jobs = [{ ...created, status: { ...aCopy("failed").status, failed: 1 } }];
  const rows: [download: object, said: RegExp][] = [
    [{ waiting: {} }, /may be gone/],
    [{ terminated: { exitCode: 0, message: "" } }, /keeps the data/],
  ];
  for (const [download, said] of rows) {
    const pods = [unpacked(download)];
    t.match(planRestore(given({ cluster: waits, restore, jobs, pods }), 0).message, said);
  }
});

t.test("Restored needs a Cluster that runs on the restored data, and a wait names its cause", async (t) => {
  const crashing = {
    ...aTry("initialize", 1, [1, "[ERROR] [MY-1] [Server] no"]),
    metadata: member.metadata,
  };
  const ready = {
    type: "Ready",
    status: "False",
    reason: "DataLost",
    message: "the volume is new",
  };
  const instances = [{ name: "main-0", ordinal: 0, state: "Down" }];
  const restore = { uid: "33333333", previousData: "Keep", endedGroup: "g" };
  const oldGroup = aClusterWith(
    {},
    { bootstrap: { at: MADE, groupName: "g", restore }, ...holds("Available") },
  );
  const rows: [Partial<RestoreReconcileInput>, string, RegExp][] = [
    [{ cluster: begun(), members: [crashing] }, "ClusterNotReady", /main-0: .*MY-1 no/],
    [{ cluster: begun({}, { conditions: [ready] }) }, "ClusterNotReady", /the volume is new/],
    [
      { cluster: begun({ at: MADE }, { ...holds("Available"), instances }) },
      "Running",
      /members are starting/,
    ],
    [{ restore: aRestore({}, { restoredTo: { time: MADE } }) }, "JobFailed", /a later Restore/],
    [
      { restore: aRestore({ previousData: "Delete" }, { timeStarted: MADE }) },
      "JobFailed",
      /Job was deleted.*may be gone/,
    ],
    [{ cluster: oldGroup }, "JobFailed", /runs on its previous data/],
  ];
  for (const [facts, reason, message] of rows) {
    t.match(planRestore(given(facts), 0), { reason, message });
  }
});

t.test("Restored waits until the Users can log in, for at most two minutes", async (t) => {
  const annotations = { "mysql.oracle.com/applications-revision": "1" };
  const running = begun({ at: MADE }, holds("Available"));
  const withUsers = { ...running, metadata: { ...running.metadata, annotations } };
  const applications = { revision: 1, problems: [], repairs: [] };
  const rows: [Partial<RestoreReconcileInput>, seconds: number, reason: string][] = [
    [{ cluster: running }, 0, "Restored"],
    [{ cluster: withUsers, members: [aPod(0, { report: {} })] }, 119, "Running"],
    [{ cluster: withUsers, members: [aPod(0, { report: {} })] }, 120, "Restored"],
    [{ cluster: withUsers, members: [aPod(0, { report: { applications } })] }, 0, "Restored"],
  ];
  for (const [facts, seconds, reason] of rows) {
    t.equal(planRestore(given(facts), Date.parse(MADE) + seconds * 1000).reason, reason);
  }
});

t.test("with Delete the other members start once the first one runs on the backup", async (t) => {
  const rows: [
    name: string,
    previousData: string,
    more: object,
    hasData: boolean,
    replicas: number,
  ][] = [
    ["its server is not up", "Delete", {}, false, 1],
    ["its server is up", "Delete", {}, true, 3],
    ["it creates the group", "Delete", { serverUuid: "u" }, false, 3],
    ["nothing is deleted", "Keep", {}, false, 3],
  ];
  for (const [name, previousData, more, hasData, replicas] of rows) {
    const cluster = aClusterWith(
      {},
      { bootstrap: { ...more, restore: { uid: "3", previousData } } },
    );
    const live = liveObjects(waits).map((one) => one.kind === "StatefulSet" ? stopped : one);
    const pods = [aPod(0, { report: { hasData } })];
    const { effective } = planCluster(aSnapshot({ cluster, live, pods }), OPTIONS);
    t.equal(effective?.statefulSet.spec.replicas, replicas, name);
  }
});
