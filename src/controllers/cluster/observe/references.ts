// Checks the Secrets, ConfigMaps and claims that a Cluster's spec refers to and its Pods mount.

import { X509Certificate } from "node:crypto";
import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { configMapText } from "../../../api/config-map-text.ts";
import {
  type ConfigMap,
  configMaps,
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type Pod,
  type Secret,
  secrets,
  type StatefulSet,
} from "../../../api/kinds.ts";
import { CLUSTER_LABEL } from "../../../api/labels.ts";
import { dataClaimName, DEFAULT_DATA_VOLUME, PASSWORD_KEY, podName } from "../../../api/names.ts";
import type { KubeClient } from "../../../kube/client.ts";
import {
  backupStorageReferences,
  describeMissingReferences,
  type SpecObjectReference,
} from "../../references.ts";
import { describeArchiveAccessModeProblem } from "../model/archive-claim.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type ReferenceCheckContext = { readonly spec: ClusterSpec; readonly signal: AbortSignal };
/**
 * The context for checking references to Secrets. `getSecret` returns a Secret with its keys, but
 * without their values.
 */
export type SecretReferenceCheckContext = ReferenceCheckContext & {
  readonly getSecret: (name: string) => Promise<Secret | undefined>;
};

export async function checkReferencedObjects(
  client: KubeClient,
  cluster: Cluster,
  { spec, getSecret, running, signal }: SecretReferenceCheckContext & {
    readonly running: StatefulSet | undefined;
  },
): Promise<Pick<ClusterSnapshot, "missingReferences" | "userText">> {
  const { namespace } = cluster.metadata;
  let userText: string | undefined;
  let unsharedClaimMessage: string | undefined;
  const seen = ({ field, type }: SpecObjectReference, object: Partial<ConfigMap>) => {
    if (type === persistentVolumeClaims) {
      unsharedClaimMessage = describeArchiveAccessModeProblem(
        object as PersistentVolumeClaim,
        spec,
        running,
      );
    }
    if (field === "spec.config") userText = configMapText(object, "my.cnf");
  };
  const asked = { namespace, references: referencesOf(spec), getSecret, seen };
  const missingReferences = [
    ...await describeMissingReferences(client, asked, signal),
    ...unsharedClaimMessage === undefined ? [] : [unsharedClaimMessage],
    ...running ? [] : await describeBypassedClaim(client, cluster, { spec, signal }),
  ];
  return { missingReferences, userText };
}

/** With another name for its claims, a recreated Cluster would start empty beside its earlier data. */
async function describeBypassedClaim(
  client: KubeClient,
  { metadata: { name, namespace } }: Cluster,
  { signal, spec }: ReferenceCheckContext,
): Promise<string[]> {
  const volume = spec.volumeClaimTemplate.metadata.name;
  if (volume === DEFAULT_DATA_VOLUME || spec.initFrom !== undefined) return [];
  const [earlier, wanted] = await Promise.all([DEFAULT_DATA_VOLUME, volume].map((one) => {
    const ref = { namespace, name: dataClaimName(one, podName(name, 0)) };
    return client.of(persistentVolumeClaims).get(ref, signal);
  }));
  if (earlier?.metadata.labels?.[CLUSTER_LABEL] !== name || wanted !== undefined) return [];
  return [
    `The claim ${earlier.metadata.name} has the data of an earlier Cluster of this name, but ` +
    `spec.volumeClaimTemplate.metadata.name is ${volume}. To use that data, create the Cluster ` +
    "again without this name. To start empty, delete the earlier claims",
  ];
}

/** Nothing may renew the certificate of an earlier spec.sslSecret. An unreadable one counts as expired. */
export async function fetchReplacedCertificateExpiry(
  client: KubeClient,
  pods: readonly Pod[],
  { signal, spec }: ReferenceCheckContext,
): Promise<number | undefined> {
  if (spec.maintenanceWindow === undefined) return undefined;
  const mounted = pods.flatMap((pod) =>
    pod.spec.volumes?.find(({ name }) => name === "ssl")?.secret?.secretName ?? []
  );
  let earliest: number | undefined;
  for (const name of new Set(mounted.filter((one) => one !== spec.sslSecret?.name))) {
    const secret = await client.of(secrets).get(
      { namespace: pods[0]?.metadata.namespace, name },
      signal,
    );
    earliest = Math.min(earliest ?? Infinity, parseExpiry(secret?.data?.["tls.crt"] ?? ""));
  }
  return earliest;
}

function parseExpiry(base64: string): number {
  try {
    return Date.parse(new X509Certificate(Buffer.from(base64, "base64")).validTo);
  } catch {
    return 0;
  }
}

function referencesOf(spec: ClusterSpec): SpecObjectReference[] {
  const of = (
    field: "rootPasswordSecret" | "sslSecret" | "config",
    type: SpecObjectReference["type"],
    keys: readonly string[],
  ) => {
    const name = spec[field]?.name;
    return name === undefined ? [] : [{ field: `spec.${field}`, type, name, keys }];
  };
  return [
    ...of("rootPasswordSecret", secrets, [PASSWORD_KEY]),
    ...of("sslSecret", secrets, ["ca.crt", "tls.crt", "tls.key"]),
    ...of("config", configMaps, ["my.cnf"]),
    ...spec.archive === undefined ? [] : backupStorageReferences(spec.archive, "spec.archive"),
  ];
}
