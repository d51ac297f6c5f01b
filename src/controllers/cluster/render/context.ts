// The input of all functions that render a Cluster's Kubernetes objects, and the metadata that
// those objects share.
//
// The render functions are pure: the same Cluster always gives the same objects with the same key
// order. They must not read existing objects, the time or random numbers. Values that depend on the
// current state come from operations/effective-spec.ts. The member count (`members`) may be used
// only for the StatefulSet's replicas and the agents' Role.

import type { AcceptedSettings } from "../../../api/agent/accepted-settings.ts";
import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { clusterLabels } from "../../../api/labels.ts";
import { controllerRef } from "../../../api/owner.ts";
import { apiVersion, type ResourceType } from "../../../kube/resource.ts";
import type { KubeObject, ObjectMeta } from "../../../kube/object.ts";

/** The operator settings that affect rendered objects. */
export type RenderSettings = {
  /** Server image without a tag, for Clusters that have no spec.repository. */
  readonly serverRepository: string;
  readonly agentImage: string;
  readonly imagePullPolicy: string;
  /** DNS domain of the Kubernetes cluster. */
  readonly clusterDomain: string;
  readonly operatorVersion: string;
};

export type RenderContext = {
  /** Render only its identity and `status.bootstrap`. No other change causes a new comparison. */
  readonly cluster: Cluster;
  /** The spec with its defaults. */
  readonly spec: ClusterSpec;
  /** The number of Pods: spec.members, or more while a scale-down is in progress. */
  readonly members: number;
  /** The server image. It stays at the running version if an upgrade is refused. */
  readonly serverImage: string;
  readonly settings: RenderSettings;
  /** True if the agents issue the servers' certificates (model/certificate-authority.ts). */
  readonly hasAuthority?: boolean;
  /** Set while the Pods get their certificates from another source than the spec asks for. */
  readonly certificateSources?: string | undefined;
  /** The address of a source that needs no caBundle (operations/lasting-defaults.ts). */
  readonly unverifiedSource?: string | undefined;
  /** True if innodb_native_foreign_keys is ON by default (operations/foreign-keys.ts). */
  readonly nativeForeignKeys?: boolean;
  /** True if require_secure_transport is ON by default (operations/lasting-defaults.ts). */
  readonly requiresTls?: boolean;
  /** True if event_scheduler is OFF by default (operations/held-events.ts). */
  readonly holdsEvents?: boolean;
  /** True if new Pods get no volume, because the StatefulSet has no claim template for the data. */
  readonly usesEmptyDir?: boolean;
  /** True if that is so, or if a Pod still lacks a volume. */
  readonly hasEphemeralData?: boolean;
  /** True if an eviction would lose a copy of the data, and too few would remain. */
  readonly forbidsEviction?: boolean;
  readonly acceptedSettings?: AcceptedSettings | undefined;
};

/** The security context of every container: restricted, with a read-only root file system. */
export const RESTRICTED_SECURITY_CONTEXT = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ["ALL"] },
};

type TypeAndName = { readonly type: ResourceType<KubeObject>; readonly name: string };

/** The apiVersion, kind and metadata of an owned object, with labels and the owner reference. */
export function renderObjectMetadata(
  { cluster, settings }: Pick<RenderContext, "cluster" | "settings">,
  { type, name }: TypeAndName,
  annotations: Readonly<Record<string, string>> = {},
): KubeObject {
  const metadata: ObjectMeta = {
    name,
    labels: clusterLabels(cluster.metadata.name, settings.operatorVersion),
    ownerReferences: [controllerRef(cluster)],
  };
  if (cluster.metadata.namespace !== undefined) metadata.namespace = cluster.metadata.namespace;
  if (Object.keys(annotations).length > 0) metadata.annotations = { ...annotations };
  return { apiVersion: apiVersion(type), kind: type.kind, metadata };
}
