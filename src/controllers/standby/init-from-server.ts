// The parts of `spec.initFrom` that are specific to `clone` and `source`, which copy a running
// server. Pure. jobs/initial-data/plan.ts runs their Job like that of a restore.

import {
  type CopyRequest,
  initialCopySchema,
  type InitialCopyStatus,
} from "../../api/backup/initial-copy.ts";
import { type Cluster, type ClusterSpec, parseClusterSpec } from "../../api/cluster/cluster.ts";
import { USERNAME_KEY } from "../../api/cluster/replica-fields.ts";
import { type Pod, secrets } from "../../api/kinds.ts";
import { caSecretName, PASSWORD_KEY, rootPasswordSecretName } from "../../api/names.ts";
import type { InitialDataStep } from "../cluster/feature-steps.ts";
import type { EffectiveSpec } from "../cluster/operations/effective-spec.ts";
import { withCloneWarning } from "../jobs/doubts.ts";
import { hashJobInputs } from "../jobs/initial-data/job-inputs.ts";
import {
  type JobRenderer,
  planInitialData,
  progressSuffix,
  restoreStep,
} from "../jobs/initial-data/plan.ts";
import { describeLackOfFitMember, findUnfitMembers } from "../jobs/unfit-members.ts";
import type { SpecObjectReference } from "../references.ts";
import type { ClusterSnapshot } from "../cluster/model/snapshot.ts";
import { renderCopyJob } from "./copy-job.ts";

type Refusal = {
  readonly reason: "Restoring" | "RestoreFailed" | "ReferenceMissing";
  readonly message: string;
};

export const startsFromServer = ({ initFrom }: ClusterSpec): boolean =>
  (initFrom?.clone ?? initFrom?.source) !== undefined;

export function planInitFromServer(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
): InitialDataStep | undefined {
  const { cluster, restore } = snapshot;
  const { spec } = effective.context;
  if (restore === undefined || !startsFromServer(spec)) return undefined;
  const request = buildCopyRequest(spec);
  const inputs = hashJobInputs(snapshot, effective, request);
  const report = findCopyReport(cluster, restore.pods);
  return planInitialData(snapshot, effective, {
    inputs,
    // A copy that was made for another spec is never used. An incomplete spec stops no Job.
    isReusable: request === undefined,
    chooseJob: () => chooseJob(snapshot, spec, inputs),
    describeActivity: (running) =>
      (request ? describeCopy(request, running && report) : "is running") +
      (report ? "" : progressSuffix(running)),
    describeFailure: ({ metadata }) =>
      report?.obstacles.length ? describeObstacles(metadata.name, report) : undefined,
    advice: report?.warnings.length ? "Read the warnings in status.initialCopy" : undefined,
    withWarning: (point) => withCloneWarning(point, restore.sourceCluster),
  });
}

function chooseJob(
  snapshot: ClusterSnapshot,
  spec: ClusterSpec,
  inputs: string,
): JobRenderer | InitialDataStep {
  const refusal = classifyCopyRefusal(snapshot, spec);
  if (refusal !== undefined) return { ...refusal, actions: [] };
  const request = buildCopyRequest(spec);
  if (request === undefined) {
    return restoreStep(
      "RestoreFailed",
      "spec.initFrom.source copies the server in spec.replica.source. Set spec.replica",
    );
  }
  const original = snapshot.restore?.sourceCluster;
  const source = {
    request,
    requestId: `${snapshot.cluster.metadata.uid}-${inputs}`,
    secrets: copySecretReferences(request, original),
    unfitMembers: [...findUnfitMembers(original).keys()],
  };
  return (metadata, destination) => renderCopyJob(metadata, destination, source);
}

/** Undefined for a backup, and for `initFrom.source` without `spec.replica`. */
export function buildCopyRequest({ initFrom, replica }: ClusterSpec): CopyRequest | undefined {
  if (initFrom?.clone !== undefined) return { cluster: initFrom.clone.name };
  if (initFrom?.source === undefined || replica === undefined) return undefined;
  const { enabled: _enabled, ...settings } = replica;
  return { replica: settings, from: initFrom.source };
}

/** The Secrets with which the Job logs in. `original` is the Cluster in `initFrom.clone`. */
export function copySecretReferences(
  request: CopyRequest | undefined,
  original?: Cluster,
): SpecObjectReference[] {
  if (request === undefined) return [];
  if ("replica" in request) {
    const { peer, source: { credentialsSecret: { name } } } = request.replica;
    const keys = peer ? [PASSWORD_KEY] : [USERNAME_KEY, PASSWORD_KEY];
    return [{ field: "spec.replica.source.credentialsSecret", type: secrets, name, keys }];
  }
  const parsed = parseClusterSpec(original?.spec);
  if (original === undefined || !parsed.ok) return [];
  const reference = (name: string, key: string): SpecObjectReference => (
    { field: "spec.initFrom.clone", type: secrets, name, keys: [key] }
  );
  const caSecret = parsed.spec.sslSecret?.name ??
    (original.status?.caSecret && caSecretName(request.cluster));
  return [
    reference(rootPasswordSecretName(request.cluster, parsed.spec), PASSWORD_KEY),
    ...caSecret ? [reference(caSecret, "ca.crt")] : [],
  ];
}

/** Returns why the copy cannot start, or undefined if it can. */
function classifyCopyRefusal(
  { cluster: { metadata }, restore }: ClusterSnapshot,
  { initFrom: { clone, until } = {} }: ClusterSpec,
): Refusal | undefined {
  const failed = (message: string): Refusal => ({ reason: "RestoreFailed", message });
  if (until !== undefined) {
    return failed(
      "spec.initFrom.until needs a backup, but clone and source copy the current data. " +
        "Remove until, or use spec.initFrom.backup",
    );
  }
  if (clone === undefined) return undefined;
  const what = `Cluster ${metadata.namespace}/${clone.name}, named in spec.initFrom.clone,`;
  if (clone.name === metadata.name) return failed(`${what} is this Cluster. Name another one`);
  const original = restore?.sourceCluster;
  if (original === undefined) {
    return { reason: "ReferenceMissing", message: `${what} does not exist. Name another one` };
  }
  if (!parseClusterSpec(original.spec).ok) return failed(`${what} has an invalid spec. Correct it`);
  const lack = describeLackOfFitMember(original);
  if (lack !== undefined) return { reason: "Restoring", message: lack };
  if (original.status?.primary) return undefined;
  return {
    reason: "Restoring",
    message: `${what} has no primary. The copy starts when it has one`,
  };
}

/** The report of the Job with these Pods. The status may still hold that of an earlier Job. */
export function findCopyReport(
  { status }: Cluster,
  pods: readonly Pod[],
): InitialCopyStatus | undefined {
  const report = initialCopySchema.safeParse(status?.initialCopy).data;
  return pods.some(({ metadata }) => metadata.uid === report?.podUid) ? report : undefined;
}

/** What the Job does. Progress has steps of 10%, because each new message causes an Event. */
export function describeCopy(request: CopyRequest, report?: InitialCopyStatus): string {
  const source = "cluster" in request
    ? `Cluster ${request.cluster}`
    : request.from.host ?? request.replica.source.host;
  if (report?.method === undefined) return `is checking ${source}`;
  const { copiedBytes, method, totalBytes } = report;
  const percent = 10 * Math.floor(10 * copiedBytes / Math.max(1, totalBytes));
  return `is copying ${source} by ${method.toLowerCase()}: ${percent}%`;
}

/** The way to check again comes first, because an Event shows only the start of a long message. */
function describeObstacles(job: string, { obstacles, warnings }: InitialCopyStatus): string {
  return [
    `The source cannot be copied. Remove these obstacles, then delete Job ${job} to check again:`,
    ...obstacles.map((obstacle, index) => `(${index + 1}) ${obstacle}`),
    ...warnings,
  ].join(" ");
}
