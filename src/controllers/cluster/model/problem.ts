// An entry of `status.warnings`, with its effect on the conditions.

import type { ProblemImpactOnConditions } from "../../../api/agent/findings.ts";
import type { ConditionReason } from "../../../api/conditions.ts";

export type Problem = {
  readonly reason: ConditionReason;
  readonly message: string;
  readonly members?: string[] | undefined;
  readonly effect: ProblemImpactOnConditions;
};
