// Decides whether a Backup's data may be trusted. Pure. A verdict is final, because a repair of the
// Cluster does not change the stored data.

import {
  type DistrustCause,
  findRefusal,
  listDistrust,
  trustEvidenceOf,
} from "../../api/agent/fitness.ts";
import type { Backup } from "../../api/backup/backup.ts";
import { findBaseBackup } from "../../api/backup/base.ts";
import {
  type BackupDistrust,
  type BackupVerdict,
  inheritVerdict,
} from "../../api/backup/distrust.ts";
import { storageRootOfBackup } from "../../api/backup/log-archive.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { verificationOf } from "../../api/cluster/verification.ts";
import { findCondition } from "../../api/conditions.ts";
import { parseTime } from "../../base/clock.ts";
import { doubtful, STANDBY_DIFFERS } from "../jobs/doubts.ts";
import { hasForeignData } from "./stored-data.ts";
import type { BackupReconcileInput } from "./snapshot.ts";

/** Stored data up to 0.4.0: a rejection is recorded only in this message. */
const REJECTION_MESSAGE = /has copied (\S+), but .* Do not restore the copy at (\S+), and create/;

const rejected = (instance: string): BackupVerdict => ({
  level: "rejected",
  cause: `it is a copy of ${instance}, which had differing data or errant transactions`,
});

/** Judges the copy of `instance` that a Job has just stored. */
export function classifyNewBackup(
  instance: string,
  { cluster, reports }: Pick<BackupReconcileInput, "cluster" | "reports">,
): BackupVerdict | undefined {
  const evidence = trustEvidenceOf(cluster?.status);
  // The list of unfit members may have grown since the Job began.
  // A Job fails at a bad page, so later damage says nothing about its copy.
  const intact = { isDamaged: false };
  const member = { ...reports?.get(instance), ...intact };
  if (findRefusal("backup", instance, evidence, member)) return rejected(instance);
  return doubtful(instance, listDistrust(instance, evidence, intact)[0]?.cause);
}

/** A difference may have arisen at any time since the data was last equal or replaced. */
function findLaterDistrust({ status }: Backup, cluster: Cluster): DistrustCause | undefined {
  const { differing = [], equalAt, tie } = verificationOf(cluster.status) ?? {};
  const isEarlier = [equalAt, cluster.status?.bootstrap?.at].some((time) =>
    (parseTime(status?.timeCompleted) ?? 0) < (parseTime(time) ?? 0)
  );
  if (isEarlier) return undefined;
  return listDistrust(status?.instance ?? "", { differing, tie })[0]?.cause;
}

/** The verdict on a finished Backup. With its Cluster, this includes later comparisons. */
export function distrustOf(
  backup: Backup | undefined,
  cluster?: Cluster,
): BackupDistrust | undefined {
  const { conditions, distrust, instance = "", mayLackTables, outcome } = backup?.status ?? {};
  if (distrust !== undefined) return distrust;
  const { message = "" } = findCondition(conditions, "Complete") ?? {};
  if (outcome === undefined) {
    const [, copied = "", location] = REJECTION_MESSAGE.exec(message) ?? [];
    return location === undefined ? undefined : { ...rejected(copied), location };
  }
  // Stored data up to 0.4.0: doubts are recorded in these two ways.
  const recorded = mayLackTables
    ? "schemas"
    : message.includes(STANDBY_DIFFERS)
    ? "source"
    : undefined;
  const verdict = doubtful(
    instance,
    recorded ?? (backup && cluster && findLaterDistrust(backup, cluster)),
  );
  return verdict && { ...verdict, ...outcome };
}

/** The verdict that a complete differential takes from its base, which is among `all`. */
export function inheritedDistrustOf(
  backup: Backup,
  all: readonly Backup[],
): BackupDistrust | undefined {
  const verdict = distrustOf(findBaseBackup(backup, all));
  const { outcome } = backup.status ?? {};
  return verdict && outcome && { ...inheritVerdict(verdict), ...outcome };
}

/**
 * Says why a restore from `path`, a backup's folder or a Cluster's, must wait: its Job would not
 * find a verdict in the storage yet.
 */
export function describeUnmarkedBackups(
  all: readonly Backup[],
  path: string | undefined,
): string[] {
  return all.flatMap((backup) => {
    const { level, location, marked } = distrustOf(backup) ?? {};
    if (location === undefined || marked || hasForeignData(backup)) return [];
    if (path !== location && path !== storageRootOfBackup(location)) return [];
    const { name, namespace } = backup.metadata;
    return `Backup ${namespace}/${name} is ${level}, and the storage lacks that mark so far: see ` +
      "its condition Warning, or name a complete Backup to restore";
  }).slice(0, 1);
}
