// Recognises a member that copies or recovers data, which can take hours in a large database. A
// joining server does most of that outside the group, where it has no vote.

import type { InstanceReport } from "../../../api/agent/instance-report.ts";

const COPY_ACTIONS = ["clone", "catch-up", "reclone-instance"];
/** All of these can apply a long backlog. */
const OTHER_LONG_ACTIONS = ["add-instance", "rejoin-instance", "apply-received", "reboot-cluster"];

/** True while the agent clones or catches up. mysqld restarts meanwhile, so any state is normal. */
export function isCopying(report: InstanceReport | undefined): boolean {
  return COPY_ACTIONS.includes(report?.action?.type ?? "");
}

/** True while the member does work that a restart would interrupt, including crash recovery. */
export function isRecoveringData(report: InstanceReport | undefined): boolean {
  if (isCopying(report)) return true;
  if (report === undefined || report.state === "Online") return false;
  const { action, state, waiting } = report;
  return state === "Recovering" || OTHER_LONG_ACTIONS.includes(action?.type ?? "") ||
    waiting?.reason === "Recovering" || waiting?.reason === "ServerStarting";
}
