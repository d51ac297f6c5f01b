// A finding is a problem that an agent detects on a running server. An agent's instance report can
// list several findings. Each finding appears in a condition of the Cluster and in a Warning Event.

import { z } from "zod";
import { act, information, type Reasons, waitUpTo } from "../reason.ts";

/**
 * The problems that an agent can report, each with its meaning. The keys are used as condition
 * reasons, so they are never renamed.
 */
export const FINDING_REASONS = {
  SchemasDiffer: act(
    "members with the same transactions have different databases or tables, for example after writes with sql_log_bin off, or DDL that MySQL replicates inexactly",
  ),
  ErrantTransactions: act("an ONLINE member has transactions that other members lack"),
  PagesDamaged: waitUpTo(
    15,
    "mysqld or a page check has found a bad page. An intact member replaces the data by a clone; without one, restore a backup",
  ),
  AccountsDamaged: act("a MySQL account that the Cluster needs was dropped, locked or overwritten"),
  MetadataDamaged: act("the schema mysql_innodb_cluster_metadata was dropped or overwritten"),
  MetadataVersionDiffers: act(
    "the InnoDB Cluster metadata has a version that the agents' MySQL Shell may refuse",
  ),
  ActionFailing: act("an operation of the agent, such as joining the group, keeps failing"),
  SpecUnreadable: act("an agent does not accept a value in the spec, although the operator does"),
  CheckTimedOut: waitUpTo(15, "a check of schemas or definers timed out, so its result is unknown"),
  DefinersMissing: act("replicated objects need an account that this Cluster lacks"),
  SourceDiffers: act(
    "a standby's schemas, accounts, events or settings differ from its source's, which holds a cut-over",
  ),
  SourceUnverified: act(
    "a standby cannot prove that its source has lost no transaction, which holds a cut-over",
  ),
  AccountsOrphaned: act(
    "accounts that were created for Users can log in, but have no User in this Cluster",
  ),
  EventsHeld: act("a copy runs no scheduled events until its spec sets event_scheduler"),
  EventsInDoubt: act(
    "a new primary cannot tell whether scheduled events should run, so they are off",
  ),
  PeerNotFollowing: act(
    "the standby site is broken or lags, so losing this site would lose writes",
  ),
  ConnectionsExhausted: act("a member has reached max_connections, and may refuse new clients"),
  WritesBlocked: act(
    "a client has made the primary read-only or holds its global read lock, or logins to it fail",
  ),
  WritesSlow: waitUpTo(5, "for 20 s, commits on the primary have taken over 3 s or have hung"),
  DiskSlow: information("in the last hour, a primary's disk was slow although it had little to do"),
  SettingOverridden: act(
    "a server variable differs from the spec, usually after SET PERSIST or SET GLOBAL",
  ),
  RootPasswordDiffers: act("root's password on the server is not the one in its Secret"),
  SwitchoverBlocked: act(
    "a switchover is blocked by a long statement, a lagging or unfit member, or differing schemas",
  ),
  BinaryLogsPurged: act(
    "low space forced a purge of binary logs that the archive, an absent member or the peer site needed",
  ),
  BinaryLogsRetained: act(
    "binary logs use too much space, but the archive, an absent member or the peer site needs them",
  ),
  VolumeSpaceLow: act(
    "a member's data volume has little free space, even after purging binary logs",
  ),
  VolumeAtMaximum: act(
    "a data volume is filling up and has reached spec.volumeAutoExpansion.maxSize",
  ),
  MemoryOvercommitted: act("sizes that the user has set do not fit the memory limit"),
  SizingPending: information(
    "mysqld gets its automatic sizes only after a restart or a running resize",
  ),
  SlowLogUnavailable: act("spec.logs.slowQueries cannot take effect on a member"),
  OutOfMemory: act("mysqld was killed because its container reached the memory limit"),
  ShutdownKilled: information(
    "mysqld was killed while it shut down, usually when the Pod's grace period ended",
  ),
  GroupRestartNeeded: act(
    "a change of spec.groupReplication needs all members stopped and started",
  ),
  ForeignKeysUnsafe: act(
    "innodb_native_foreign_keys is still OFF by default, so REPLACE and IGNORE can damage rows that have foreign keys",
  ),
  GeneratedColumnsUnsafe: act(
    "a stored generated column depends on the session's time zone, so MySQL can replicate it wrongly",
  ),
  TlsNotRequired: act("the Cluster admits clients without TLS, and its spec has not chosen that"),
  MixedArchitectures: act("members run on different processor architectures, so clones can fail"),
  RootAccountUnusable: act(
    "the MySQL root account is missing, is locked, or lacks privileges that the agent needs",
  ),
  MemberLagging: waitUpTo(
    15,
    "a member is further behind its group than spec.replicationLag.maxSeconds",
  ),
  ApplierStopped: waitUpTo(
    15,
    "a member could not apply a transaction, and its agent retries or clones it",
  ),
  WritesLimited: waitUpTo(60, "the agents limit the write rate until a member has caught up"),
  BlockingClientsClosed: information(
    "an agent has closed connections that blocked a switchover, an election, a recovery or replication",
  ),
  DnsUnavailable: act("the Cluster's names do not resolve, so clients and Jobs may not find it"),
  DrainRefused: information("a client called /drain on a Pod that was not stopping"),
} as const satisfies Reasons;

export type FindingReason = keyof typeof FINDING_REASONS;

/**
 * How a problem that an agent reports (a finding) changes the Cluster's conditions:
 *   unready    Ready=False and Degraded=True, because data or the ability to recover is at risk
 *   degraded   Degraded=True
 *   unapplied  Applied=False
 *   warning    each condition keeps its status; the Degraded condition's message lists the problem
 */
export type ProblemImpactOnConditions = "unready" | "degraded" | "unapplied" | "warning";

export const CONDITION_IMPACT_BY_REASON: Readonly<
  Record<FindingReason, ProblemImpactOnConditions>
> = {
  SchemasDiffer: "unready",
  ErrantTransactions: "unready",
  PagesDamaged: "degraded",
  AccountsDamaged: "unready",
  MetadataDamaged: "unready",
  MetadataVersionDiffers: "warning",
  ActionFailing: "degraded",
  SpecUnreadable: "degraded",
  CheckTimedOut: "degraded",
  DefinersMissing: "degraded",
  SourceDiffers: "warning",
  SourceUnverified: "warning",
  AccountsOrphaned: "warning",
  EventsHeld: "warning",
  EventsInDoubt: "warning",
  PeerNotFollowing: "degraded",
  ConnectionsExhausted: "degraded",
  WritesBlocked: "degraded",
  WritesSlow: "degraded",
  DiskSlow: "warning",
  SettingOverridden: "unapplied",
  RootPasswordDiffers: "unapplied",
  SwitchoverBlocked: "unapplied",
  BinaryLogsPurged: "warning",
  BinaryLogsRetained: "warning",
  VolumeSpaceLow: "warning",
  VolumeAtMaximum: "warning",
  MemoryOvercommitted: "warning",
  SizingPending: "warning",
  SlowLogUnavailable: "unapplied",
  OutOfMemory: "warning",
  ShutdownKilled: "warning",
  GroupRestartNeeded: "unapplied",
  ForeignKeysUnsafe: "warning",
  GeneratedColumnsUnsafe: "warning",
  TlsNotRequired: "warning",
  MixedArchitectures: "warning",
  RootAccountUnusable: "warning",
  MemberLagging: "warning",
  ApplierStopped: "warning",
  WritesLimited: "warning",
  BlockingClientsClosed: "warning",
  DnsUnavailable: "warning",
  DrainRefused: "warning",
};

/**
 * A problem that an agent has detected. The message names the cause and the remedy. It must not
 * contain secrets, SQL text or constantly changing numbers.
 */
export type Finding = {
  readonly reason: FindingReason;
  readonly message: string;
  /** For SchemasDiffer: the Pods that differ from the primary. */
  readonly members?: string[];
};

/**
 * The schema of a problem in an agent's report. It accepts any string as the reason, so that the
 * operator can still parse the report of a newer agent that has new reasons.
 */
export const findingSchema = z.object({
  reason: z.string(),
  message: z.string(),
  members: z.array(z.string()).optional(),
});

export function hasKnownFindingReason(finding: z.infer<typeof findingSchema>): finding is Finding {
  return isFindingReason(finding.reason);
}

export function isFindingReason(reason: string): reason is FindingReason {
  return Object.hasOwn(FINDING_REASONS, reason);
}
