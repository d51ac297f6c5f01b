import t from "tap";
import type { Pod } from "../../../../../src/api/kinds.ts";
import {
  SET_PRIMARY_ANNOTATION,
  UPGRADE_SWITCHOVER_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { deriveInstances } from "../../../../../src/controllers/cluster/model/instances.ts";
import { planTakeOverFromStrandedPrimary } from "../../../../../src/controllers/cluster/operations/switchover.ts";
import { aCluster, aMember, anOnlinePod, aPod, aSnapshot, NOW } from "../builders.ts";

const report = { role: "primary" } as const;
const secondaries = [anOnlinePod(1), anOnlinePod(2)];
const onSilentNode = aPod(0, { report, containers: { ready: true } });
const briefly = aPod(0, {
  report,
  containers: { ready: true },
  readySince: formatTime(NOW - 14_000),
});
const withoutAgent = (seconds: number) =>
  aPod(0, {
    report,
    readySince: formatTime(NOW - seconds * 1_000),
    agent: { state: { waiting: { reason: "CrashLoopBackOff" } } },
  });
const withLostPrimary = [1, 2].map((n) =>
  anOnlinePod(n, 3, { members: [aMember(0, "UNREACHABLE"), aMember(1), aMember(2)] })
);
const reportingCutOff = (pod: string) =>
  [1, 2].map((n) => anOnlinePod(n, 3, { unreachable: [{ pod, step: "api", detail: "" }] }));
const beforeElection = [{ ...aMember(0), role: "SECONDARY" }, { ...aMember(1), role: "PRIMARY" }];

const TABLE: Record<string, [Pod[], string | undefined, Record<string, string>?]> = {
  "the primary's node is silent": [[onSilentNode, ...secondaries], "main-1"],
  "its kubelet may still return": [[briefly, ...secondaries], undefined],
  "the user has named a member": [[onSilentNode, ...secondaries], "main-2", {
    [SET_PRIMARY_ANNOTATION]: "main-2",
  }],
  "a request is pending": [[onSilentNode, ...secondaries], undefined, {
    [UPGRADE_SWITCHOVER_ANNOTATION]: "main-2",
  }],
  "an elected member cannot report": [
    [
      anOnlinePod(0, 3, { role: "secondary", members: beforeElection }),
      ...reportingCutOff("main-0"),
    ],
    "main-1",
  ],
  "the published primary cannot report": [
    [anOnlinePod(0), ...reportingCutOff("main-0")],
    undefined,
  ],
  "a secondary cannot report": [[onSilentNode, ...reportingCutOff("main-1")], "main-2"],
  "the primary's agent stays down": [[withoutAgent(60), ...secondaries], "main-1"],
  "the primary's agent restarts": [[withoutAgent(59), ...secondaries], undefined],
  "the primary is unready with a running agent": [[aPod(0, { report }), ...secondaries], undefined],
  "the group has lost the primary": [[onSilentNode, ...withLostPrimary], undefined],
  "no secondary is Online": [[onSilentNode, aPod(1), aPod(2)], undefined],
  "all are healthy": [[anOnlinePod(0), ...secondaries], undefined],
};

for (const [name, [pods, expected, annotations = {}]] of Object.entries(TABLE)) {
  t.test(`the member that takes over if ${name}: ${expected ?? "none"}`, async (t) => {
    const cluster = aCluster();
    const snapshot = aSnapshot({
      cluster: { ...cluster, metadata: { ...cluster.metadata, annotations } },
      pods,
    });
    const writes = planTakeOverFromStrandedPrimary(snapshot, deriveInstances("main", 3, snapshot));
    t.strictSame(
      writes.map((write) => "body" in write && write.body),
      expected
        ? [{ metadata: { annotations: { [UPGRADE_SWITCHOVER_ANNOTATION]: expected } } }]
        : [],
    );
  });
}
