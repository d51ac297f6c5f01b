// Pure: parses the result of MySQL Shell's `cluster status`, which describes each instance in the
// AdminAPI's metadata. An unknown member state is returned unchanged, and callers treat it as
// unhealthy. A missing or invalid result does not prove that the cluster is gone, so callers must
// run `cluster status` again.

import { z } from "zod";
import type { ShellOutput } from "./output.ts";

const memberSchema = z.object({
  address: z.string(),
  status: z.string(), // the member's state as the group sees it, such as ONLINE or "(MISSING)"
});

const statusSchema = z.object({
  defaultReplicaSet: z.object({ topology: z.record(z.string(), memberSchema) }),
});

export type ShellMemberStatus = z.infer<typeof memberSchema>;

/** Returns undefined if the output holds no valid result of `cluster status`. */
export function parseShellMembers(output: ShellOutput): ShellMemberStatus[] | undefined {
  const status = statusSchema.safeParse(output.result).data;
  return status && Object.values(status.defaultReplicaSet.topology);
}
