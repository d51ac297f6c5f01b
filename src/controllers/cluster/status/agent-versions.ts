// Describes agents whose version differs from the operator's, with the cause and the remedy.
//
// The message lists no members, so it stays the same while the agents are upgraded one at a time,
// and an upgrade emits one Event.

import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import { isOnEmptyDir } from "../../../api/cluster/volume-move.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterPlan } from "../operations/cluster-plan.ts";
import {
  classifyAgent,
  isAgentRestartOverdue,
  MAX_AGENT_RESTART_MINUTES,
} from "../operations/upgrade-agents.ts";

type AgentVersionInput = {
  readonly stored: ClusterStatus | undefined;
  readonly now: number;
  readonly plan: ClusterPlan;
  readonly instances: readonly Instance[];
};

/** Returns the message of the warning AgentVersionDiffers, or nothing if all versions are equal. */
export function describeAgentVersions(input: AgentVersionInput): string[] {
  const { instances, now, plan, stored } = input;
  if (plan.effective === undefined || plan.verdict.state === "blocked") return [];
  const stuck = instances.find(({ pod }) => pod && isAgentRestartOverdue(pod, now));
  if (stuck !== undefined) return [describeIgnoredImage(stuck)];
  const { agentImage, operatorVersion } = plan.effective.context.settings;
  const differing = instances.flatMap(({ pod, report }) => {
    if (pod === undefined || report === undefined) return [];
    const version = report.agentVersion ?? "unknown";
    return version === operatorVersion
      ? []
      : [{ version, state: classifyAgent(pod, report, agentImage) }];
  });
  if (differing.length === 0) return [];

  const current = differing.find(({ state }) => state === "current");
  if (current !== undefined) {
    return [
      `The operator has version ${operatorVersion}, but the agents' image ${agentImage} has ` +
      `version ${current.version}. Set --mysql-agent-image or OPERATOR_IMAGE to an image of ` +
      `version ${operatorVersion}. Give it a new tag, because agents are replaced only when the name changes`,
    ];
  }
  // The cause is unknown while an agent restarts, so the previous message stays.
  if (differing.some(({ state }) => state === "changing")) {
    return (stored?.warnings ?? []).filter(({ reason }) => reason === "AgentVersionDiffers")
      .map(({ message }) => message);
  }
  // The condition Applied says when they are replaced.
  if (plan.effective.gate?.isOpen === false && instances.length > 1) return [];
  const versions = [...new Set(differing.map(({ version }) => version))].toSorted().join(" and ");
  const recreation = plan.effective.context.hasEphemeralData
    ? "Do not delete the Pod: the move onto volumes replaces it"
    : "Request a rolling restart when a short outage is acceptable";
  const remedy = instances.length === 1
    ? `A single member keeps its agent until its Pod is recreated. ${recreation}`
    : "The operator replaces them one at a time, while all members are ONLINE and the Cluster is not paused";
  return [
    `The operator has version ${operatorVersion}, but agents of version ${versions} are running. ${remedy}`,
  ];
}

function describeIgnoredImage({ name, node, pod }: Instance): string {
  const remedy = pod === undefined || isOnEmptyDir(pod)
    ? "Do not delete the Pod, because it has no volume"
    : "Or delete the Pod, which keeps its volume";
  return `The kubelet has not restarted the agent of ${name} within ${MAX_AGENT_RESTART_MINUTES} ` +
    "minutes of its image's change, so the upgrade waits. Check the kubelet of the node " +
    `${node}, and upgrade it if it has a version from 1.35.0 to 1.35.3. ${remedy}`;
}
