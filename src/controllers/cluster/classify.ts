// Decides which writes are allowed for a Cluster in this reconcile. The first state in this
// list that applies to the Cluster is chosen. Each entry names the writes that the state allows:
//
//   deleting: only the volume handling in operations/delete-volumes.ts. Garbage collection removes
//     the other objects.
//   blocked: none. A release before 0.6.0 created the Pods (../older-release.ts).
//   invalid: those in healing.ts. The name or the spec is invalid (an older CRD may have accepted it).
//   paused: none. `spec.paused` is set.
//   blocked: none. An object that the Cluster does not own has a name that the Cluster needs,
//     or a recreated Cluster's generated Secrets are not back yet.
//   waiting: everything except the StatefulSet. A Secret, ConfigMap or volume that the Pods mount
//     is missing, mysqld would not start with the configuration, or the members' data needs a
//     feature that is off.
//   free: everything. None of the states above applies.
//
// A name conflict stops every write, not only the conflicting one: a foreign Service or Secret
// could send members to the wrong servers or lock the agents out.

import { findEarlierGroup, findInheritedRecord } from "../../api/agent/recreation.ts";
import { clusterNameIssues } from "../../api/cluster/cluster.ts";
import type { Secret } from "../../api/kinds.ts";
import { CLUSTER_LABEL, GROUP_ANNOTATION } from "../../api/labels.ts";
import { caSecretName, PASSWORD_KEY } from "../../api/names.ts";
import { describeIssues, type SpecIssue } from "../../api/parse-spec.ts";
import type { KubeObject } from "../../kube/object.ts";
import { describeOlderRelease } from "../older-release.ts";
import { hasCertificateAuthority } from "./model/certificate-authority.ts";
import { describeWaitsForFeatures } from "./model/disabled-features.ts";
import { describeIgnoredMysqldSettings } from "./model/server-settings.ts";
import { generatedSecretNames, kindAndNameKey } from "./model/owned-objects.ts";
import { isOwnedOrAdoptableBy } from "./model/ownership.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "./model/snapshot.ts";
import { type ClusterClassification, describeNameConflict } from "./model/verdict.ts";

export function classifyCluster(snapshot: ClusterSnapshot): ClusterClassification {
  const { cluster, parsed, specIssues = [] } = snapshot;
  if (cluster.metadata.deletionTimestamp !== undefined) {
    return { state: "deleting", reason: "Deleting", message: "The Cluster is being deleted" };
  }
  const older = describeOlderRelease(snapshot, ownedStatefulSet(snapshot));
  if (older !== undefined) return { state: "blocked", reason: "ReleaseTooOld", message: older };
  const issues = [
    ...clusterNameIssues(cluster.metadata.name),
    ...checkNameAndNamespace(snapshot),
    ...specIssues,
  ];
  if (!parsed.ok || issues.length > 0) {
    const message = [describeIssues(issues), ...describeHealing(snapshot)].join(". ");
    return { state: "invalid", reason: "InvalidSpec", message };
  }
  if (parsed.spec.paused) {
    const message = "spec.paused is set: the operator makes no changes until that field is removed";
    return { state: "paused", reason: "Paused", message };
  }
  return classifyObjects(snapshot);
}

export function classifyObjects(snapshot: ClusterSnapshot): ClusterClassification {
  return checkNameConflicts(snapshot) ?? checkInheritedSecrets(snapshot) ??
    checkPrerequisites(snapshot) ?? { state: "free" };
}

/** In nftables mode, kube-proxy puts `NAMESPACE/NAME-replicas:mysql` into a comment of 128 bytes. */
const MAX_NAME_AND_NAMESPACE_LENGTH = 112;

/** A Cluster that has run under its name keeps it. */
function checkNameAndNamespace(snapshot: ClusterSnapshot): SpecIssue[] {
  const { metadata: { name, namespace = "" }, status } = snapshot.cluster;
  if (name.length + namespace.length <= MAX_NAME_AND_NAMESPACE_LENGTH) return [];
  if (status?.bootstrap || ownedStatefulSet(snapshot) || findEarlierGroup(snapshot.cluster)) {
    return [];
  }
  return [{
    path: "metadata.name",
    message:
      `the name and the namespace together have more than ${MAX_NAME_AND_NAMESPACE_LENGTH} ` +
      "characters, and such a Service can stop kube-proxy from updating any Service",
    remedy: "choose a shorter name",
  }];
}

function describeHealing(snapshot: ClusterSnapshot): string[] {
  const { cluster, parsed } = snapshot;
  const waiting = "Changes wait until this is corrected";
  if (cluster.status?.bootstrap?.at === undefined) return [waiting];
  if (cluster.spec?.paused === true) return [waiting, "spec.paused also stops recovery"];
  const objects = classifyObjects(snapshot);
  return [
    waiting,
    `Failover and recovery continue with ${parsed.ok ? "the last valid spec" : "the valid fields"}`,
    ...objects.state === "free" ? [] : [objects.message],
  ];
}

function checkNameConflicts({ cluster, live }: ClusterSnapshot): ClusterClassification | undefined {
  const taken = [...live.values()]
    .filter((object) => !isOwnedOrAdoptableBy(object, cluster));
  const foreign = taken.filter((object) => !belongsToDeletedCluster(object, cluster)).map(
    describeObject,
  );
  if (foreign.length > 0) {
    const adoption =
      taken.some(({ kind, metadata }) => kind === "Secret" && !metadata.ownerReferences?.length)
        ? `. To keep a Secret that you recreated for this Cluster, give it the label ${CLUSTER_LABEL}=${cluster.metadata.name}`
        : "";
    const message = `${foreign.map(describeNameConflict).join("; ")}. The operator makes no ` +
      "changes until these objects are renamed or deleted, or the Cluster gets another name" +
      adoption;
    return { state: "blocked", reason: "ResourceExists", message, foreign };
  }
  if (taken.length === 0) return undefined;
  const message = "Waiting for garbage collection to remove the objects of a deleted Cluster " +
    `with the same name: ${taken.map(describeObject).join(", ")}`;
  return { state: "blocked", reason: "Creating", message };
}

/** True for an object of a deleted Cluster with the same name, awaiting garbage collection. */
function belongsToDeletedCluster(object: KubeObject, cluster: KubeObject): boolean {
  const controller = object.metadata.ownerReferences?.find((reference) => reference.controller);
  return controller?.apiVersion === cluster.apiVersion && controller.kind === cluster.kind &&
    controller.name === cluster.metadata.name;
}

function describeObject({ kind, metadata }: KubeObject): string {
  const user = metadata.ownerReferences?.find((owner) => owner.kind === "User");
  return `${kind} ${metadata.namespace}/${metadata.name}${user ? ` of the User ${user.name}` : ""}`;
}

/** A backup tool skips a Secret that exists, so a generated password or CA would replace the old one. */
function checkInheritedSecrets(snapshot: ClusterSnapshot): ClusterClassification | undefined {
  const { cluster, live, parsed } = snapshot;
  if (!parsed.ok || findEarlierGroup(cluster) === undefined) return undefined;
  const missing = listMissingSecrets(snapshot);
  const authority = caSecretName(cluster.metadata.name);
  const keepsAuthority = findInheritedRecord(cluster)?.caSecret === authority &&
    hasCertificateAuthority(cluster, parsed.spec, ownedStatefulSet(snapshot));
  if (keepsAuthority && !live.has(kindAndNameKey("Secret", authority))) missing.push(authority);
  if (missing.length === 0) return undefined;
  const message = `This Cluster was recreated without the Secrets ${missing.join(", ")}. ` +
    `Restore them. To get new ones instead, remove the annotation ${GROUP_ANNOTATION}`;
  return { state: "blocked", reason: "ReferenceMissing", message };
}

function listMissingSecrets({ cluster, parsed, live }: ClusterSnapshot): string[] {
  if (!parsed.ok) return [];
  return generatedSecretNames(cluster.metadata.name, parsed.spec)
    .filter((secret) => !live.has(kindAndNameKey("Secret", secret)));
}

function checkPrerequisites(snapshot: ClusterSnapshot): ClusterClassification | undefined {
  const waits = describeWaitsForFeatures(snapshot);
  if (waits.length > 0) {
    const message = ["No member is started", ...waits].join(". ");
    return { state: "waiting", reason: "FeatureDisabled", message };
  }
  const problems = [
    ...snapshot.missingReferences,
    ...describeLostSecrets(snapshot),
    ...describeIncompleteSecrets(snapshot),
  ];
  if (problems.length > 0) {
    return { state: "waiting", reason: "ReferenceMissing", message: problems.join(". ") };
  }
  // Block a new Cluster if its configuration has a setting that would keep mysqld from starting. A
  // Cluster that already has a StatefulSet is not blocked: the operator ignores that setting.
  const refused = ownedStatefulSet(snapshot) === undefined
    ? describeIgnoredMysqldSettings(snapshot, true)
    : [];
  if (refused.length === 0) return undefined;
  return { state: "waiting", reason: "InvalidConfig", message: refused.join(". ") };
}

/**
 * Returns one message for each generated password Secret that was deleted after the group was
 * created. The operator cannot generate such a Secret again: MySQL still expects the old password,
 * so a new one would lock out the agents and clients.
 */
function describeLostSecrets(snapshot: ClusterSnapshot): string[] {
  const { metadata: { namespace, name }, status } = snapshot.cluster;
  if (status?.bootstrap === undefined) return [];
  return listMissingSecrets(snapshot)
    .map((secret) =>
      `Secret ${namespace}/${secret} is missing and cannot be regenerated, because the members ` +
      `still use its password. Recreate it with the old password under the key ${PASSWORD_KEY} ` +
      `and the label ${CLUSTER_LABEL}=${name}`
    );
}

/** A Secret that the user has recreated may have its password under another key. */
function describeIncompleteSecrets({ cluster, parsed, live }: ClusterSnapshot): string[] {
  if (!parsed.ok) return [];
  const { namespace, name } = cluster.metadata;
  return generatedSecretNames(name, parsed.spec).filter((secret) => {
    const { data } = live.get(kindAndNameKey("Secret", secret)) as Secret | undefined ?? {};
    return data !== undefined && !(PASSWORD_KEY in data);
  }).map((secret) =>
    `Secret ${namespace}/${secret} needs its password under the key ${PASSWORD_KEY}`
  );
}
