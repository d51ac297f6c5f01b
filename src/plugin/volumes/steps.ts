// The reads and writes of a volume move. Each deletion names the UID that was read, so it cannot
// reach an object's successor.

import { type InstanceReport, readInstanceReport } from "../../api/agent/instance-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { VolumeClaimTemplate } from "../../api/cluster/volume-claim.ts";
import { dataTemplateOf, isOnEmptyDir, lastSpecBytes } from "../../api/cluster/volume-move.ts";
import type { Event, Job, PersistentVolumeClaim, Pod, StatefulSet } from "../../api/kinds.ts";
import {
  MEMBERS_BEFORE_MOVE_ANNOTATION,
  MOVING_VOLUMES_ANNOTATION,
  SPEC_SIZE_ANNOTATION,
} from "../../api/labels.ts";
import { dataClaimName, OPERATOR_NAME, podName } from "../../api/names.ts";
import { formatBinaryQuantity } from "../../api/quantity.ts";
import { type Clock, formatTime } from "../../base/clock.ts";
import type { KubeObject, Lease } from "../../kube/object.ts";
import { annotate, CLUSTER_RESOURCE, getCluster } from "../cluster-commands.ts";
import { createOptionalReader, type Kubectl, KubectlError } from "../kubectl.ts";
import { isOperatorDown } from "../status-freshness.ts";
import type { Progress } from "../wait.ts";
import type { Member, MoveFacts, MoveStep } from "./decide.ts";

/** The operator's code, which the plugin's entry point supplies. */
export type VolumeMoveChecks = {
  readonly describePodProblem: (pod: Pod) => string | undefined;
  readonly reasonToRestart: (
    pod: Pod | undefined,
    report: InstanceReport | undefined,
    statefulSet: StatefulSet,
  ) => string | undefined;
  readonly renderMemberPod: (statefulSet: StatefulSet, name: string) => Pod;
  readonly renderVolumeTest: (statefulSet: StatefulSet, wanted: VolumeClaimTemplate) => object;
};

export type StepIo = {
  readonly kubectl: Kubectl;
  readonly checks: VolumeMoveChecks;
  readonly clock: Pick<Clock, "now">;
};

/** A Pod that only has the old one's name, or needs its room in a quota, has passed admission. */
const ADMITTED = /\(AlreadyExists\)|is forbidden: exceeded quota:/;

/** @throws KubectlError */
export function observeMove({ checks, clock, kubectl }: StepIo, name: string): MoveFacts {
  const cluster = getCluster(kubectl, name);
  const { members: count = 0, volumeClaimTemplate: template } = cluster.spec ?? {};
  const names = Array.from({ length: count }, (_, ordinal) => podName(name, ordinal));
  const claimOf = (pod: string): string => dataClaimName(template?.metadata?.name, pod);
  const references = names.flatMap((pod) => [`pod/${pod}`, `pvc/${claimOf(pod)}`]);
  const text = kubectl.run(
    ["get", `statefulset/${name}`, ...references, "--ignore-not-found", "--output=json"],
  );
  const found: KubeObject & { items?: KubeObject[] } = JSON.parse(text.trim() || '{"items":[]}');
  const find = <T>(kind: string, name: string): T | undefined =>
    (found.items ?? [found]).find((one) => one.kind === kind && one.metadata.name === name) as T;
  const statefulSet = find<StatefulSet>("StatefulSet", name);
  const members = names.map((name): Member => {
    const pod = find<Pod>("Pod", name);
    const report = readInstanceReport(pod);
    // Kubernetes creates the claim before the Pod uses it. It then says nothing about the member.
    const claim = isOnEmptyDir(pod)
      ? undefined
      : find<PersistentVolumeClaim>("PersistentVolumeClaim", claimOf(name));
    const restartReason = statefulSet && checks.reasonToRestart(pod, report, statefulSet);
    return { name, pod, claim, report, restartReason };
  });
  const leases = createOptionalReader().optional("Operator", () => {
    const selector = `--field-selector=metadata.name=${OPERATOR_NAME}`;
    return kubectl.get<{ items: Lease[] }>("leases", selector, "--all-namespaces").items;
  });
  const now = clock.now();
  return { cluster, statefulSet, members, isOperatorDown: isOperatorDown(leases ?? [], now), now };
}

/** Tells `status` that the move is running. Returns the function that ends that. */
export function announceMove(
  { clock, kubectl }: StepIo,
  name: string,
  timer: Pick<Clock, "setTimer">,
): () => void {
  const write = (suffix: string): void =>
    createOptionalReader().optional(
      "Annotation",
      () => annotate(kubectl, name, MOVING_VOLUMES_ANNOTATION + suffix),
    );
  let cancel: () => void;
  const renew = (): void => {
    write(`=${formatTime(clock.now())}`);
    cancel = timer.setTimer(60_000, renew);
  };
  renew();
  return () => {
    cancel();
    write("-");
  };
}

/** False also if the user may not read StorageClasses. The test of a volume then finds the typo. */
export function lacksStorageClass({ kubectl }: StepIo, { spec }: VolumeClaimTemplate): boolean {
  if (!spec.storageClassName) return false;
  const read = [
    "get",
    "--ignore-not-found",
    "--output=name",
    "storageclass",
    "--",
    spec.storageClassName,
  ];
  return createOptionalReader().optional("StorageClass", () => kubectl.run(read)) === "";
}

/** The operator then creates it with the new claim template, and it adopts the running Pods. */
export function deleteStatefulSet(
  { kubectl }: StepIo,
  { members }: MoveFacts,
  step: MoveStep,
): void {
  const template = dataTemplateOf(step.statefulSet, step.wanted);
  for (const claim of members.flatMap(({ claim }) => claim ?? [])) {
    const record = `${SPEC_SIZE_ANNOTATION}=${
      formatBinaryQuantity(lastSpecBytes(claim, template))
    }`;
    kubectl.run(["annotate", "--overwrite", "pvc", claim.metadata.name, record]);
  }
  const { name, namespace, uid } = step.statefulSet.metadata;
  const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`;
  send(kubectl, "delete", path, { propagationPolicy: "Orphan", preconditions: { uid } });
}

/** One write also records or clears the earlier number, so that a repeated command finds it. */
export function scale(
  { kubectl }: StepIo,
  { metadata }: Cluster,
  members: number,
  before?: number,
): void {
  const annotations = { [MEMBERS_BEFORE_MOVE_ANNOTATION]: before?.toString() ?? null };
  const patch = JSON.stringify({ metadata: { annotations }, spec: { members } });
  kubectl.run(["patch", CLUSTER_RESOURCE, metadata.name, "--type=merge", `--patch=${patch}`]);
}

/** A claim's deletion cannot be withdrawn, so the requests after it are first sent as dry runs. */
export function rehearseRestart(
  { checks, kubectl }: StepIo,
  old: Pod,
  statefulSet: StatefulSet,
): void {
  evict(kubectl, old, "?dryRun=All");
  try {
    const pod = JSON.stringify(checks.renderMemberPod(statefulSet, old.metadata.name));
    kubectl.run(["create", "--filename=-", "--dry-run=server"], pod);
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error;
    if (ADMITTED.test(error.message)) return;
    throw new KubectlError(`the new Pod ${old.metadata.name} would be refused: ${error.message}`);
  }
}

/** Kubernetes keeps the claim until the Pod is gone, so the member first leaves the group cleanly. */
export function deleteVolume({ kubectl }: StepIo, { claim, pod }: Member): void {
  if (claim !== undefined) {
    const { name, namespace, resourceVersion, uid } = claim.metadata;
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`;
    send(kubectl, "delete", path, { preconditions: { uid, resourceVersion } });
  }
  if (pod !== undefined) evict(kubectl, pod);
}

function evict(kubectl: Kubectl, { metadata: { name, namespace, uid } }: Pod, query = ""): void {
  send(kubectl, "create", `/api/v1/namespaces/${namespace}/pods/${name}/eviction${query}`, {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { name, namespace },
    deleteOptions: { preconditions: { uid } },
  });
}

/** kubectl's own commands send no preconditions. */
function send(kubectl: Kubectl, verb: "create" | "delete", path: string, body: object): void {
  kubectl.run([verb, "--raw", path, "--filename=-"], JSON.stringify(body));
}

/** The container's exit decides, because an injected sidecar can keep the Job from completing. */
export function observeVolumeTest(
  { checks, kubectl }: StepIo,
  { metadata }: Job,
  showsCause: boolean,
): Progress {
  const selector = `--selector=batch.kubernetes.io/controller-uid=${metadata.uid}`;
  const [pod] = kubectl.get<{ items: Pod[] }>("pods", selector).items;
  const { exitCode } = pod?.status?.containerStatuses?.find(({ name }) => name === "mysql")?.state
    ?.terminated ?? {};
  if (exitCode === 0) return { state: "done", message: "" };
  const problem = pod && checks.describePodProblem(pod);
  if (exitCode !== undefined) return { state: "failed", message: problem ?? "its Pod has failed" };
  if (kubectl.get<Job>("job", metadata.name).status?.failed) {
    return { state: "failed", message: problem ?? "its Pod has not run within 15 minutes" };
  }
  // The names of the Job's Pod and claim begin with the Job's name.
  const warnings = kubectl.get<{ items: Event[] }>("events", "--field-selector=type=Warning").items
    .filter(({ involvedObject }) => involvedObject.name?.startsWith(metadata.name));
  const ofClaim = warnings.findLast(({ involvedObject }) => involvedObject.kind !== "Pod");
  const cause = showsCause && ((ofClaim ?? warnings.at(-1))?.message ?? problem);
  const message = `Job ${metadata.name} tests a new volume${cause ? `: ${cause}` : ""}`;
  return { state: "waiting", message };
}
