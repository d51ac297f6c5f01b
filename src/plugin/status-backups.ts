// Pure: what a Cluster's Backups add to its status.

import { type Backup, isLogicalDump } from "../api/backup/backup.ts";
import { describeLackOfUpload } from "../api/backup/damage.ts";
import { snapshotClassOf } from "../api/backup/volume-snapshot.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { isConditionTrue } from "../api/conditions.ts";
import { information, type Level } from "../api/reason.ts";

type Problem = {
  readonly reason: string;
  readonly level: Level;
  readonly meaning: string;
  readonly message: string;
};

/** Only the user can name a storage, so a Cluster has no backups by default. */
const NO_BACKUPS: Problem = {
  ...information("the Cluster has no backups, so lost data cannot be restored"),
  reason: "NoBackups",
  message: "The Cluster has no complete Backup, so lost data cannot be restored. Create a " +
    "BackupSchedule; see deploy/docs/backup-restore.md",
};

const NO_UPLOADS = { ...information("its only backups are volume snapshots"), reason: "NoUploads" };

/** `backups` is undefined if they could not be read. */
export function withBackups(
  problems: readonly Problem[],
  { metadata: { name, namespace } }: Cluster,
  backups: readonly Backup[] | undefined,
): readonly Problem[] {
  if (backups === undefined) return problems;
  const listOwn = (type: "Complete" | "Running"): Backup[] =>
    backups.filter(({ metadata, spec, status }) =>
      metadata.namespace === namespace && spec?.cluster.name === name &&
      isConditionTrue(status?.conditions, type)
    );
  const running = listOwn("Running").find(({ spec }) =>
    !isLogicalDump(spec ?? {}) && snapshotClassOf(spec) === undefined
  );
  const judged = problems.map((problem): Problem => {
    if (problem.reason !== "NoBackup" || running === undefined) return problem;
    const message = `The archive has no backup yet, and Backup ${running.metadata.name} is running`;
    return { ...problem, level: "wait", message };
  });
  const complete = listOwn("Complete");
  if (complete.length === 0) return [...judged, NO_BACKUPS];
  const hasSnapshot = complete.some(({ spec }) => snapshotClassOf(spec) !== undefined);
  const message = hasSnapshot && describeLackOfUpload(complete);
  return message ? [...judged, { ...NO_UPLOADS, message }] : judged;
}
