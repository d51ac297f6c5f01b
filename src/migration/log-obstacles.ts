// Pure: the obstacles in a source's binary log and GTIDs (see obstacles.ts). These settings also
// affect the source's own replicas, so each remedy says what those need first.

import type { ServerFacts, SourceFacts } from "./facts.ts";
import { type MessagesByKind, when } from "./messages.ts";
import { describeSettingChange, describeSettingsPlace, providerOf } from "./providers.ts";

const MIN_RETENTION_HOURS = 24;
const GTID_MODES = ["OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"];
const LOG_REMEDIES = {
  Aurora: "Set binlog_format to ROW in its DB cluster parameter group, and reboot its writer.",
  RDS: "Turn on its automated backups.",
  "Cloud SQL": "Turn on its point-in-time recovery.",
  Azure: "Set log_bin to ON in its server parameters.",
};

export function classifyBinaryLog(facts: SourceFacts): MessagesByKind {
  const { source } = facts;
  const { binlog_format: format = "ROW", log_bin } = source.variables;
  const { log_replica_updates, log_slave_updates } = source.variables;
  const provider = providerOf(source);
  const logRemedy = provider ? LOG_REMEDIES[provider] : "Restart it with the option log_bin.";
  return [
    when(log_bin !== "ON", `The source writes no binary log. ${logRemedy}`),
    classifyGtids(facts),
    when(
      format !== "ROW",
      `The source has binlog_format=${format}. Change its replicas first, or they may stop, and ` +
        `reconnect its clients afterwards. ${
          describeSettingChange(source, "binlog_format", "ROW")
        }`,
    ),
    when(
      source.hasLogFilter,
      "The source filters its binary log. First give its replicas the same filters as " +
        "replicate_do_db and replicate_ignore_db, or they will stop at tables that they lack. " +
        "Then restart it without binlog_do_db and binlog_ignore_db.",
    ),
    when(
      source.hasChannel && (log_replica_updates ?? log_slave_updates) !== "ON",
      "The source does not log what it replicates. Follow the server that it replicates from " +
        "or, if it has no replicas of its own, restart it with log_replica_updates=ON.",
    ),
    classifyRetention(facts),
  ];
}

function classifyGtids({ donor, source }: SourceFacts): string[] {
  const { gtid_mode: mode = "ON" } = source.variables;
  if (mode === "ON") {
    // The other members would see nothing to recover, and would join without the data.
    const copied = donor === source ? "The source" : "The replica in spec.initFrom.source";
    return when(
      donor.executed === "" && donor.variables.gtid_mode === "ON",
      `${copied} has no transaction with a GTID yet, so its copy would look empty to the other ` +
        "members. Commit one at the source; this one changes nothing. Run: FLUSH ENGINE LOGS;",
    );
  }
  const steps = GTID_MODES.slice(GTID_MODES.indexOf(mode) + 1).join(", then ");
  return [
    `The source has gtid_mode=${mode}. Turn GTIDs on ${describeSettingsPlace(source)}, and ` +
    "finish each step on the source and all its replicas before the next, or they will stop. " +
    "Set enforce_gtid_consistency to WARN, and to ON once the applications cause no warnings. " +
    `Set gtid_mode to ${steps}. Before ON, wait until Ongoing_anonymous_transaction_count is 0 ` +
    'and the replicas have caught up. See "Enabling GTID Transactions Online" in the MySQL manual.',
  ];
}

function classifyRetention({ replica, source }: SourceFacts): string[] {
  const needed = MIN_RETENTION_HOURS + Math.ceil(replica.delaySeconds / 3600);
  return when(
    retentionHoursOf(source) < needed,
    `The source keeps its binary logs for less than ${needed} hours. Check that its disk has ` +
      `space for them. ${describeRetentionChange(source, needed)}`,
  );
}

function retentionHoursOf(source: ServerFacts): number {
  const { rdsRetentionHours, variables } = source;
  if (rdsRetentionHours !== undefined) return rdsRetentionHours;
  const seconds = Number(variables.binlog_expire_logs_seconds);
  // At Azure, 0 is the default. It removes a log as soon as the service no longer needs it.
  if (providerOf(source) === "Azure") return seconds / 3600;
  if (variables.binlog_expire_logs_auto_purge === "OFF") return Infinity;
  return seconds / 3600 || Number(variables.expire_logs_days) * 24 || Infinity;
}

function describeRetentionChange(source: ServerFacts, hours: number): string {
  const provider = providerOf(source);
  if (provider === "RDS" || provider === "Aurora") {
    return `Run: CALL mysql.rds_set_configuration('binlog retention hours', ${hours});`;
  }
  // MySQL 8.0 refuses the newer variable while the older one is set.
  return Number(source.variables.expire_logs_days) > 0
    ? describeSettingChange(source, "expire_logs_days", Math.ceil(hours / 24))
    : describeSettingChange(source, "binlog_expire_logs_seconds", hours * 3600);
}
