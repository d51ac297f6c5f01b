// The recovery window of a Cluster and its condition Archiving, from the primary's report. Pure.
//
// The window is the last one reported for the current epoch: it stays restorable while no agent
// reports. The condition describes the present, and is True only on a recent checkpoint.

import type { Cluster } from "../../../api/cluster/cluster.ts";
import { findCondition, type NewCondition } from "../../../api/conditions.ts";
import { epochOf } from "../../../api/backup/log-archive.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { parseTime } from "../../../base/clock.ts";
import type { Instance } from "../model/instances.ts";
import type { Settled } from "../operations/effective-spec.ts";

export type ArchiveFacts = {
  readonly cluster: Cluster;
  /** ONLINE ones only: a former primary's last report is out of date. */
  readonly primaries: readonly Instance[];
  readonly stopping: Settled["stopping"];
  /** Milliseconds since 1970. */
  readonly now: number;
};

type Verdict = Pick<NewCondition, "status" | "reason" | "message">;

/** Beyond spec.archive.intervalSeconds. Agents report once a minute, and clocks differ. */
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

export function judgeArchiving(facts: ArchiveFacts): Verdict {
  const { cluster, primaries, stopping, now } = facts;
  const archive = cluster.spec?.archive;
  if (archive === undefined) {
    return no("NoArchive", "Point-in-time recovery is off: spec.archive is not set");
  }
  if (stopping !== undefined) return no(stopping.reason, "Nothing is archived while members stop");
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
      `The archive's newest checkpoint is of ${reported.latest}. See the log of the primary's agent`,
    );
  }
  if (primaries.some(({ report }) => report?.lacksBackup)) {
    return no(
      "NoBackup",
      "Point-in-time recovery is not possible: the archive's storage has no backup from which the archive is unbroken. " +
        "Create a physical Backup with the storageProvider of spec.archive; a BackupSchedule with that storage does so by itself",
    );
  }
  if (reported?.earliest !== undefined) {
    const message = "Binary logs are archived; status.recoveryWindow has the restorable times";
    return { status: "True", reason: "Archived", message };
  }
  return reported === undefined && unresolvedFailure(facts) || unconfirmed(primaries);
}

/**
 * A restart or a failover does not end a reported failure. Only a checkpoint does, or a primary
 * without a failure if no agent has ever reported a window, as older agents do not.
 */
function unresolvedFailure({ cluster, primaries }: ArchiveFacts): Verdict | undefined {
  const before = findCondition(cluster.status?.conditions, "Archiving");
  const expectsReport = primaries.length === 0 || deriveRecoveryWindow(cluster, []) !== undefined;
  return before?.reason === "ArchiveLate" && expectsReport
    ? no("ArchiveLate", before.message)
    : undefined;
}

function unconfirmed([primary]: readonly Instance[]): Verdict {
  if (primary === undefined) {
    const message = "No ONLINE primary reports on the archive; see the condition Available";
    return { status: "Unknown", reason: "NoPrimary", message };
  }
  const message = `The agent of ${primary.name} has not reported a recovery window yet. ` +
    "If this lasts, see the condition Applied: its Pod may predate spec.archive, or its agent may be of an older version";
  return { status: "Unknown", reason: "ArchiveUnconfirmed", message };
}

/** In a multi-primary group, the one that reaches furthest. */
function reportedWindow(
  cluster: Cluster,
  primaries: readonly Instance[],
): RecoveryWindow | undefined {
  return primaries.flatMap(({ report }) => report?.archived ?? [])
    .filter(({ epoch }) => epoch === currentEpoch(cluster))
    .toSorted((a, b) => timeOf(a) - timeOf(b)).at(-1);
}

function currentEpoch({ status }: Cluster): string | undefined {
  return epochOf({ bootstrap: status?.bootstrap, restarts: status?.recovery?.restarts });
}

function timeOf({ latest }: RecoveryWindow): number {
  return parseTime(latest) ?? 0;
}

function no(reason: Verdict["reason"], message: string): Verdict {
  return { status: "False", reason, message };
}
