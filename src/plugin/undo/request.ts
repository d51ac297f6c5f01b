// Pure: the arguments of `kubectl mysql undo`, and the refusals that the Cluster object justifies.

import { listDistrust, trustEvidenceOf } from "../../api/agent/fitness.ts";
import { describeStandbyRefusal } from "../../api/backup/standby.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../api/disabled-features.ts";
import { RESTORE_ANNOTATION } from "../../api/labels.ts";
import { formatExactTime, parseTime } from "../../base/clock.ts";
import { parseTypedTime } from "../../base/typed-time.ts";
import { recoveryTargetSchema } from "../../api/backup/recovery-target.ts";
import { GtidSet, parseGtidSet } from "../../mysql/replication/gtid.ts";
import { KubectlError } from "../kubectl.ts";

export type UndoFlags = {
  readonly apply?: boolean | undefined;
  readonly "skip-conflicts"?: boolean | undefined;
  readonly "save-skipped"?: string | undefined;
  readonly "accept-repaired"?: boolean | undefined;
  readonly into?: string | undefined;
  readonly "in-place"?: boolean | undefined;
  readonly "dry-run"?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly follow?: boolean | undefined;
};

/** `until.gtid` is the lowest GTID of the source that the user wrote first. */
export type GtidTarget = {
  readonly until: { readonly gtid: string; readonly time?: undefined };
  readonly gtids: GtidSet;
};
export type UndoTarget = GtidTarget | {
  readonly until: { readonly time: string; readonly gtid?: undefined };
  readonly gtids?: undefined;
};

/** The user's clock may lag behind the servers'. */
const CLOCK_SKEW_MS = 60_000;

/** @throws KubectlError */
export function parseUndoTarget(given: string, now: number): UndoTarget {
  if (given.includes("\0")) throw new KubectlError("the input is not UTF-8: save it as UTF-8");
  const text = given.trim();
  if (/^\s*$|[\da-f]{4}-[\da-f]{4}-/i.test(text)) return parseGtids(text);
  const parsed = parseTypedTime(text, now);
  if ("problem" in parsed) {
    throw new KubectlError(`${parsed.problem}\nOr give GTIDs from kubectl mysql changes`);
  }
  // Reformatting would drop the microseconds.
  const isExact = /\.\d{4}/.test(text) && recoveryTargetSchema.safeParse({ time: text }).success;
  return { until: { time: isExact ? text : formatExactTime(parsed.at) } };
}

function parseGtids(text: string): GtidTarget {
  const parts = text.trim().split(/[\s,]+/).map((part) =>
    /:[\d-]+$/.test(part) ? parseGtidSet(part) : undefined
  );
  const intervals = parts.flatMap((part) => part ?? []);
  const [written] = intervals;
  const isValid = !parts.includes(undefined) &&
    intervals.every(({ first, last }) => 0n < first && first <= last);
  if (written === undefined || !isValid) {
    throw new KubectlError(
      `"${
        text.slice(0, 100)
      }" is not a GTID set such as UUID:5 or UUID:5-9:12; copy it from kubectl mysql changes`,
    );
  }
  const { first, source, tag } = intervals.reduce((lowest, one) =>
    one.source === lowest.source && one.tag === lowest.tag && one.first < lowest.first
      ? one
      : lowest
  );
  return {
    until: { gtid: [source, tag, first].filter(Boolean).join(":") },
    gtids: new GtidSet(intervals),
  };
}

/**
 * Why no kind of undo can reach the target. A time before the recovery window is not refused here,
 * because it may belong to an earlier history, or lie before a gap.
 */
export function describeImpossibleTarget(
  { metadata: { creationTimestamp, name }, spec, status }: Cluster,
  { until }: UndoTarget,
  now: number,
): string | undefined {
  if (spec?.archive === undefined) {
    return `Cluster ${name} has no spec.archive; restore a Backup instead`;
  }
  const disabled = describeDisabledFeature("archive", status?.disabledFeatures);
  const at = parseTime(until.time);
  if (disabled !== undefined || at === undefined) return disabled;
  const { earliest, latest } = status?.recoveryWindow ?? {};
  const window = earliest ? `\nThe recovery window is from ${earliest} to ${latest}` : "";
  if (at > now + CLOCK_SKEW_MS) {
    return `${formatExactTime(at)} is in the future; check the time zone (Z means UTC)${window}`;
  }
  return at < (parseTime(creationTimestamp) ?? -Infinity)
    ? `${formatExactTime(at)} is before the creation of Cluster ${name}${window}`
    : undefined;
}

/**
 * A restore stops before the lowest GTID, which must therefore be the earliest. Each primary takes
 * its numbers from its own block of a million, so distant ranges say nothing about their order.
 */
export function hasKnownStart({ spec }: Cluster, { gtids }: UndoTarget): boolean {
  const [head, ...rest] = parseGtidSet(String(gtids ?? "")) ?? [];
  return head === undefined ||
    rest.every(({ first, source, tag }) =>
      !spec?.multiPrimary && source === head.source && tag === head.tag &&
      first - head.last < 100_000n
    );
}

export function isInRecoveryWindow({ status }: Cluster, { until }: UndoTarget): boolean {
  const { earliest = "", latest = "" } = status?.recoveryWindow ?? {};
  const at = Date.parse(until.time ?? "");
  return Date.parse(earliest) <= at && at <= Date.parse(latest);
}

/** Why --apply must not write to the Cluster now. */
export function describeApplyRefusal(cluster: Cluster): string | undefined {
  const { metadata: { annotations, name }, spec, status } = cluster;
  if (describeStandbyRefusal(cluster) !== undefined) {
    return `Cluster ${name} is a standby, and would diverge from its source: undo the mistake there`;
  }
  if (spec?.multiPrimary || status?.primary?.includes(",")) {
    return `Cluster ${name} is multi-primary, so a write on another primary could be overwritten`;
  }
  if (spec?.paused) return `Cluster ${name} is paused: remove spec.paused`;
  if (spec?.stopped) return `Cluster ${name} is stopped: remove spec.stopped`;
  if (annotations?.[RESTORE_ANNOTATION]) {
    return `A Restore is replacing the data of Cluster ${name}`;
  }
  if (!status?.primary) return `Cluster ${name} has no primary: run kubectl mysql status ${name}`;
  const [distrust] = listDistrust(status.primary, trustEvidenceOf(status));
  return distrust && `The primary's data is in doubt: ${distrust.message}`;
}
