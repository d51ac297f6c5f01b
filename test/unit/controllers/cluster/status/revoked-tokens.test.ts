import t from "tap";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { anOnlinePod, aSnapshot, liveObjects, NOW, OPTIONS } from "../builders.ts";
import { healthy, verdict } from "./builders.ts";

const ago = (seconds: number) => new Date(NOW - seconds * 1000).toISOString().replace(".000", "");

// The numbers are ages in seconds.
const rows = [
  { name: "is newer than the Pods", account: 100, pod: 900, report: 500, isRevoked: true },
  {
    name: "was recreated just before a report",
    account: 100,
    pod: 900,
    report: 95,
    isRevoked: true,
  },
  { name: "was recreated well before a report", account: 100, pod: 900, report: 5 },
  { name: "is as old as the Pods", account: 100, pod: 100, report: 95 },
  { name: "is older than any token", account: 3700, pod: 9000, report: 5000 },
];

for (const { account, isRevoked, name, pod, report } of rows) {
  t.test(`the status when the agents' ServiceAccount ${name}`, async (t) => {
    const live = liveObjects(healthy);
    const pods = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal, 3, { observedAt: ago(report) }));
    for (const { metadata } of live) metadata.creationTimestamp = ago(account);
    for (const { metadata } of pods) metadata.creationTimestamp = ago(pod);
    const snapshot = aSnapshot({ cluster: healthy, live, pods });
    const status = deriveClusterStatus({
      snapshot,
      plan: planCluster(snapshot, OPTIONS),
      now: NOW,
    });
    t.equal(verdict(status, "Ready"), isRevoked ? "False NoReport" : "True AllMembersOnline");
    if (isRevoked) {
      t.match(status.warnings?.[0]?.message, /main-0, main-1, main-2.*Delete these Pods/);
    }
  });
}
