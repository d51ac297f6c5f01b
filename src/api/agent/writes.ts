// The findings with which a primary's agent says that a new client cannot write in good time.

import { type Condition, findCondition } from "../conditions.ts";
import type { FindingReason } from "./findings.ts";
import type { InstanceReport } from "./instance-report.ts";

/** The gravest first. */
const WRITE_PROBLEMS = [
  "WritesBlocked",
  "WritesSlow",
  "ConnectionsExhausted",
] as const satisfies FindingReason[];

export type WriteProblem = (typeof WRITE_PROBLEMS)[number];

export function findWriteProblem(report: InstanceReport | undefined): WriteProblem | undefined {
  return WRITE_PROBLEMS.find((one) => report?.findings?.some(({ reason }) => reason === one));
}

/** Unlike Available, this holds while the primary's clients are slow, blocked or too many. */
export function hasPrimary(conditions: readonly Condition[] | undefined): boolean {
  const { reason, status } = findCondition(conditions, "Available") ?? {};
  return status === "True" || WRITE_PROBLEMS.some((one) => one === reason);
}
