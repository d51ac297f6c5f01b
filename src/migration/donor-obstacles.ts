// Pure: the obstacles in a replica that is copied instead of the source (see obstacles.ts). Its
// GTID set alone proves nothing, because it also has the GTIDs of what it filters out or skips.

import { SYSTEM_SCHEMAS } from "../api/cluster/source-scope.ts";
import { describeGtidSet, GtidSet } from "../mysql/replication/gtid.ts";
import { formatTruncatedNameList } from "../mysql/shell/reboot-check.ts";
import type { ReplicationFilter, ServerFacts, SourceFacts } from "./facts.ts";
import { type MessagesByKind, when } from "./messages.ts";

const REPLICA = "The replica in spec.initFrom.source";
/** Changing the replica would not bring back what it has already missed. */
const REMEDY = "Name another replica, or remove initFrom.source.host and port to copy the source.";
/** Standbys and the replicas of managed services ignore tables in these schemas. */
const INTERNAL_SCHEMA = new RegExp(
  `^(${SYSTEM_SCHEMAS.join("|")}|innodb_memcache|mysql_innodb_cluster_metadata%?)(\\.|$)`,
);

export function classifyDonor({ donor, source }: SourceFacts): MessagesByKind {
  if (donor === source) return [];
  const executed = new GtidSet(donor.executed);
  const extra = String(executed.minus(new GtidSet(source.executed)));
  const omissions = [...donor.filters.flatMap(describeFilter), ...describeSkippedErrors(donor)];
  return [
    when(donor.variables.gtid_mode !== "ON", `${REPLICA} has no GTIDs. ${REMEDY}`),
    when(
      extra !== "",
      `${REPLICA} has transactions that the source lacks: ${describeGtidSet(extra)}. ${REMEDY}`,
    ),
    when(
      !executed.contains(new GtidSet(source.purged)),
      `${REPLICA} lacks transactions that the source has purged. ${REMEDY}`,
    ),
    when(
      omissions.length > 0,
      `${REPLICA} may lack changes, because it has ${
        [...new Set(omissions)].join(", ")
      }. ${REMEDY}`,
    ),
    ...classifyTableLists(donor, source),
  ];
}

function describeFilter({ name, rule }: ReplicationFilter): string[] {
  const isHarmless = /ignore_(db|table)$/.test(name) &&
    rule.split(",").every((entry) => INTERNAL_SCHEMA.test(entry.replaceAll("\\", "")));
  return when(!isHarmless, `${name}=${rule}`);
}

function describeSkippedErrors({ variables }: ServerFacts): string[] {
  const errors = variables.replica_skip_errors ?? variables.slave_skip_errors ?? "OFF";
  const mode = variables.replica_exec_mode ?? variables.slave_exec_mode;
  return [
    ...when(errors !== "OFF" && errors !== "", `replica_skip_errors=${errors}`),
    ...when(mode === "IDEMPOTENT", "replica_exec_mode=IDEMPOTENT"),
  ];
}

/** Finds the effects of a filter that has since been removed, and of changes that were not logged. */
function classifyTableLists(donor: ServerFacts, source: ServerFacts): MessagesByKind {
  const lags = !new GtidSet(donor.executed).contains(new GtidSet(source.executed));
  const onlyAt = (server: ServerFacts, other: ServerFacts): ServerFacts["tables"] => {
    const names = new Set(other.tables.map(({ name }) => name));
    return server.tables.filter(({ name }) => !names.has(name));
  };
  // A replica that lags may still receive the statements that created or dropped a table.
  const missing = onlyAt(source, donor).filter(({ isRecent }) => !(lags && isRecent));
  const surplus = lags ? [] : onlyAt(donor, source);
  const remedy = lags ? `Let it catch up. If that does not help: ${REMEDY}` : REMEDY;
  const describe = (problem: string, tables: ServerFacts["tables"]): string[] =>
    when(
      tables.length > 0,
      `${REPLICA} ${problem}: ${
        formatTruncatedNameList(tables.map(({ name }) => name))
      }. ${remedy}`,
    );
  return [
    describe("lacks tables of the source", missing),
    describe("has tables that the source lacks", surplus),
  ];
}
