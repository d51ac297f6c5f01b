// Derives `status.recoveryWindow` and the Archiving condition from the report of the primary's
// agent.
//
// The recovery window is the range of times that point-in-time recovery can restore. While no agent
// reports, the last window is kept, because those times stay restorable. The window is dropped when
// the Cluster starts a new transaction history (an "epoch"). The Archiving condition is True only
// if binary logs have been archived up to a recent time.

import type { Cluster } from "../../../api/cluster/cluster.ts";
import { findCondition } from "../../../api/conditions.ts";
import { transactionHistoryId } from "../../../api/backup/log-archive.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { describeDisabledFeature } from "../../../api/disabled-features.ts";
import { parseTime } from "../../../base/clock.ts";
import type { Instance } from "../model/instances.ts";
import type { EffectiveSpec } from "../operations/effective-spec.ts";
import { type ConditionState, no } from "./progress.ts";

export type ArchivingConditionInput = {
  readonly cluster: Cluster;
  /** The ONLINE primaries. A primary in any other state may have an out-of-date report. */
  readonly primaries: readonly Instance[];
  readonly stopping: EffectiveSpec["stopping"];
  /** True while a restart waits for the maintenance window. */
  readonly awaitsWindow?: boolean;
  readonly disabledFeatures?: readonly string[];
  /** Milliseconds since 1970. */
  readonly now: number;
};

/**
 * How far the binary log archive may lag, in addition to `spec.archive.intervalSeconds`, before the
 * operator reports ArchiveLate. The lag is the age of the newest checkpoint, the time up to which
 * the archive is complete. The margin covers clock skew, and agents that report only once a minute.
 */
const MAX_CHECKPOINT_AGE_MS = 300_000;

export function deriveRecoveryWindow(
  cluster: Cluster,
  primaries: readonly Instance[],
): RecoveryWindow | undefined {
  if (cluster.spec?.archive === undefined) return undefined;
  const stored = cluster.status?.recoveryWindow;
  const isCurrent = stored?.epoch === currentEpoch(cluster);
  return reportedWindow(cluster, primaries) ?? (isCurrent ? stored : undefined);
}

export function deriveArchivingCondition(facts: ArchivingConditionInput): ConditionState {
  const { cluster, primaries, stopping, now } = facts;
  const archive = cluster.spec?.archive;
  const disabled = describeDisabledFeature("archive", facts.disabledFeatures);
  if (archive === undefined) {
    const message = "Point-in-time recovery is off: spec.archive is not set";
    return no("NoArchive", disabled ? `${message}. ${disabled}` : message);
  }
  if (stopping !== undefined) {
    return no(stopping.reason, "Nothing is archived while the members are stopped");
  }
  if (currentEpoch(cluster) === undefined) {
    return no("NoGroup", "Archiving starts when the group has been created");
  }
  const failures = primaries.flatMap(({ report }) => report?.archive ?? []);
  if (failures.length > 0) {
    return no("ArchiveLate", `Writes are not archived any more: ${failures.join(". ")}`);
  }
  const reported = reportedWindow(cluster, primaries);
  const maxAgeMs = MAX_CHECKPOINT_AGE_MS + (archive.intervalSeconds ?? 0) * 1000;
  if (reported !== undefined && now - timeOf(reported) > maxAgeMs) {
    return no(
      "ArchiveLate",
      "Binary log archiving is behind. The archive's newest checkpoint is from " +
        `${reported.latest}. See the log of the primary's agent`,
    );
  }
  if (primaries.some(({ report }) => report?.lacksBackup)) {
    const gap = reported?.gap === undefined
      ? ""
      : ". An earlier backup may still be restored to a time before the gap. " +
        `The newest gap: ${reported.gap.cause}`;
    const create = disabled ? `${disabled}. Then create` : "Create";
    return no(
      "NoBackup",
      "The latest writes cannot be restored: the archive's storage has no backup from which " +
        `the archived binary logs continue without a gap. ${create} an uploaded physical Backup with the ` +
        "storageProvider of spec.archive; " +
        `a BackupSchedule with that storage creates one automatically${gap}`,
    );
  }
  if (reported?.earliest !== undefined) {
    const state = disabled
      ? `Binary logs are archived, but cannot be restored at present. ${disabled}`
      : "Binary logs are archived; status.recoveryWindow has the restorable times";
    const message = state +
      (reported.gap ? `. Not every backup is usable: ${reported.gap.cause}` : "");
    return { status: "True", reason: "Archived", message };
  }
  if (reported !== undefined) {
    const message = "The backup is newer than the archive's last reported checkpoint. " +
      "Point-in-time recovery becomes possible with the next checkpoint";
    return { status: "Unknown", reason: "ArchiveUnconfirmed", message };
  }
  return unresolvedFailure(facts) ?? unconfirmedCondition(facts);
}

/**
 * Keeps a stored ArchiveLate condition until an agent reports a new recovery window. An archiving
 * failure thus stays visible across restarts and failovers.
 */
function unresolvedFailure({ cluster }: ArchivingConditionInput): ConditionState | undefined {
  const before = findCondition(cluster.status?.conditions, "Archiving");
  return before?.reason === "ArchiveLate" ? no("ArchiveLate", before.message) : undefined;
}

function unconfirmedCondition(
  { awaitsWindow, cluster, primaries: [primary] }: ArchivingConditionInput,
): ConditionState {
  if (primary === undefined) {
    const message =
      "The archive's state is unknown without an ONLINE primary; see the condition Available";
    return { status: "Unknown", reason: "NoPrimary", message };
  }
  if (awaitsWindow && cluster.status?.recoveryWindow === undefined) {
    const message = "Nothing is archived yet. A new spec.archive needs a restart, and restarts " +
      "wait for the maintenance window; see the condition Applied";
    return { status: "Unknown", reason: "ArchiveUnconfirmed", message };
  }
  const message = `The agent of ${primary.name} has not reported a recovery window yet. ` +
    "It does so after its first checkpoint, which follows a start, a Restore or a change of the " +
    "primary. If this persists, see the condition Applied: the Pod may have been created before " +
    "spec.archive was set";
  return { status: "Unknown", reason: "ArchiveUnconfirmed", message };
}

/**
 * Returns the recovery window from the primary's report. A window from an earlier transaction
 * history ("epoch") is ignored. With several primaries, returns the window that ends latest.
 */
function reportedWindow(
  cluster: Cluster,
  primaries: readonly Instance[],
): RecoveryWindow | undefined {
  return primaries.flatMap(({ report }) => report?.archived ?? [])
    .filter(({ epoch }) => epoch === currentEpoch(cluster))
    .toSorted((a, b) => timeOf(a) - timeOf(b)).at(-1);
}

function currentEpoch({ status }: Cluster): string | undefined {
  return transactionHistoryId({
    bootstrap: status?.bootstrap,
    restarts: status?.recovery?.restarts,
  });
}

function timeOf({ latest }: RecoveryWindow): number {
  return parseTime(latest) ?? 0;
}
