// Reads the agents' reports from their Pods.

import {
  type InstanceReport,
  parseInstanceReport,
  readInstanceReport,
  ROOT_PASSWORD_SETTING_NAME,
} from "../../../api/agent/instance-report.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import type { Pod } from "../../../api/kinds.ts";

/**
 * The latest report of each Pod's agent. It is in the Cluster's status if the agent could not update
 * its Pod. An agent that was killed leaves its entry there, so the newer of the two reports counts.
 */
export function agentReportsByPod(
  pods: readonly Pod[],
  { status }: Cluster,
): Map<string, InstanceReport> {
  const reports = new Map<string, InstanceReport>();
  for (const pod of pods) {
    const { name, uid } = pod.metadata;
    const onPod = readInstanceReport(pod);
    const refused = parseInstanceReport(status?.refusedReports?.[name]);
    const isNewer = refused !== undefined && refused.observedAt > (onPod?.observedAt ?? "");
    const report = isNewer && refused.refusal?.podUid === uid ? refused : onPod;
    if (report !== undefined) reports.set(name, report);
  }
  return reports;
}

/**
 * Removes stale `pending` settings from the agents' reports. These are changes that mysqld has not
 * applied yet. They are stale if the agent read an old version of the ConfigMap, because the user
 * may have reverted them since. A pending root password is kept: it is not in the ConfigMap.
 */
export function dropPendingSettingsOfOutdatedConfig(
  reports: ReadonlyMap<string, InstanceReport>,
  configHash: string,
): Map<string, InstanceReport> {
  return new Map([...reports].map(([pod, report]): [string, InstanceReport] => {
    if (report.pendingBy === undefined || report.pendingBy === configHash) return [pod, report];
    const pending = report.pending?.filter((one) => one === ROOT_PASSWORD_SETTING_NAME) ?? [];
    return [pod, { ...report, pending, ...(report.liveSettings && { liveSettings: "unchecked" }) }];
  }));
}
