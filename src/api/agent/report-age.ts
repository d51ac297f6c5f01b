// Tells whether an agent still updates its report, without a heartbeat. The kubelet records each
// change of the Pod's readiness, over its own connection to the API server. The agent answers such a
// change with a new report. Both times come from the clock of the Pod's node.

import { parseTime } from "../../base/clock.ts";
import type { Pod } from "../kinds.ts";
import type { InstanceReport } from "./instance-report.ts";

/** The probes follow the agent's observation. A report that announced the change needs no successor. */
const PROBE_DELAY_MS = 10_000;

/** When the Pod's readiness changed, if the report has not answered that yet. */
export function findUnansweredChange(pod: Pod, report: InstanceReport): number | undefined {
  const ready = pod.status?.conditions?.find(({ type }) => type === "Ready");
  const changedAt = parseTime(ready?.lastTransitionTime);
  if (changedAt === undefined) return undefined;
  const isAnnounced = (report.state === "Online") === (ready?.status === "True");
  const reportedAt = parseTime(report.observedAt) ?? 0;
  return reportedAt >= changedAt - (isAnnounced ? PROBE_DELAY_MS : 0) ? undefined : changedAt;
}
