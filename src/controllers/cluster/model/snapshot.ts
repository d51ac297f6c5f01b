// The snapshot is the immutable input of one reconcile: everything that was read about a Cluster.
//
// Classification, planning and status derivation read only the snapshot, never a watch cache, the
// API client or the clock.

import type { Backup } from "../../../api/backup/backup.ts";
import type { VolumeSnapshot } from "../../../api/backup/volume-snapshot.ts";
import {
  type Cluster,
  type ClusterSpecParseResult,
  parseClusterSpec,
} from "../../../api/cluster/cluster.ts";
import { parseLastValidSpec } from "../../../api/cluster/last-valid-spec.ts";
import type { Feature } from "../../../api/features.ts";
import type { SpecIssue } from "../../../api/parse-spec.ts";
import type { ConditionReason } from "../../../api/conditions.ts";
import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import { configMapName, statefulSetName } from "../../../api/names.ts";
import type {
  ConfigMap,
  Job,
  Node,
  PersistentVolumeClaim,
  Pod,
  StatefulSet,
} from "../../../api/kinds.ts";
import type { KubeObject } from "../../../kube/object.ts";
import { kindAndNameKey } from "./owned-objects.ts";
import { isOwnedOrAdoptableBy } from "./ownership.ts";
import type { PodWarnings } from "./pod-warnings.ts";

/** When a ConfigMap was created and last changed, as RFC 3339 times in whole seconds. */
export type ConfigMapTimestamps = {
  readonly name: string;
  readonly created: string;
  readonly changed: string;
};

/** The objects that are fetched only while the backup in `spec.initFrom` is being restored. */
export type InitFromBackupObjects = {
  /** The Backup named in spec.initFrom. */
  readonly backup?: Backup | undefined;
  /** The snapshot Backup that the first member's claim is created from. */
  readonly snapshotBackup?: Backup | undefined;
  readonly isSnapshotReady?: boolean;
  readonly areBackupsDisabled?: boolean | undefined;
  /** The Cluster in `initFrom.clone` or, with `initFrom.until.latest`, that of the Backup. */
  readonly sourceCluster?: Cluster | undefined;
  readonly job?: Job | undefined;
  readonly pods: readonly Pod[];
  /** The existing volume claims that the members would use. */
  readonly claims: readonly PersistentVolumeClaim[];
  /** One message for each missing Secret or claim that the Job needs. */
  readonly missing: readonly string[];
};

/** The objects that are fetched from the API server while a standby is being recloned. */
export type RecloneObjects = Pick<InitFromBackupObjects, "job" | "pods" | "missing"> & {
  /** True if any member has a Pod. */
  readonly hasMembers: boolean;
};

/** The objects that are fetched while the other members get copies of a restored volume. */
export type SeedingObjects = {
  readonly seed?: VolumeSnapshot | undefined;
  readonly claims: readonly PersistentVolumeClaim[];
  /** True if a member has no claim yet. */
  readonly lacksClaims: boolean;
};

/** What the selected features add to the snapshot (../feature-steps.ts). */
export type FeatureFacts = {
  /** Why the members could not start again. Read only while a standby has an approval. */
  readonly restartObstacle?: string | undefined;
  /** The objects for restoring `spec.initFrom`. Set only while the Cluster has no members yet. */
  readonly restore?: InitFromBackupObjects | undefined;
  /** True if the Restore in the Cluster's annotation no longer needs the members to be stopped. */
  readonly hasRestoreEnded?: boolean;
  readonly reclone?: RecloneObjects | undefined;
  readonly seeding?: SeedingObjects;
  /** Keeps a StatefulSet that has at most one member from growing. */
  readonly startsOnlyFirstMember?: boolean;
  /** Why `spec.initFrom` has not provided the current data that it asks for. */
  readonly skippedRestore?: string;
  /** True if the Cluster has a complete Backup, and a Pod is not yet excluded from file copies. */
  readonly needsExclusion?: boolean;
};

/**
 * A change that Kubernetes has not completed yet, such as a volume expansion. The message gives the
 * cause and the remedy.
 */
export type PendingOperation = { readonly reason: ConditionReason; readonly message: string };

/** The API server's answer to a dry run. A webhook that is down causes a transient refusal. */
export type PlatformRefusal = { readonly words: string; readonly isTransient: boolean };

export type PlatformRefusals = {
  /** For the Pod that would replace the next member to be restarted or resized. */
  readonly replacement?: PlatformRefusal;
  readonly preflight?: PlatformRefusal;
  /** For the Pod that shows how admission rewrites the agent's new image. */
  readonly agentImage?: PlatformRefusal;
};

export type ClusterSnapshot = FeatureFacts & {
  /** The `renderInputs` of the previous plan, if that plan had no writes. */
  readonly settledInputs?: string | undefined;
  /** True if the agents have Databases or Users. Read only while that feature is off. */
  readonly hasApplications?: boolean | undefined;
  /** Milliseconds since 1970. */
  readonly now: number;
  /** The selected features. No rendered object may depend on them. */
  readonly features: ReadonlySet<Feature>;
  readonly cluster: Cluster;
  /** The validated spec with defaults. Use this instead of cluster.spec. */
  readonly parsed: ClusterSpecParseResult;
  /** Set if cluster.spec is invalid. `parsed` is then the last valid spec, if one is recorded. */
  readonly specIssues?: readonly SpecIssue[] | undefined;
  /**
   * The existing Kubernetes objects whose names the Cluster needs, including any that belong to
   * another owner. Keys have the form "Service main". Secrets are stored without their values.
   */
  readonly live: ReadonlyMap<string, KubeObject>;
  /**
   * Records the writes that admission control has altered, so that the operator does not keep
   * repeating them. Maps an object's key, such as "Service main", to a hash of the content that the
   * operator last sent for that object.
   */
  readonly overruled?: ReadonlyMap<string, string>;
  /**
   * The agent image name that a new Pod would get after admission control, which may rewrite the
   * name (for example, to use a registry mirror). Set only just before the operator changes the
   * agent image of an existing Pod.
   */
  readonly admittedAgentImage?: string | undefined;
  /** Set only if a first plan would have restarted or resized a member, and a dry run failed. */
  readonly platformRefusals?: PlatformRefusals | undefined;
  /** One message for each referenced Secret or ConfigMap that is missing or lacks a key. */
  readonly missingReferences: readonly string[];
  /**
   * True if the Secrets in this snapshot may come from the cache instead of the API server. Such a
   * Secret may have been deleted after it was cached.
   */
  readonly usedSecretCache?: boolean;
  /** When the Secrets must be read again, so that a deleted one is noticed within one resync period. */
  readonly secretsExpireInMs?: number;
  /** Warning Events about Pods that do not start. */
  readonly warnings: PodWarnings;
  /** The content of my.cnf in the ConfigMap named by spec.config. */
  readonly userText?: string | undefined;
  /** Hash of the agents' ConfigMap and `userText`. An agent that has both reports this hash. */
  readonly configHash?: string;
  /** The members' volume claims. Fetched only for a deletion, and while they may differ from the spec. */
  readonly claims: readonly PersistentVolumeClaim[];
  /** The members' data claims. Fetched only while one may lack the default for foreign keys. */
  readonly dataClaims?: readonly PersistentVolumeClaim[];
  /**
   * Pods of finished Jobs that still refer to a terminating volume claim, and so block its
   * deletion.
   */
  readonly podsBlockingClaimDeletion?: readonly Pod[];
  /**
   * The Pod that validates a changed configuration before a rolling restart. Fetched only while a
   * restart may be needed.
   */
  readonly preflightPod?: Pod | undefined;
  /**
   * The creation and modification times of the ConfigMaps that the Pods mount. They are read only
   * while a Pod fails to start; otherwise the list is empty.
   */
  readonly configChanges: readonly ConfigMapTimestamps[];
  /** With a maintenance window: when a certificate expires that Pods mount and the spec has replaced. */
  readonly replacedCertificateExpiry?: number | undefined;
  /** The Pods with the Cluster's label, unordered. */
  readonly pods: readonly Pod[];
  /** The latest report of each agent, by Pod name. */
  readonly reports: ReadonlyMap<string, InstanceReport>;
  /**
   * The Node objects, by name, that host a member that needs a restart or is unreachable after an
   * outage. Empty if the operator has no permission to read Nodes.
   */
  readonly nodes: ReadonlyMap<string, Node>;
  /** The zones of the members' last nodes, by node name, as far as they are known. */
  readonly zones?: ReadonlyMap<string, string>;
};

/** `issues` are those that a feature has with a spec that its schema accepts. */
export function parseSpecOf(
  cluster: Cluster,
  issues: SpecIssue[] = [],
): Pick<ClusterSnapshot, "parsed" | "specIssues"> {
  const parsed = parseClusterSpec(cluster.spec);
  if (parsed.ok && issues.length === 0) return { parsed };
  const specIssues = parsed.ok ? issues : parsed.issues;
  const spec = parseLastValidSpec(cluster);
  return { parsed: spec ? { ok: true, spec } : { ok: false, issues: specIssues }, specIssues };
}

/** The number of members of a Cluster for which no valid spec is known. */
export function countKnownMembers(snapshot: ClusterSnapshot): number {
  const { replicas = snapshot.pods.length } = ownedStatefulSet(snapshot)?.spec ?? {};
  return Math.max(replicas, snapshot.cluster.status?.members ?? 0);
}

/** The Cluster's existing StatefulSet; undefined if it is missing or has another owner. */
export function ownedStatefulSet({ cluster, live }: ClusterSnapshot): StatefulSet | undefined {
  const found = live.get(kindAndNameKey("StatefulSet", statefulSetName(cluster.metadata.name)));
  return found && isOwnedOrAdoptableBy(found, cluster) ? found as StatefulSet : undefined;
}

/** True for a new Cluster whose members must start on the data in `spec.initFrom`. */
export function awaitsInitialData({ cluster, live, parsed }: ClusterSnapshot): boolean {
  return parsed.ok && parsed.spec.initFrom !== undefined &&
    cluster.status?.bootstrap === undefined &&
    !live.has(kindAndNameKey("StatefulSet", statefulSetName(cluster.metadata.name)));
}

/** The entries of the ConfigMap that the operator generates for the agents. */
export function configMapDataOf({ cluster, live }: ClusterSnapshot): Record<string, string> {
  const found = live.get(kindAndNameKey("ConfigMap", configMapName(cluster.metadata.name)));
  return (found as ConfigMap | undefined)?.data ?? {};
}
