// Reports whether the Cluster's previous data survived a failed restore Job. Pure.

import { parseJobResult } from "../../api/backup/job-result.ts";
import type { ContainerStatus, Job, Pod } from "../../api/kinds.ts";
import type { PreviousDataPolicy } from "../../api/backup/restore.ts";
import { DOWNLOAD_CONTAINER } from "../jobs/restore-job.ts";
import { byAge } from "../jobs/storage-job.ts";

const OTHER_MEMBERS =
  "Other members, if there are any, still have their copies of the previous data; " +
  "the Cluster's conditions say whether the Cluster can start from those copies";

/**
 * Returns a sentence that tells the user whether the Cluster's previous data still exists. The
 * sentence is added to the message of a failed Restore. It says that the data is kept only when
 * that is certain.
 */
export function describeWhetherOldDataSurvived(
  previousData: PreviousDataPolicy,
  job: Job,
  pods: readonly Pod[],
): string {
  const states = pods.map(unpackState);
  if (states.some((state) => parseJobResult(state?.terminated?.message).data === "deleted")) {
    return "The first member's previous data is gone: it was deleted because the volume could not " +
      `hold both the previous and the restored data. ${OTHER_MEMBERS}`;
  }
  const tries = (job.status?.failed ?? 0) + (job.status?.succeeded ?? 0);
  const isKnown = pods.length >= Math.max(1, tries) && states.every(isConclusive) &&
    !mayHideDeletion(job, pods);
  if (previousData === "Keep" || isKnown) {
    return "The Cluster keeps the data of its members unchanged, as it was before the Restore";
  }
  return "The first member's previous data may be gone: it is deleted if the volume cannot hold " +
    "both the previous and the restored data. The Job's Pods do not report whether that " +
    `happened. ${OTHER_MEMBERS}`;
}

/**
 * An evicted attempt is not counted and leaves no Pod. If it deleted the data, only the download
 * container of a later attempt reports that.
 */
function mayHideDeletion({ spec }: Job, pods: readonly Pod[]): boolean {
  const ignoresEvictions = spec.podFailurePolicy?.rules.some(({ action }) => action === "Ignore");
  const last = pods.toSorted(byAge).at(-1);
  return ignoresEvictions === true && (last && unpackState(last))?.terminated === undefined;
}

function unpackState({ status }: Pod): ContainerStatus["state"] {
  return status?.initContainerStatuses?.find(({ name }) => name === DOWNLOAD_CONTAINER)?.state;
}

/**
 * True if the state of the Job's download container shows whether the container deleted the
 * Cluster's previous data. That is so in two cases:
 *   - The container never started, so it deleted nothing.
 *   - The container has exited, and the kubelet still has its status. Its termination message then
 *     reports any deletion.
 */
function isConclusive(state: ContainerStatus["state"]): boolean {
  if (state?.terminated === undefined) return state?.waiting !== undefined;
  return state.terminated.reason !== "ContainerStatusUnknown";
}
