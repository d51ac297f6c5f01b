// The Jobs behind `kubectl mysql undo`. Pure. The plugin creates them with the user's permissions,
// so no operator or CRD, of any release, has to interpret the request.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import { PERMANENT_FAILURE_EXIT_CODE } from "../../api/agent/pod-paths.ts";
import type { Backup } from "../../api/backup/backup.ts";
import type { RecoveryTargetSpec } from "../../api/backup/recovery-target.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseVersion, seriesOf } from "../../api/cluster/version.ts";
import type { Job, Pod, StatefulSet } from "../../api/kinds.ts";
import { UNDO_REQUEST_ANNOTATION } from "../../api/labels.ts";
import { shortHash } from "../../base/hash.ts";
import { listSnapshotCandidates, type SnapshotRequest } from "../backup/volume-snapshot/choice.ts";
import { withServerImageOf } from "../jobs/job-pod.ts";
import {
  archiveSourceOf,
  renderScratchRestoreJob,
  type RestoreSource,
} from "../jobs/restore-job.ts";
import { finishPluginJob, pluginJobMetadata } from "../jobs/search-job.ts";
import { snapshotNameOf, snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { type JobOutcome, jobOutcome } from "../jobs/storage-job.ts";
import { containerStatusOf, describePodProblem } from "../pod-problem.ts";
import { renderChoiceJob } from "../restore/choice.ts";

export { findReadySnapshot } from "../backup/volume-snapshot/choice.ts";
export { renderSearchJob } from "../jobs/search-job.ts";

/** The candidates, without those whose crash recovery needs another series than `primary` runs. */
export function listUndoSnapshots(
  backups: readonly Backup[],
  { primary, ...request }: SnapshotRequest & { readonly primary?: Pod },
): Backup[] {
  const seriesIn = (text = ""): string | undefined => {
    const version = parseVersion(text);
    return version && seriesOf(version);
  };
  const series = seriesIn(primary && readInstanceReport(primary)?.serverVersion);
  return listSnapshotCandidates(backups, request)
    .filter(({ status }) => series === undefined || seriesIn(status?.version) === series);
}

function sourceOf(cluster: Cluster, snapshot: Backup | undefined): RestoreSource | undefined {
  const archive = archiveSourceOf(cluster);
  return archive && { ...archive, snapshot: snapshotSourceOf(snapshot) };
}

/** Undefined if the Cluster has no archive. */
export function renderTargetCheckJob(
  cluster: Cluster,
  statefulSet: StatefulSet,
  { snapshot, until }: { readonly until: RecoveryTargetSpec; readonly snapshot?: Backup },
): Job | undefined {
  const source = sourceOf(cluster, snapshot);
  const { name } = cluster.metadata;
  const metadata = { ...pluginJobMetadata(cluster), generateName: `${name}-check-` };
  const spec = { cluster: { name }, until };
  return source &&
    finishPluginJob(renderChoiceJob(metadata, { source, spec, statefulSet }), cluster);
}

/** Undefined if the Cluster has no archive. */
export function renderUndoJob(
  cluster: Cluster,
  statefulSet: StatefulSet,
  { gtids, primary, snapshot, switches = [], until }: {
    readonly gtids: string;
    readonly until: RecoveryTargetSpec;
    readonly primary: Pod;
    readonly snapshot?: Backup;
    /** The flags of `backup undo` that are true. */
    readonly switches?: readonly string[];
  },
): Job | undefined {
  const source = sourceOf(cluster, snapshot);
  const clusterName = cluster.metadata.name;
  const choices = switches.map((name) => `--${name}=true`);
  const metadata = {
    ...pluginJobMetadata(cluster),
    name: `${clusterName}-undo-apply`,
    annotations: { [UNDO_REQUEST_ANNOTATION]: shortHash([gtids, ...choices].join(" ")) },
  };
  // The primary must understand the temporary server's row events, also during an upgrade.
  const { template } = withServerImageOf(primary, statefulSet).spec;
  const last = {
    verb: "undo",
    args: [`--gtids=${gtids}`, "--undo-mode=Ask", ...choices],
    // The temporary server logs the reverse changes.
    needsBinaryLog: true,
  };
  return source &&
    finishPluginJob(
      renderScratchRestoreJob(metadata, { cluster, clusterName, template, until, last }, source),
      cluster,
    );
}

/** The VolumeSnapshot that the Job's temporary volume is a copy of. */
export function snapshotOfJob({ spec }: Job): string | undefined {
  return spec.template.spec?.volumes
    ?.map(({ ephemeral }) => snapshotNameOf(ephemeral?.volumeClaimTemplate?.spec)).find(Boolean);
}

type WorkingContainer = {
  readonly pod?: string | undefined;
  readonly container?: string | undefined;
  readonly exitCode?: number | undefined;
};

/** The Job has one attempt, so its program's exit decides, even while a sidecar still runs. */
export function deriveJobState(job: Job, pods: readonly Pod[]): JobOutcome & WorkingContainer {
  const { containers = [], initContainers = [] } = job.spec.template.spec ?? {};
  const main = containers[0]?.name ?? "";
  const [pod] = pods;
  const status = [...initContainers, ...containers].filter(({ args }) => args?.[0] === "backup")
    .map(({ name }) => pod && containerStatusOf(pod, name))
    .findLast((one) => one?.state?.running ?? one?.state?.terminated);
  const { exitCode, message } = status?.state?.terminated ?? {};
  const working = { pod: pod?.metadata.name, container: status?.name, exitCode };
  if (pod && exitCode) {
    const failure = exitCode === PERMANENT_FAILURE_EXIT_CODE && message || describePodProblem(pod);
    return {
      ...working,
      state: "failed",
      failure: (failure ?? "its Pod has failed").trim().replace(/\.$/, ""),
    };
  }
  if (exitCode === 0 && status?.name === main) return { ...working, state: "succeeded", message };
  return { ...working, ...jobOutcome(job, pods, main) };
}
