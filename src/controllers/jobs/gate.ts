// Keeps a Job or Pod that a backup tool has recreated from doing its work again. Pure.
//
// Such tools restore running and failed Jobs and their Pods, but no UIDs or owner references. So a
// Job's Pod starts with a scheduling gate, which the operator removes only for a Job with a live
// owner. The same patch records the Pod's UID, and the Pod's program exits unless that is its own.

import { type Job, jobs, type Pod, pods as podResource, type PodSpec } from "../../api/kinds.ts";
import { JOB_GATE, RELEASED_POD_ANNOTATION, RELEASED_POD_VARIABLE } from "../../api/labels.ts";
import { isControlledBy } from "../../api/owner.ts";
import type { KubeWrite } from "../write/apply.ts";

export function withGate(spec: PodSpec): PodSpec {
  const gated = structuredClone(spec);
  gated.schedulingGates = [{ name: JOB_GATE }];
  const first = gated.initContainers?.[0] ?? gated.containers[0];
  if (first !== undefined) {
    const fieldPath = `metadata.annotations['${RELEASED_POD_ANNOTATION}']`;
    const variable = { name: RELEASED_POD_VARIABLE, valueFrom: { fieldRef: { fieldPath } } };
    first.env = [variable, ...first.env ?? []];
  }
  return gated;
}

/** For a Job that must also run under an operator that removes no gates. */
export function withoutGate(job: Job): Job {
  const copy = structuredClone(job);
  const { spec } = copy.spec.template;
  delete spec?.schedulingGates;
  for (const container of [...spec?.initContainers ?? [], ...spec?.containers ?? []]) {
    container.env &&= container.env.filter(({ name }) => name !== RELEASED_POD_VARIABLE);
  }
  return copy;
}

export const isGated = (spec: PodSpec | undefined): boolean =>
  spec?.schedulingGates?.some(({ name }) => name === JOB_GATE) === true;

export function planRelease(job: Job, pods: readonly Pod[]): KubeWrite[] {
  const waiting = pods.filter((pod) =>
    isGated(pod.spec) && isControlledBy(pod, job) && !pod.metadata.deletionTimestamp
  );
  return waiting.map((pod) => ({
    type: "patch",
    resource: podResource,
    object: pod,
    body: {
      metadata: { annotations: { [RELEASED_POD_ANNOTATION]: pod.metadata.uid } },
      spec: { schedulingGates: pod.spec.schedulingGates?.filter(({ name }) => name !== JOB_GATE) },
    },
    reason: "its Job has a live owner",
  }));
}

/** True for a Job of the operator or the plugin that has no owner. */
export function isOrphan({ metadata, spec: { template: { spec } } }: Job): boolean {
  const runsOurProgram = isGated(spec) || isOurCommand(spec?.containers[0]?.args ?? []);
  return runsOurProgram && (metadata.ownerReferences ?? []).length === 0;
}

/** Other programs have a command "backup" too, but not one of these flags with a JSON object. */
function isOurCommand(args: readonly string[]): boolean {
  return args[0] === "backup" &&
    args.some((flag, at) => ["--storage", "--request"].includes(flag) && args[at + 1]?.[0] === "{");
}

/** The operator may not delete a Job, so it lets the Job fail and expire. That frees the name. */
export function planEndOfOrphan(job: Job): KubeWrite[] {
  if (job.spec.ttlSecondsAfterFinished === 0) return [];
  const spec = { parallelism: 0, activeDeadlineSeconds: 1, ttlSecondsAfterFinished: 0 };
  const reason = "the Job has no owner, so it is a copy";
  return [{ type: "patch", resource: jobs, object: job, body: { spec }, reason }];
}

/**
 * Makes sure that a copy of a finished Job without a gate starts no Pod.
 * Stored data up to 0.5.0: those Jobs have none, and a Restore's Job never expires.
 */
export function planDisarming(job: Job): KubeWrite[] {
  if (isGated(job.spec.template.spec) || job.spec.parallelism === 0) return [];
  const body = { spec: { parallelism: 0 } };
  return [{ type: "patch", resource: jobs, object: job, body, reason: "a copy must not run" }];
}
