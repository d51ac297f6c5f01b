// The fields of Cluster.spec that configure Group Replication and the recovery from failures.

import { z } from "zod";
import { withValidationRules } from "../rule.ts";

export const recoveryPolicySchema = z.object({
  completeOutage: z.enum(["Automatic", "Manual"]).describe(
    '"Automatic" reboots the group once all members are up, and needs an approved plan ' +
      'only if a transaction could be lost. "Manual" always needs one. Default: Automatic.',
  ).default("Automatic"),
  diverged: z.enum(["Report", "Reclone"]).describe(
    'How to handle a member with errant transactions. "Report" fences the member until an ' +
      'administrator decides. "Reclone" saves those transactions on the member\'s volume, ' +
      "then clones the member from the group. Default: Report.",
  ).default("Report"),
  applierError: z.enum(["Report", "Reclone"]).describe(
    'How to handle a member that cannot apply a transaction. "Report" offers a plan. "Reclone" ' +
      "saves its logs and clones it, one member at a time, although its rows may be the right " +
      "ones. Default: Report.",
  ).optional(),
}).describe("How to handle failures that may lose data.").prefault({});

export const replicationLagSchema = z.object({
  maxSeconds: z.int().min(5).max(86_400).describe(
    "A member that is further behind its group leaves the read Services and disconnects " +
      "applications. NAME-readable falls back to the primary. Default: 60.",
  ).optional(),
  closeBlockingClientsAfterSeconds: z.int().min(0).max(86_400).describe(
    "Closes client connections whose locks have kept a member from applying transactions for " +
      "this long. The operator's own dumps and clones may finish. Default: just under maxSeconds.",
  ).optional(),
}).describe("How to handle a member that lags behind its group. Needs no restart.");

export const groupReplicationSchema = z.object({
  expelTimeoutSeconds: z.int().min(0).max(3600).describe(
    "Seconds before an unreachable member is expelled. Writes are blocked until then. Any " +
      "value above 0 makes failover take 20 s or more, because MySQL checks suspected " +
      "members only every 15 s. Raise it only if networks or disks often stall; expelled " +
      "members rejoin automatically. Default: 0.",
  ).default(0),
  unreachableMajorityTimeoutSeconds: z.int().min(1).max(3600).describe(
    "Seconds after which a member cut off from the majority fails its pending writes and " +
      "becomes read-only. Higher values tolerate longer partitions, but clients hang " +
      "meanwhile. Default: 10.",
  ).default(10),
  consistency: z.enum([
    "EVENTUAL",
    "BEFORE_ON_PRIMARY_FAILOVER",
    "BEFORE",
    "AFTER",
    "BEFORE_AND_AFTER",
  ]).describe(
    "Sets group_replication_consistency. With AFTER or BEFORE_AND_AFTER, every write waits " +
      "for all members, so an unreachable member blocks writes until it is expelled. Default: " +
      "BEFORE_ON_PRIMARY_FAILOVER (a new primary first applies its backlog).",
  ).default("BEFORE_ON_PRIMARY_FAILOVER"),
  autoRejoinTries: z.int().min(0).max(2016).describe(
    "Number of MySQL's own auto-rejoin attempts, five minutes apart. With 0, the agent " +
      "rejoins an expelled member immediately. With a higher value, each of MySQL's attempts " +
      "can delay the agent's rejoin by a minute. Default: 0.",
  ).default(0),
  transactionSizeLimit: withValidationRules(z.int().min(0).max(2_147_483_647), [{
    cel: "self == 0 || self >= 1000000",
    check: (bytes) => bytes === 0 || bytes >= 1_000_000,
    message: "the limit is in bytes, and a limit below 1000000 would make ordinary writes fail",
    remedy: "write 150000000 for 150 MB, or 0 for no limit",
  }]).describe(
    "Largest transaction in bytes (group_replication_transaction_size_limit); larger ones " +
      "fail with error 3100. At least 1000000, or 0 for no limit. Needs no restart. Members " +
      "hold several copies of a transaction in memory, so raise the memory limit too. A " +
      "limit below the default can enlarge the automatic buffer pool. Default: " +
      "MySQL's 150000000, or less for a small server with preemptiveGarbageCollection.",
  ).optional(),
  messageCacheSize: z.int().min(134_217_728).describe(
    "Size in bytes of the message cache from which a briefly unreachable member catches up " +
      "(group_replication_message_cache_size). Needs no restart. Default: 128 MiB to 1 GiB, " +
      "depending on the server container's memory.",
  ).optional(),
  flowControl: z.object({
    maxQuota: z.int().min(0).max(2_147_483_647).describe(
      "Write transactions a second that a primary commits at most " +
        "(group_replication_flow_control_max_quota); further commits wait. Needs no restart. " +
        "Default: 0, no limit.",
    ).optional(),
    limitForCatchUp: z.boolean().describe(
      "Lowers the write rate step by step, at most to a tenth, while a member cannot catch up to " +
        "join or to take over in a rolling restart. With false, that may wait for as long as the " +
        "load lasts. Default: true.",
    ).optional(),
  }).describe("Throttling of writes. Default: only while a member is behind.").optional(),
  preemptiveGarbageCollection: z.boolean().describe(
    "Bounds the memory that certification data takes in a bulk load. A change takes effect " +
      "when all members are stopped and started. Default: true for a new single-primary group " +
      "from MySQL 8.4, unless consistency is EVENTUAL; otherwise no change.",
  ).optional(),
}).describe("Settings of Group Replication.").prefault({});
