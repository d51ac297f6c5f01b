// Describes what an agent's report says about its member, for the status.

import type { InstanceReport } from "../../../api/agent/instance-report.ts";

const READ_ONLY_MESSAGE = "the primary rejects writes because super_read_only is ON. A new " +
  "primary stays read-only until it has applied its backlog. Unless the Cluster is paused, its " +
  "agent closes the clients whose locks delay that";
const UNROUTED_MESSAGE = "it is the primary, but the API server refuses to point the primary " +
  "Service to it. Check the admission webhooks for Services; see deploy/docs/network.md";
const UNLOCK_ADVICE = "Only if you set super_read_only yourself, run SET GLOBAL read_only = OFF";

export function describeReport(report: InstanceReport): string | undefined {
  const { waiting, action, progress, readOnly } = report;
  if (report.isUnrouted) return UNROUTED_MESSAGE;
  if (readOnly && waiting === undefined && action === undefined) {
    // On a standby, that statement would let applications write.
    const isStandby = report.replica?.role === "Standby";
    return isStandby ? READ_ONLY_MESSAGE : `${READ_ONLY_MESSAGE}. ${UNLOCK_ADVICE}`;
  }
  const what = waiting !== undefined
    ? `${waiting.reason}: ${waiting.message}`
    : action && (action.attempt > 1 ? `${action.type}, attempt ${action.attempt}` : action.type);
  if (what === undefined || progress === undefined) return what ?? progress;
  return progress.startsWith(`${what}: `) ? progress : `${what}; ${progress}`;
}

/**
 * Puts the agent's wait reason, if there is one, before a symptom. The reason often explains the
 * symptom, and the one Event for a new wait copies this message.
 */
export function afterWaitReason(report: InstanceReport, symptom: string): string {
  return report.waiting === undefined ? symptom : `${describeReport(report)}; ${symptom}`;
}
