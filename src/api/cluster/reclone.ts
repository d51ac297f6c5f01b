// The schema of `status.reclone`: the operator's record of the last approved plan RecloneStandby.

import { z } from "zod";

export const recloneStatusSchema = z.object({
  plan: z.string().describe("Hash of the plan."),
  generation: z.int().describe("metadata.generation at the approval."),
  errant: z.string().describe("The GTIDs that the plan discards, if the agent reported them.")
    .optional(),
  state: z.enum(["Running", "Copied", "Failed"]).describe(
    "The members are stopped while Running, and keep their data after Failed.",
  ),
  message: z.string().describe("Why it failed.").optional(),
}).describe("The last approved plan RecloneStandby. A plan runs only once.");

export type RecloneStatus = z.infer<typeof recloneStatusSchema>;

/** The reclone for which the Cluster's members are stopping or stopped. */
export function runningRecloneOf(
  status: { readonly reclone?: RecloneStatus | undefined } | undefined,
): RecloneStatus | undefined {
  return status?.reclone?.state === "Running" ? status.reclone : undefined;
}
