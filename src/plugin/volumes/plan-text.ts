// Pure: the plan that `kubectl mysql move-volumes` shows before it asks.

import { describeVolume, MIN_MEMBERS_FOR_CLONE } from "../../api/cluster/volume-move.ts";
import { LINE_WIDTH, wrap } from "../cli/wrap.ts";
import { type Contents, describeDataSize } from "./contents.ts";
import type { MoveStep } from "./decide.ts";

export function renderPlan(
  subject: string,
  step: MoveStep,
  contents: Contents,
  compares: boolean,
): string {
  const { action, isUnbound, remaining, scalesFrom, wanted } = step;
  const replacements = remaining.map(({ claim, name, report }) => {
    const lead = report?.role === "primary" && !step.hasSeveralPrimaries
      ? "After a switchover, delete"
      : "Delete";
    const target = claim
      ? `the volume of ${name} (${describeVolume(claim)})`
      : `the Pod ${name} with its data`;
    return `${lead} ${target}, and clone the member.`;
  });
  const steps = [
    ...compares ? ["Compare the members' data, and stop unless it is equal."] : [],
    "Test that Kubernetes provides such a volume.",
    ...action === "recreateStatefulSet" ? ["Recreate the StatefulSet, without its Pods."] : [],
    ...scalesFrom && replacements.length ? [`Run ${MIN_MEMBERS_FOR_CLONE} members.`] : [],
    ...replacements,
    ...scalesFrom ? [`Scale back to ${scalesFrom}. The removed members' volumes are kept.`] : [],
  ];
  const lines = [
    `Plan for ${subject}: move to volumes of ${describeVolume(wanted)}.`,
    ...steps.map((text, index) => `  ${index + 1}. ${text}`),
  ];
  if (remaining.length > 0 && !isUnbound) {
    lines.push(
      `Each clone copies ${describeDataSize(contents)}, but no binary logs, and no rows that ` +
        "only the replaced member has. Meanwhile, the group has one member fewer.",
    );
  }
  if (contents.keptFolders.length > 0) {
    lines.push(
      "THIS PREVIOUS DATA AND THESE SAVED TRANSACTIONS ARE LOST. Copy what you need first:",
      ...contents.keptFolders.map((folder) => `  ${folder}`),
    );
  }
  if (step.delay !== undefined) lines.push(`The move cannot start yet. ${step.delay}`);
  return `${wrap(lines.join("\n"), LINE_WIDTH, 5)}\n`;
}
