// A condition only names the reasons of members and warnings. This adds their causes and remedies,
// for a reader who does not see the rest of the status.

import { type ConditionType, findCondition } from "../conditions.ts";
import type { ClusterStatus } from "./status.ts";

export function explainCondition(status: ClusterStatus | undefined, type: ConditionType): string {
  const { conditions, instances = [], warnings = [] } = status ?? {};
  const condition = findCondition(conditions, type);
  if (condition === undefined) return "";
  const ofMembers = type === "Applied"
    ? []
    : instances.flatMap(({ message, name }) => message ? `${name}: ${message}` : []);
  const ofWarnings = warnings.filter(({ reason }) => reason === condition.reason);
  return [condition.message, ...ofMembers, ...ofWarnings.map(({ message }) => message)].join(". ");
}
