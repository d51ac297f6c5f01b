// Pure: what `kubectl mysql changes` adds to its Job's list, from what it knows about the Cluster.

import type { SearchSummary } from "../../api/backup/search-summary.ts";
import { describeStandbyRefusal } from "../../api/backup/standby.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../api/disabled-features.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";

type Search = {
  /** Undefined if the Job's termination message cannot be read. */
  readonly summary: SearchSummary | undefined;
  readonly from: number;
  /** The primary's transactions when the search began, if they could be read. */
  readonly executed: GtidSet | undefined;
};

/** Says which parts of the period the archive lacks. */
export function listArchiveWarnings(
  { metadata: { creationTimestamp = "", name }, spec }: Cluster,
  { executed, from, summary }: Search,
): string[] {
  const warnings = [];
  if (summary?.beginsLater && Date.parse(creationTimestamp) < from) {
    warnings.push(
      `The archive begins after --since. kubectl mysql backup list ${name} shows the recovery window.`,
    );
  }
  const { gtids, until } = summary?.archiveEnd ?? {};
  const missing = gtids === undefined ? undefined : executed?.minus(new GtidSet(gtids)).size;
  if (until === undefined || missing === 0) return warnings;
  const absent = missing === undefined
    ? `Changes after ${until} are not archived yet, and not listed.`
    : `Warning: the archive ends at ${until}, and lacks ${missing} of the primary's transactions.`;
  const seconds = spec?.archive?.intervalSeconds ?? 10;
  const remedy =
    `Search again in ${seconds} s. If that time stays, run kubectl mysql status ${name}`;
  return [...warnings, absent, remedy];
}

export function listUndoAdvice(cluster: Cluster, summary: SearchSummary | undefined): string[] {
  const { metadata: { name }, spec, status } = cluster;
  const obstacle = describeDisabledFeature("archive", status?.disabledFeatures);
  if (obstacle !== undefined) return [`undo is not available. ${obstacle}`];
  const { canApply = true, needsCopy = true } = summary ?? {};
  if (!canApply && !needsCopy) return [];
  const undo = `kubectl mysql undo ${name} GTIDS`;
  const copy = `For a copy of the data from just before a line: ${undo} --follow`;
  if (describeStandbyRefusal(cluster) !== undefined) {
    return [`${name} is a standby, so revert a mistake at its source.`, copy];
  }
  if (spec?.multiPrimary) return ["undo --apply does not work on a multi-primary Cluster.", copy];
  if (!canApply) return [copy];
  const apply = `To revert changed rows, TRUNCATE, DROP TABLE or DROP DATABASE: ${undo} --apply`;
  return needsCopy ? [apply, copy] : [apply];
}
