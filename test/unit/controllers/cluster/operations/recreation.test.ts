// A Cluster that a backup tool has created again, with its annotations but without its status.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type { Cluster, ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import { GROUP_ANNOTATION } from "../../../../../src/api/labels.ts";
import { planRecreationWrites } from "../../../../../src/controllers/cluster/operations/recreation.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  OPTIONS,
} from "../builders.ts";
import { statusOf, verdict } from "../status/builders.ts";

const restoredTo = { time: "2026-01-01T00:00:00Z", warning: "a log is missing" };
const record = (clusterUid: string, more = {}) => ({
  [GROUP_ANNOTATION]: JSON.stringify({ clusterUid, groupName: "g", ...more }),
});
const annotating = (annotations: object) => [{ metadata: { annotations } }];
const waivers = (value: string | null) => ({
  "mysql.oracle.com/approve-plan": value,
  "mysql.oracle.com/force-switchover": value,
  "mysql.oracle.com/powered-off": value,
});

function annotated(annotations: object, status?: ClusterStatus): Cluster {
  const cluster = aCluster(DATA_VOLUME, status);
  return { ...cluster, metadata: { ...cluster.metadata, annotations: { ...annotations } } };
}

const WRITES: [name: string, cluster: Cluster, bodies: object[]][] = [
  ["a new Cluster", annotated({}), []],
  [
    "a Cluster without volumes",
    aCluster({}, bootstrapped({ warnings: [{ reason: "EphemeralStorage", message: "" }] })),
    [],
  ],
  ["an unrecorded group", annotated({}, bootstrapped()), annotating(record("uid-of-main"))],
  ["a recorded group", annotated(record("uid-of-main"), bootstrapped()), []],
  ["inherited waivers", annotated(waivers("x")), annotating(waivers(null))],
  ["its own waivers", annotated({ ...waivers("x"), ...record("uid-of-main") }, bootstrapped()), []],
  ["an inherited record, before the adoption", annotated(record("old", { restoredTo })), []],
  ["an inherited warning", annotated(record("old", { restoredTo }), bootstrapped()), [
    { status: { restoredTo } },
  ]],
  [
    "a warning that is back in the status",
    annotated(record("old", { restoredTo }), bootstrapped({ restoredTo })),
    annotating(record("uid-of-main", { restoredTo })),
  ],
  [
    "a warning about another group",
    annotated(record("old", { groupName: "other", restoredTo }), bootstrapped()),
    annotating(record("uid-of-main")),
  ],
  [
    "a warning that the user has removed",
    annotated(record("uid-of-main", { restoredTo }), bootstrapped()),
    annotating(record("uid-of-main")),
  ],
];

for (const [name, cluster, bodies] of WRITES) {
  t.test(`the writes for ${name}`, async (t) => {
    t.strictSame(planRecreationWrites(cluster).map(({ body }) => body), bodies);
  });
}

t.test("no password is generated while the Secrets may still come back", async (t) => {
  const cluster = annotated(record("old"));
  const { actions, verdict } = planCluster(aSnapshot({ cluster }), OPTIONS);
  t.strictSame(actions, []);
  t.match(verdict, { reason: "ReferenceMissing", message: /main-root-password/ });
  const live = liveObjects(annotated({}));
  t.equal(planCluster(aSnapshot({ cluster, live }), OPTIONS).verdict.state, "free");
});

t.test("no CA is generated while the earlier one may still come back", async (t) => {
  const caSecret = "main-operator-ca";
  const recorded = planRecreationWrites(annotated({}, bootstrapped({ caSecret })));
  t.strictSame(recorded.map(({ body }) => body), annotating(record("uid-of-main", { caSecret })));
  const all = liveObjects(annotated({}));
  const live = all.filter(({ metadata }) => metadata.name !== caSecret);
  const cluster = annotated(record("old", { caSecret }));
  const { actions, verdict } = planCluster(aSnapshot({ cluster, live }), OPTIONS);
  t.strictSame(actions, []);
  t.match(verdict, { reason: "ReferenceMissing", message: /Secrets main-operator-ca\./ });
  t.equal(planCluster(aSnapshot({ cluster, live: all }), OPTIONS).verdict.state, "free");
  const withoutCa = aSnapshot({ cluster: annotated(record("old")), live });
  t.equal(planCluster(withoutCa, OPTIONS).verdict.state, "free", "the original had none");
});

t.test("a report counts only on the Pod that it was written to", async (t) => {
  for (const [podUid, count] of [["new", 1], ["old", 0], [undefined, 1]] as const) {
    const pod = anOnlinePod(0, 1, { podUid });
    pod.metadata.uid = "new";
    t.equal(aSnapshot({ pods: [pod] }).reports.size, count, String(podUid));
  }
});

t.test("a member that refuses its volume stalls the Cluster", async (t) => {
  const failed = (exitCode: number) => ({ terminated: { exitCode, message: "see the runbook" } });
  const waiting = { waiting: { reason: "CrashLoopBackOff" } };
  const rows = [
    [{ state: failed(65) }, "True ForeignData"],
    [{ state: waiting, lastState: failed(65) }, "True ForeignData"],
    [{ state: failed(1) }, "False AsExpected"],
    [{ state: failed(0), lastState: failed(65) }, "False AsExpected"],
  ] as const;
  for (const [container, expected] of rows) {
    const pod = aPod(0, { agent: { name: "initialize", ...container } });
    const status = statusOf([pod], aCluster(DATA_VOLUME));
    t.equal(verdict(status, "Stalled"), expected);
    const message = explainCondition(status, "Stalled");
    if (expected.startsWith("True")) t.match(message, /see the runbook/);
  }
});
