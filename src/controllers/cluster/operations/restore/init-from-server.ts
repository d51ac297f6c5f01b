// The parts of `spec.initFrom` that are specific to `clone` and `source`, which copy a running
// server. init-from-backup.ts runs their Job like that of a restore.

import {
  type CopyRequest,
  initialCopySchema,
  type InitialCopyStatus,
} from "../../../../api/backup/initial-copy.ts";
import {
  type Cluster,
  type ClusterSpec,
  parseClusterSpec,
} from "../../../../api/cluster/cluster.ts";
import { USERNAME_KEY } from "../../../../api/cluster/replica-fields.ts";
import { type Pod, secrets } from "../../../../api/kinds.ts";
import { PASSWORD_KEY, rootPasswordSecretName } from "../../../../api/names.ts";
import { describeLackOfFitMember } from "../../../jobs/unfit-members.ts";
import type { SpecObjectReference } from "../../../references.ts";
import type { ClusterSnapshot } from "../../model/snapshot.ts";

type Refusal = {
  readonly reason: "Restoring" | "RestoreFailed" | "ReferenceMissing";
  readonly message: string;
};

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
  const { sslSecret } = parsed.spec;
  return [
    reference(rootPasswordSecretName(request.cluster, parsed.spec), PASSWORD_KEY),
    ...sslSecret === undefined ? [] : [reference(sslSecret.name, "ca.crt")],
  ];
}

/** Returns why the copy cannot start, or undefined if it can or if the spec asks for none. */
export function classifyCopyRefusal(
  { cluster: { metadata }, restore }: ClusterSnapshot,
  { initFrom: { clone, source, until } = {}, replica }: ClusterSpec,
): Refusal | undefined {
  const failed = (message: string): Refusal => ({ reason: "RestoreFailed", message });
  if ((clone ?? source) !== undefined && until !== undefined) {
    return failed(
      "spec.initFrom.until needs a backup, but clone and source copy the current data. " +
        "Remove until, or use spec.initFrom.backup",
    );
  }
  if (source !== undefined && replica === undefined) {
    return failed(
      "spec.initFrom.source copies the server in spec.replica.source. Set spec.replica",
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
export function describeObstacles(job: string, { obstacles, warnings }: InitialCopyStatus): string {
  return [
    `The source cannot be copied. Remove these obstacles, then delete Job ${job} to check again:`,
    ...obstacles.map((obstacle, index) => `(${index + 1}) ${obstacle}`),
    ...warnings,
  ].join(" ");
}
