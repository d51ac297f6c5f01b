// Everything that one pass knows about a Cluster, gathered once and never changed afterwards.
//
// The decisions (classify.ts, plan.ts, status/status.ts) see nothing else: no store, no client, no clock.

import type { Backup } from "../../../api/backup/backup.ts";
import type { Cluster, ParsedSpec } from "../../../api/cluster/cluster.ts";
import type { Reason } from "../../../api/conditions.ts";
import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import { statefulSetName } from "../../../api/names.ts";
import type { Restore } from "../../../api/backup/restore.ts";
import type { Job, Node, PersistentVolumeClaim, Pod, StatefulSet } from "../../../api/kinds.ts";
import type { KubeObject } from "../../../kube/object.ts";
import { idOf } from "./owned-objects.ts";
import { isOwn } from "./ownership.ts";
import type { Warnings } from "./pod-warnings.ts";

/** When a ConfigMap was made and last changed, in whole seconds. */
export type ConfigChange = {
  readonly name: string;
  readonly created: string;
  readonly changed: string;
};

/** What is looked at only while a backup is to be restored. */
export type RestoreFacts = {
  /** That spec.initFrom names. */
  readonly backup?: Backup | undefined;
  readonly areBackupsDisabled?: boolean | undefined;
  /** The Cluster that the Backup names; read only for `until.latest`. */
  readonly sourceCluster?: Cluster | undefined;
  readonly job?: Job | undefined;
  readonly pods: readonly Pod[];
  /** Claims under the names of the members' volumes. */
  readonly claims: readonly PersistentVolumeClaim[];
  /** What the storage needs and is missing, as sentences. */
  readonly missing: readonly string[];
};

/** A change that waits for Kubernetes, with the cause and the remedy. */
export type Wait = { readonly reason: Reason; readonly message: string };

export type ClusterSnapshot = {
  /** Milliseconds since 1970. */
  readonly now: number;
  readonly cluster: Cluster;
  /** The stored spec, checked; nobody reads cluster.spec itself. */
  readonly parsed: ParsedSpec;
  /** What is live under each name that the Cluster needs, ours or not, by objectId; Secrets without values. */
  readonly live: ReadonlyMap<string, KubeObject>;
  /** By objectId, the intent of each write that admission changed and that is futile to repeat. */
  readonly overruled?: ReadonlyMap<string, string>;
  /** The agent image that admission gives a new Pod; read only before an agent is replaced. */
  readonly admittedAgentImage?: string | undefined;
  /** Secrets and ConfigMaps that the spec names and that are missing or lack a key, as sentences. */
  readonly missingReferences: readonly string[];
  /** Whether Secrets may have gone since. */
  readonly remembers?: boolean;
  /** Of Kubernetes' controllers, about Pods that do not come up. */
  readonly warnings: Warnings;
  /** The my.cnf that spec.config names. */
  readonly userText?: string | undefined;
  /** The members' volume claims. Looked at only when they may have to change: the Cluster is being deleted, or wants larger ones. */
  readonly claims: readonly PersistentVolumeClaim[];
  /** Finished Job Pods that keep a deleted claim from being removed. */
  readonly claimHolders?: readonly Pod[];
  /** The Pod in which a change is tried; looked at only while a member may have to be restarted. */
  readonly trialPod?: Pod | undefined;
  /** Only while the Cluster is to start from a backup and has no members yet. */
  readonly restore?: RestoreFacts | undefined;
  /** The Restore for which the members are stopped; undefined also if it does not exist any more. */
  readonly restoring?: Restore | undefined;
  /** The ConfigMaps that the Pods are made from. Looked at only while a Pod does not start. */
  readonly configChanges: readonly ConfigChange[];
  /** Pods of the Cluster by label, in no order. */
  readonly pods: readonly Pod[];
  /** What the Pods' agents reported last, by the Pods' names. */
  readonly reports: ReadonlyMap<string, InstanceReport>;
  /** By name; only those of Pods that a plan would leave behind, and only where Nodes may be read. */
  readonly nodes: ReadonlyMap<string, Node>;
};

/** The Cluster's live StatefulSet; one under its name that is somebody else's counts as none. */
export function ownStatefulSet({ cluster, live }: ClusterSnapshot): StatefulSet | undefined {
  const found = live.get(idOf("StatefulSet", statefulSetName(cluster.metadata.name)));
  return found && isOwn(found, cluster) ? found as StatefulSet : undefined;
}
