// The instance report, through which an agent publishes its instance's state to the operator.
//
// The agent writes the report as JSON to AGENT_REPORT_ANNOTATION on its Pod, with a merge patch,
// and only when the content changes. The agent never reads the report back. It writes the Pod's
// role label in the same way. Nothing else writes the annotation or the label.
//
// The operator reads the annotation through its Pod watch and derives the Cluster's status from it.
// The operator never contacts an agent or mysqld. A report that does not parse is treated as
// absent.
//
// Other agents may read the report to learn whether this instance has ever held data (`hasData`).
// For decisions about the group, they query its server over SQL, because a report may be outdated.
//
// `observedAt` is the time of the last change, not of the last poll. The Pod's readiness shows
// whether a report is current (report-age.ts).
//
// New fields must be optional, and readers ignore unknown fields, so that operators and agents of
// adjacent versions interoperate. A report never contains secrets or SQL text.

import { z } from "zod";
import { shortHash } from "../../base/hash.ts";
import { parseJson, sameJson } from "../../base/json.ts";
import { WAIT_REASONS, type WaitReason } from "../conditions.ts";
import type { Pod } from "../kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../labels.ts";
import { applicationsReportSchema } from "./applications.ts";
import { findingSchema } from "./findings.ts";
import { recoveryPlanSchema } from "./recovery-plan.ts";
import { replicaReportSchema } from "./replica.ts";
import { sizingReportSchema } from "./sizing.ts";
import { peerFaultSchema } from "./unreachable.ts";
import { recoveryWindowSchema } from "../backup/recovery-point.ts";

export type { WaitReason } from "../conditions.ts";

export const INSTANCE_STATES = [
  "Starting", // mysqld is starting
  "Down", // mysqld does not answer
  "Offline", // mysqld answers but is not in a group
  "Recovering", // in the group, catching up
  "Online", // an ONLINE member of the group
  "Error", // Group Replication stopped with an error
  "Unreachable", // in the group, but this member sees no majority
  "Unknown", // the agent could not read the server's state
] as const;

export const waitReasonNames = Object.keys(WAIT_REASONS) as [WaitReason, ...WaitReason[]];

/**
 * The entry that stands for root's password in the report's `pending` list, which names the
 * settings that are not in effect yet. The entry is present while root's password in MySQL differs
 * from the password in the Secret.
 */
export const ROOT_PASSWORD_SETTING_NAME = "the password of root";

/** How often an agent renews its report's `writeLimit`. */
export const WRITE_LIMIT_RENEWAL_MS = 15_000;

const memberSchema = z.object({
  host: z.string(),
  serverUuid: z.string(),
  state: z.string(), // MEMBER_STATE in performance_schema.replication_group_members
  role: z.string(), // MEMBER_ROLE in performance_schema.replication_group_members
});

const instanceReportSchema = z.object({
  observedAt: z.string(), // when the report last changed, in RFC 3339 format
  podUid: z.string().optional(),
  agentVersion: z.string().optional(),
  serverUuid: z.string().optional(),
  serverVersion: z.string().optional(), // @@version, which has no update number
  serverUpdate: z.number().optional(), // the fourth number of @@version_with_update
  state: z.enum(INSTANCE_STATES),
  role: z.enum(["primary", "secondary"]).optional(),
  readOnly: z.boolean().optional(), // true if this ONLINE primary has super_read_only ON
  quorum: z.boolean(),
  viewId: z.string().optional(),
  groupName: z.string().optional(),
  clusterName: z.string().optional(), // the InnoDB Cluster's name in the AdminAPI metadata
  members: z.array(memberSchema), // this instance's view of the group, sorted by host
  // The Pods that are registered in the AdminAPI metadata. Only the primary reports this list (in
  // multi-primary mode, only one of the primaries).
  registered: z.array(z.string()).optional(),
  hasData: z.boolean(), // true if this server has ever stored a replication group's transaction
  // Restarts of mysqld inside its container since the Pod started.
  mysqldRestarts: z.number().int().min(0),
  action: z.object({ type: z.string(), since: z.string(), attempt: z.number().int() }).optional(),
  // The recovery plan that needs approval before this instance can continue.
  plan: recoveryPlanSchema.optional(),
  // Settings that are not in effect yet, because they changed after mysqld's configuration files
  // were written.
  pending: z.array(z.string()).optional(),
  // Hash of the configuration from which the agent computed `pending`. The operator uses the hash
  // to detect that `pending` is out of date; see hashConfigTexts().
  pendingBy: z.string().optional(),
  // Whether the agent can apply all `pending` settings without a restart.
  liveSettings: z.enum(["unchecked", "possible", "impossible"]).optional(),
  needRestart: z.array(z.string()).optional(), // the `pending` settings that make it "impossible"
  groupSettingsBy: z.string().optional(), // hashLiveGroupSettings() of the values that mysqld has
  caHash: z.string().optional(), // shortHash() of the ca.crt that mysqld has loaded
  sizing: sizingReportSchema.optional(),
  warmingUp: z.boolean().optional(), // true while mysqld reloads its buffer pool after a restart
  neededVolumeBytes: z.number().optional(), // set when spec.volumeAutoExpansion should expand
  // Problems that would make dba.rebootClusterFromCompleteOutage() fail after a future outage. Each
  // entry includes the remedy.
  obstacles: z.array(z.string()).optional(),
  // Features that this server uses and the next MySQL release series no longer supports. Each entry
  // includes the remedy.
  upgradeObstacles: z.array(z.string()).optional(),
  // True if the primary compared all members' schemas and found them equal. The operator then
  // removes the warning SchemasDiffer from the Cluster's status.
  schemasEqual: z.boolean().optional(),
  // True if the primary found no unsafe generated column, which ends GeneratedColumnsUnsafe.
  generatedColumnsSafe: z.boolean().optional(),
  // True if innodb_native_foreign_keys is OFF here, and no application account may read the log.
  mayUseNativeKeys: z.boolean().optional(),
  // "parallel" without a cascading foreign key. With one, the applier has a "single" worker, is
  // "outdated" until the member rejoins, or has the workers that the "user" has set.
  applier: z.enum(["parallel", "outdated", "single", "user"]).optional(),
  busyWith: z.enum(["dump", "ddl"]).optional(), // what a rejoin would interrupt
  // "clear" means that nothing blocks a switchover away from this primary. The agent checks this
  // only when a rolling restart is about to restart its Pod. In all other cases the value is
  // "unchecked".
  switchover: z.enum(["unchecked", "clear"]).optional(),
  // Whether this member gives each transaction the same GTID as its peers. "unchecked" lasts from a
  // join or an agent's start until the first conclusive check, and "failed" until a clone.
  gtidNumbering: z.enum(["unchecked", "passed", "failed"]).optional(),
  unreachable: z.array(peerFaultSchema).optional(), // running peers that the agent cannot connect to
  isUnrouted: z.boolean().optional(), // true if this primary cannot point its Service to itself
  // Set only in the Cluster's status.refusedReports: why this Pod could not be updated.
  refusal: z.object({ podUid: z.string(), error: z.string() }).optional(),
  applications: applicationsReportSchema.optional(), // Databases and Users (primary only)
  replica: replicaReportSchema.optional(), // replication from spec.replica.source (primary only)
  replicaBy: z.string().optional(), // hashReplicaOptions() of the spec that `replica` describes
  findings: z.array(findingSchema).optional(), // problems of a running server, each with its remedy
  archive: z.string().optional(), // why the binary logs are not archived
  lacksBackup: z.boolean().optional(), // true if point-in-time recovery has no backup to start from
  archived: recoveryWindowSchema.optional(), // the restorable time range (primary only)
  progress: z.string().optional(), // approximate progress of the clone or incremental recovery
  // The transactions a second to which the primaries should limit writes, for this member to catch up.
  writeLimit: z.object({ quota: z.int().min(1), renewedAt: z.string() }).optional(),
  waiting: z.object({ reason: z.enum(waitReasonNames), message: z.string(), since: z.string() })
    .optional(),
});

/**
 * Hashes the operator's settings and the user's my.cnf. A ConfigMap change takes up to two minutes
 * to reach a Pod. The operator compares its own hash with the hash in an agent's report to see
 * whether the change has arrived.
 */
export function hashConfigTexts(settings: string, userText: string): string {
  return shortHash(JSON.stringify([settings, userText]));
}

export type InstanceReport = z.infer<typeof instanceReportSchema>;
export type InstanceState = InstanceReport["state"];
export type ReportedGroupMember = InstanceReport["members"][number];

/**
 * Parses an agent's report from its Pod annotation. Returns undefined if it is absent or invalid.
 */
export function parseInstanceReport(text: string | undefined): InstanceReport | undefined {
  if (text === undefined) return undefined;
  const result = instanceReportSchema.safeParse(parseJson(text));
  return result.success ? result.data : undefined;
}

/** The report of the Pod's own agent. A backup tool copies an earlier Pod's report to a new Pod. */
export function readInstanceReport(pod: Pod | undefined): InstanceReport | undefined {
  const report = parseInstanceReport(pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
  const isCopied = report?.podUid !== undefined && report.podUid !== pod?.metadata.uid;
  return isCopied ? undefined : report;
}

/**
 * Serialises a report for the Pod annotation. Members are sorted by host, and keys are in the order
 * of the schema.
 */
export function renderInstanceReport(report: InstanceReport): string {
  return JSON.stringify(instanceReportSchema.parse({ ...report, members: byHost(report) }));
}

/** True if two reports are equal apart from `observedAt` and the order of members. */
export function isSameInstanceReport(
  a: InstanceReport | undefined,
  b: InstanceReport | undefined,
): boolean {
  if (a === undefined || b === undefined) return a === b;
  return sameJson(withoutMembers(a), withoutMembers(b)) &&
    (sameJson(a.members, b.members) || sameJson(byHost(a), byHost(b)));
}

function withoutMembers(report: InstanceReport): InstanceReport {
  return { ...report, observedAt: "", members: [] };
}

function byHost({ members }: InstanceReport): ReportedGroupMember[] {
  return members.toSorted((a, b) => a.host < b.host ? -1 : a.host > b.host ? 1 : 0);
}
