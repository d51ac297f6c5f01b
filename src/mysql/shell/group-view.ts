// Pure: parses the result of MySQL Shell's `cluster status`, which describes each instance in the
// AdminAPI's metadata. An unknown member state is returned unchanged, and callers treat it as
// unhealthy. A missing or invalid result does not prove that the cluster is gone, so callers must
// run `cluster status` again.

import { z } from "zod";
import type { ShellOutput } from "./output.ts";

const memberSchema = z.object({
  address: z.string(),
  memberRole: z.string().optional(), // PRIMARY, SECONDARY or NONE; ignore it if `status` is "(MISSING)"
  mode: z.string().optional(), // R/W, R/O, n/a
  status: z.string(), // the member's state as the group sees it, such as ONLINE or "(MISSING)"
  memberState: z.string().optional(), // the state that the member itself reports, if it differs
  version: z.string().optional(),
  instanceErrors: z.array(z.string()).default([]),
});

const statusSchema = z.object({
  clusterName: z.string(),
  defaultReplicaSet: z.object({
    status: z.string(),
    statusText: z.string(),
    topologyMode: z.string(),
    primary: z.string().optional(), // "?" if the primary is not in the AdminAPI's metadata
    topology: z.record(z.string(), memberSchema),
  }),
  groupInformationSourceMember: z.string(),
});

export type ShellMemberStatus = z.infer<typeof memberSchema>;

export type ShellClusterStatus = {
  readonly clusterName: string;
  /** The cluster's status, such as OK, OK_PARTIAL, OK_NO_TOLERANCE, NO_QUORUM or ERROR. */
  readonly status: string;
  readonly statusText: string;
  readonly multiPrimary: boolean;
  /**
   * The primary's `host:port`. Undefined in multi-primary mode, or if the AdminAPI does not know
   * it.
   */
  readonly primary?: string;
  /** The cluster's instances, sorted by address. */
  readonly members: readonly ShellMemberStatus[];
  /** The address of the member from which MySQL Shell read this status. */
  readonly source: string;
};

/** Returns undefined if the output holds no valid result of `cluster status`. */
export function parseShellClusterStatus(output: ShellOutput): ShellClusterStatus | undefined {
  const parsed = statusSchema.safeParse(output.result);
  if (!parsed.success) return undefined;
  const { clusterName, defaultReplicaSet, groupInformationSourceMember: source } = parsed.data;
  const { status, statusText, topology, topologyMode, primary } = defaultReplicaSet;
  const members = Object.values(topology).sort((a, b) => a.address < b.address ? -1 : 1);
  const multiPrimary = topologyMode === "Multi-Primary";
  const view = { clusterName, status, statusText, multiPrimary, members, source };
  return primary === undefined || primary === "?" ? view : { ...view, primary };
}
