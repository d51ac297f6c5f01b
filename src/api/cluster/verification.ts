// The schema of `status.verification`: the progress and result of comparing a Cluster's data.

import { z } from "zod";

/** The name under which a standby's source appears among the differing servers. */
export const SOURCE_SERVER = "source";

const differingServerSchema = z.object({
  /** A member's Pod, or SOURCE_SERVER if the standby as a whole differs from its source. */
  name: z.string(),
  /** The start of the latest comparison that found this server different. */
  since: z.string(),
});

const verificationSchema = z.object({
  state: z.enum(["Running", "Equal", "Different", "Undecided"]),
  /** A server stays listed until a later comparison finds it equal. */
  differing: z.array(differingServerSchema),
});

/** The field in the CRD. It leaves out the properties, so readers must parse the value. */
export const verificationFieldSchema = z.looseObject({}).describe(
  "The progress or result of the last comparison of the data.",
);

export type DifferingServer = z.infer<typeof differingServerSchema>;

export function differingServersOf(
  status: { readonly verification?: unknown } | undefined,
): readonly DifferingServer[] {
  return verificationSchema.safeParse(status?.verification).data?.differing ?? [];
}
