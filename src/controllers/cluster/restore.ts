// A Cluster that starts from a backup: before there are members, a Job brings the data to the volume of the first one. Pure.
// That member takes it up when it starts (src/agent/init/scripts.ts), creates the group on it, and the others are cloned.
//
// Nothing is remembered: once there is a StatefulSet or a group, nothing is restored any more. Until then the Job says how far
// it is, and one that runs again finds what is there already.

import { findCondition, isTrue, type Reason } from "../../api/conditions.ts";
import type { Backup } from "../../api/backup.ts";
import type { ClusterSpec } from "../../api/cluster.ts";
import { jobs, type PersistentVolumeClaim, persistentVolumeClaims } from "../../api/kinds.ts";
import { selectorLabels } from "../../api/labels.ts";
import { dataClaimName, podName, restoreJobName } from "../../api/names.ts";
import { parseRecoveryPoint } from "../../api/recovery-point.ts";
import type { Action } from "../apply.ts";
import { renderRestoreJob, RESTORE_CONTAINER, type Source } from "../restore-job.ts";
import { describePoint, recordPoint } from "../restored-point.ts";
import { describeDelay, jobMetadata, jobOutcome } from "../storage-job.ts";
import type { Settled } from "./settle.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

type RestorePlan = {
  readonly reason: Extract<Reason, "Restoring" | "RestoreFailed" | "ReferenceMissing">;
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

/** Undefined: there is nothing to restore, or it has been done. */
export function planRestore(snapshot: ClusterSnapshot, settled: Settled): RestorePlan | undefined {
  const { cluster: { metadata }, restore } = snapshot;
  if (restore === undefined) return undefined;
  const { job, missing, pods } = restore;
  const say = (reason: RestorePlan["reason"], message: string, actions: Action[] = []) => (
    { reason, message, actions }
  );
  const source = sourceOf(settled.context.spec, restore.backup);
  if (source === undefined) return { ...waitForBackup(snapshot, restore.backup), actions: [] };
  const old = restore.claims.filter((claim) =>
    (claim.metadata.creationTimestamp ?? "") < (metadata.creationTimestamp ?? "")
  );
  if (old.length > 0) {
    const names = old.map(({ metadata: { name } }) => name).join(", ");
    return say(
      "RestoreFailed",
      `The volume claims ${names} are of an earlier Cluster of this name and may hold data. Delete them, or make the ` +
        "Cluster under another name",
    );
  }
  if (missing.length > 0) return say("ReferenceMissing", missing.join(". "));
  const name = restoreJobName(metadata.name);
  const what = `Job ${name} restores ${source.path}`;
  if (job === undefined) return say("Restoring", what, begin(snapshot, settled, source));
  const outcome = jobOutcome(job, pods, RESTORE_CONTAINER);
  switch (outcome.state) {
    case "succeeded": {
      const point = parseRecoveryPoint(outcome.message);
      if (point === undefined || snapshot.cluster.status?.restoredTo !== undefined) {
        return undefined;
      }
      const actions = [recordPoint(snapshot.cluster, point)];
      return say("Restoring", `Restored to ${describePoint(point)}`, actions);
    }
    case "running":
      return say("Restoring", what + describeDelay(outcome));
    case "failed":
      return say(
        "RestoreFailed",
        `${what} and has given up: ${outcome.failure}. Put that right and delete the Job: then it begins anew`,
      );
  }
}

function waitForBackup(
  { cluster: { metadata }, parsed }: ClusterSnapshot,
  backup: Backup | undefined,
): Pick<RestorePlan, "reason" | "message"> {
  const name = parsed.ok ? parsed.spec.initFrom?.backup?.name : "";
  const what = `Backup ${metadata.namespace}/${name}, which spec.initFrom names,`;
  if (backup === undefined) {
    return { reason: "ReferenceMissing", message: `${what} does not exist: make it` };
  }
  if (backup.spec?.executor?.mysqldump !== undefined) {
    const remedy = "Make the Cluster without it, and load the dump with a Restore";
    return { reason: "RestoreFailed", message: `${what} is a dump. ${remedy}` };
  }
  const { message = "nothing is known of it yet" } =
    findCondition(backup.status?.conditions, "Complete") ?? {};
  if (isTrue(backup.status?.conditions, "Failed")) {
    const remedy = "Make the Cluster anew with another one";
    return { reason: "RestoreFailed", message: `${what} has failed: ${message}. ${remedy}` };
  }
  return { reason: "Restoring", message: `${what} is not complete yet: ${message}` };
}

/** The first member's claim, as the StatefulSet would make it, and the Job. */
function begin(snapshot: ClusterSnapshot, settled: Settled, source: Source): Action[] {
  const { cluster, restore } = snapshot;
  const { name, namespace } = cluster.metadata;
  const { template, volumeClaimTemplates: [claim] = [] } = settled.statefulSet.spec;
  const volume = claim?.metadata?.name ?? "";
  const claimName = dataClaimName(volume, podName(name, 0));
  const place = namespace === undefined ? {} : { namespace };
  const made = {
    ...claim,
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      ...{ ...claim?.metadata, ...place, name: claimName },
      labels: { ...claim?.metadata?.labels, ...selectorLabels(name) },
    },
  } as PersistentVolumeClaim;
  const { until } = settled.context.spec.initFrom ?? {};
  const metadata = jobMetadata(restoreJobName(name), cluster, name);
  const job = renderRestoreJob(metadata, {
    ...{ clusterName: name, template, volume, claimName, until },
  }, source);
  const how = {
    type: "create",
    reason: "the Cluster starts from a backup",
    needsAll: true,
  } as const;
  const isThere = restore?.claims.some(({ metadata }) => metadata.name === claimName) === true;
  return [
    ...isThere ? [] : [{ ...how, resource: persistentVolumeClaims, object: made }],
    { ...how, resource: jobs, object: job },
  ];
}
