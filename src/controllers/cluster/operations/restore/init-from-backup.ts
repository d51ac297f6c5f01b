// A Cluster that starts from a backup: before there are members, a Job brings the data to the volume of the first one. Pure.
// That member takes it up when it starts (src/agent/init/scripts.ts), creates the group on it, and the others are cloned.
//
// Once the first claim is marked as restored, or there is a StatefulSet or a group, nothing is restored any more. Until then
// a corrected spec starts a new Job, and a Job that runs again finds what is there already.

import { findCondition, isTrue, type Reason } from "../../../../api/conditions.ts";
import type { Backup } from "../../../../api/backup/backup.ts";
import type { ClusterSpec } from "../../../../api/cluster/cluster.ts";
import {
  type Job,
  jobs,
  type PersistentVolumeClaim,
  persistentVolumeClaims,
} from "../../../../api/kinds.ts";
import { restoreJobName } from "../../../../api/names.ts";
import { parseRecoveryPoint } from "../../../../api/backup/recovery-point.ts";
import { describeUntilProblem } from "../../../../api/backup/recovery-target.ts";
import type { Action } from "../../../write/apply.ts";
import { describeMovedArchive } from "../../../backup/archive-match.ts";
import { BACKUPS_DISABLED } from "../../../backup/availability.ts";
import { fingerprint } from "../../../write/fingerprint.ts";
import { renderRestoreJob, RESTORE_CONTAINER, type Source } from "../../../jobs/restore-job.ts";
import { describePoint, recordPoint } from "../../../jobs/restored-point.ts";
import { describeDelay, jobMetadata, jobOutcome } from "../../../jobs/storage-job.ts";
import { growClaims } from "../expand-volumes.ts";
import { classifyClaims, markRestored, renderFirstClaim } from "./claims.ts";
import type { Settled } from "../effective-spec.ts";
import type { ClusterSnapshot, RestoreFacts } from "../../model/snapshot.ts";

type RestorePlan = {
  readonly reason: Extract<
    Reason,
    "Restoring" | "RestoreFailed" | "ReferenceMissing" | "BackupsDisabled"
  >;
  readonly message: string;
  readonly actions: readonly Action[];
};

/** Where the backup is; undefined: not known yet, or there is none. */
export function sourceOf(
  { initFrom }: Pick<ClusterSpec, "initFrom">,
  backup: Backup | undefined,
): Source | undefined {
  if (initFrom?.location !== undefined) return initFrom.location;
  const path = backup?.status?.outcome?.location;
  if (path === undefined || backup?.spec === undefined) return undefined;
  if (backup.spec.executor?.mysqldump !== undefined) return undefined;
  const { encryptionKeySecret, storageProvider } = backup.spec;
  return { path, storageProvider, encryptionKeySecret } as Source;
}

/** On the Job: hash of the parts of the spec that decide whether it can succeed. */
const INPUTS_ANNOTATION = "mysql.oracle.com/restore-inputs";

/** The Cluster's Jobs are NAME-restore, NAME-restore-2 and so on; 0 for any other name. */
export function restoreJobNumber(clusterName: string, { metadata: { name } }: Job): number {
  const first = restoreJobName(clusterName);
  if (name === first) return 1;
  const suffix = name.startsWith(`${first}-`) ? name.slice(first.length + 1) : "";
  return /^\d+$/.test(suffix) ? Number(suffix) : 0;
}

function say(reason: RestorePlan["reason"], message: string, actions: Action[] = []): RestorePlan {
  return { reason, message, actions };
}

/** Undefined: there is nothing to restore, or it has been done. */
export function planRestore(snapshot: ClusterSnapshot, settled: Settled): RestorePlan | undefined {
  const { cluster, restore } = snapshot;
  if (restore === undefined) return undefined;
  const claims = classifyClaims(cluster, settled, restore.claims);
  if (claims.state === "restored") return undefined;
  if (claims.state === "deleting") return say("Restoring", claims.message);
  if (claims.state === "occupied") return say("RestoreFailed", claims.message);
  const { job, pods } = restore;
  const outcome = job && jobOutcome(job, pods, RESTORE_CONTAINER);
  const isCurrent = job !== undefined && isForThisSpec(job, snapshot, settled);
  const recorded = cluster.status?.restoredTo;
  const { name: claimName } = renderFirstClaim(settled).metadata;
  const claim = restore.claims.find(({ metadata }) => metadata.name === claimName);
  const isDone = isCurrent
    ? outcome?.state === "succeeded"
    : job === undefined && recorded !== undefined;
  if (isDone && claim !== undefined) {
    const reached = outcome?.state === "succeeded"
      ? parseRecoveryPoint(outcome.message)
      : undefined;
    const point = reached ?? recorded;
    // The status comes first: with it the API server refuses further changes of spec.initFrom.
    const actions = [
      ...reached ? [recordPoint(cluster, reached)] : [],
      markRestored(claim, settled),
    ];
    return say(
      "Restoring",
      point ? `Restored to ${describePoint(point)}` : "The data is restored",
      actions,
    );
  }
  if (job !== undefined && outcome?.state === "running") {
    const what = isCurrent
      ? `restores ${sourceOf(settled.context.spec, restore.backup)?.path ?? "the backup"}`
      : "was made for an earlier spec. The next one starts when it has ended or is deleted. It runs";
    return say("Restoring", `Job ${job.metadata.name} ${what}${describeDelay(outcome)}`);
  }
  if (isCurrent && outcome?.state === "failed") {
    const { name } = job.metadata;
    const message = `Job ${name} has given up: ${outcome.failure}. Correct the Cluster's spec, ` +
      `which starts a new Job. If the cause is elsewhere, remove it and delete Job ${name}`;
    return say("RestoreFailed", message);
  }
  return begin(snapshot, settled, { ...restore, claim });
}

function inputsOf({ userText }: ClusterSnapshot, { context }: Settled): string {
  const { initFrom, mysqld, volumeClaimTemplate } = context.spec;
  return fingerprint({
    initFrom,
    mysqld,
    volumeClaimTemplate,
    userText,
    image: context.serverImage,
  });
}

/** A Job of an older operator has no hash. */
function isForThisSpec(job: Job, snapshot: ClusterSnapshot, settled: Settled): boolean {
  const { annotations, ownerReferences = [] } = job.metadata;
  if (ownerReferences.some(({ uid }) => uid !== snapshot.cluster.metadata.uid)) return false;
  const inputs = annotations?.[INPUTS_ANNOTATION];
  return inputs === undefined || inputs === inputsOf(snapshot, settled);
}

function waitForBackup(
  { cluster: { metadata }, parsed }: ClusterSnapshot,
  backup: Backup | undefined,
): Pick<RestorePlan, "reason" | "message"> {
  const name = parsed.ok ? parsed.spec.initFrom?.backup?.name : "";
  const what = `Backup ${metadata.namespace}/${name}, which spec.initFrom names,`;
  if (backup === undefined) {
    return {
      reason: "ReferenceMissing",
      message:
        `${what} does not exist: make it, or name another one. To start with the volumes of an earlier Cluster of this name, remove spec.initFrom`,
    };
  }
  if (backup.spec?.executor?.mysqldump !== undefined) {
    const remedy = "Remove spec.initFrom, and load the dump with a Restore";
    return { reason: "RestoreFailed", message: `${what} is a dump. ${remedy}` };
  }
  const { message = "nothing is known of it yet" } =
    findCondition(backup.status?.conditions, "Complete") ?? {};
  if (isTrue(backup.status?.conditions, "Failed")) {
    const remedy = "Name another one";
    return { reason: "RestoreFailed", message: `${what} has failed: ${message}. ${remedy}` };
  }
  return { reason: "Restoring", message: `${what} is not complete yet: ${message}` };
}

/** Makes the first member's claim and the next Job. The operator may not delete an earlier Job. */
function begin(
  snapshot: ClusterSnapshot,
  settled: Settled,
  { backup, claim, job: previous, missing, sourceCluster }: RestoreFacts & {
    readonly claim: PersistentVolumeClaim | undefined;
  },
): RestorePlan {
  const { cluster } = snapshot;
  const { spec } = settled.context;
  const until = spec.initFrom?.until;
  const problem = describeUntilProblem(until, "spec.initFrom.until");
  if (problem !== undefined) return say("RestoreFailed", problem);
  if (snapshot.restore?.areBackupsDisabled) {
    const remedy = "spec.initFrom.backup needs a Backup; spec.initFrom.location does not";
    return say("BackupsDisabled", `${remedy}. ${BACKUPS_DISABLED}`);
  }
  const source = sourceOf(spec, backup);
  if (source === undefined) return { ...waitForBackup(snapshot, backup), actions: [] };
  const moved = until?.latest && describeMovedArchive(backup, sourceCluster);
  if (moved) return say("RestoreFailed", moved);
  if (missing.length > 0) return say("ReferenceMissing", missing.join(". "));
  const clusterName = cluster.metadata.name;
  const suffix = previous === undefined ? "" : `-${restoreJobNumber(clusterName, previous) + 1}`;
  const metadata = {
    ...jobMetadata(restoreJobName(clusterName) + suffix, cluster, clusterName),
    annotations: { [INPUTS_ANNOTATION]: inputsOf(snapshot, settled) },
  };
  const { template, volumeClaimTemplates } = settled.statefulSet.spec;
  const volume = volumeClaimTemplates?.[0]?.metadata?.name ?? "";
  const wanted = renderFirstClaim(settled);
  const claimName = wanted.metadata.name;
  const job = renderRestoreJob(
    metadata,
    { clusterName, template, volume, claimName, until },
    source,
  );
  const how = {
    type: "create",
    reason: "the Cluster starts from a backup",
    needsAll: true,
  } as const;
  // An earlier try may have failed because the volume was too small.
  const size = String(wanted.spec?.resources?.requests?.["storage"] ?? 0);
  const prepare = claim === undefined
    ? [{ ...how, resource: persistentVolumeClaims, object: wanted }]
    : growClaims({ ...snapshot, claims: [claim] }, new Map([[claimName, size]]));
  const actions = [...prepare, { ...how, resource: jobs, object: job }];
  return say("Restoring", `Job ${metadata.name} restores ${source.path}`, actions);
}
