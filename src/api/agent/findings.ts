// Findings: problems that an agent detects on a running server. A report has at most one wait
// reason, but can have several findings. Each appears in a condition and in a Warning Event.

import { z } from "zod";

/** Each reason with its meaning. They are condition reasons, so they are never renamed. */
export const FINDING_REASONS = {
  SchemasDiffer:
    "members with the same transactions have different databases or tables, usually after writes with sql_log_bin off",
  ErrantTransactions: "an ONLINE member has transactions that the primary lacks",
  AccountsDamaged: "an account that the Cluster needs was dropped, locked or overwritten",
  MetadataDamaged: "the schema mysql_innodb_cluster_metadata was dropped or overwritten",
  ActionFailing: "an agent action keeps failing",
  ConnectionsExhausted: "a member has reached max_connections and refuses new clients",
  SettingOverridden:
    "a server variable differs from the spec, usually after SET PERSIST or SET GLOBAL",
  RootPasswordDiffers: "root's password on the server is not the one in its Secret",
  SwitchoverBlocked:
    "a switchover is blocked by a long statement, a lagging member or differing schemas",
  BinaryLogsPurged:
    "binary logs that the archive or an absent member still needed were purged to protect the volume",
  BinaryLogsRetained:
    "binary logs exceed their share of the volume, because the archive or an absent member needs them",
  OutOfMemory: "mysqld was killed because its container reached the memory limit",
  RootAccountUnusable: "root was dropped, locked or stripped of privileges that the agent needs",
  DrainRefused: "an agent refused a drain request that did not come from its own Pod",
} as const;

export type FindingReason = keyof typeof FINDING_REASONS;

/**
 * Where a finding shows:
 *   unready    Ready=False and Degraded=True: data or the ability to recover is at risk
 *   degraded   Degraded=True
 *   unapplied  Applied=False
 *   warning    in the message of Degraded, whatever its status
 */
export type FindingEffect = "unready" | "degraded" | "unapplied" | "warning";

export const FINDING_EFFECTS: Readonly<Record<FindingReason, FindingEffect>> = {
  SchemasDiffer: "unready",
  ErrantTransactions: "unready",
  AccountsDamaged: "unready",
  MetadataDamaged: "unready",
  ActionFailing: "degraded",
  ConnectionsExhausted: "degraded",
  SettingOverridden: "unapplied",
  RootPasswordDiffers: "unapplied",
  SwitchoverBlocked: "unapplied",
  BinaryLogsPurged: "warning",
  BinaryLogsRetained: "warning",
  OutOfMemory: "warning",
  RootAccountUnusable: "warning",
  DrainRefused: "warning",
};

/** The message names the cause and the remedy. It holds no secret, statement text or counter. */
export type Finding = { readonly reason: FindingReason; readonly message: string };

/** Any reason parses, so that the finding of a newer agent does not invalidate its whole report. */
export const findingSchema = z.object({ reason: z.string(), message: z.string() });

export function isKnownFinding(finding: z.infer<typeof findingSchema>): finding is Finding {
  return isFindingReason(finding.reason);
}

export function isFindingReason(reason: string): reason is FindingReason {
  return Object.hasOwn(FINDING_REASONS, reason);
}
