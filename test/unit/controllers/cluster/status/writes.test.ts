import t from "tap";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import { hasPrimary } from "../../../../../src/api/agent/writes.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { assessCluster } from "../../../../../src/plugin/status-verdict.ts";
import { aCluster, anOnlinePod, bootstrapped, DATA_VOLUME, NOW } from "../builders.ts";
import { healthy, statusOf, verdict } from "./builders.ts";

type Status = ReturnType<typeof statusOf>;

const group = (reports: Record<number, Partial<InstanceReport>>): Pod[] =>
  [0, 1, 2].map((ordinal) => anOnlinePod(ordinal, 3, reports[ordinal]));
const finding = (reason: string) => ({ findings: [{ reason, message: "why" }] });
const MULTI_PRIMARY = aCluster({ ...DATA_VOLUME, multiPrimary: true }, bootstrapped());
const STALLED = { waiting: { reason: "DiskStalled", message: "EIO", since: "" } } as const;

function summarise(status: Status): string {
  const evidence = { pods: undefined, events: [], schedules: [], leases: [], now: NOW };
  const { writes } = assessCluster({ ...healthy, status }, evidence);
  return `${verdict(status, "Available")}, ${writes}, ${hasPrimary(status.conditions)}`;
}

t.test("Available and the first line follow what the primary has measured", async (t) => {
  const rows: [Record<number, Partial<InstanceReport>>, string][] = [
    [{}, "True PrimaryOnline, Working, true"],
    [{ 0: finding("WritesSlow") }, "False WritesSlow, Doubtful, true"],
    [{ 0: finding("WritesBlocked") }, "False WritesBlocked, Failing, true"],
    [{ 0: finding("ConnectionsExhausted") }, "False ConnectionsExhausted, Doubtful, true"],
    [
      { 0: finding("WritesSlow"), 1: { role: "primary" } },
      "True PrimaryOnline, Doubtful, true",
    ],
    [{ 1: finding("DiskSlow") }, "True PrimaryOnline, Working, true"],
    [{ 0: STALLED }, "False DiskStalled, Failing, false"],
    [{ 1: STALLED }, "True PrimaryOnline, Working, true"],
    [{ 1: { ...STALLED, role: "primary" } }, "True PrimaryOnline, Doubtful, true"],
  ];
  for (const [reports, expected] of rows) {
    const cluster = reports[1]?.role === "primary" ? MULTI_PRIMARY : healthy;
    t.equal(summarise(statusOf(group(reports), cluster)), expected, JSON.stringify(reports));
  }
});

t.test("a primary's report that misses the loss of a member proves nothing", async (t) => {
  const after = (seconds: number, before: Status, pods: Pod[]): Status => {
    const since = formatTime(NOW - seconds * 1_000);
    const instances = (before.instances ?? []).map((one) => ({ ...one, since }));
    return statusOf(pods, { ...healthy, status: { ...before, instances } });
  };
  const lost = { state: "Unreachable", quorum: false } as const;
  const cutOff = group({ 2: lost });
  const first = statusOf(cutOff);
  t.match(summarise(after(4, first, cutOff)), "Working", "the primary may still notice");
  const doubted = after(5, first, cutOff);
  t.equal(summarise(doubted), "False NoReport, Unknown, false");
  const left = group({ 2: { state: "Error", quorum: false } });
  t.match(summarise(after(0, doubted, left)), "Unknown", "the member leaves the group");
  const noticed = [anOnlinePod(0, 2), anOnlinePod(1, 2), anOnlinePod(2, 3, lost)];
  t.match(summarise(after(60, doubted, noticed)), "Working", "the primary has noticed");
});
