// What a pass does: the verdict, then the writes in the order in which they must happen, each with its
// reason. Pure; apply.ts carries it out.
//
// A steady Cluster gives an empty plan. Passwords are handed in, because drawing them is not pure; they are
// used only for Secrets that do not exist yet. The StatefulSet is last and depends on everything before it.

import type { ClusterSpec } from "../../api/cluster/cluster.ts";
import type { Trial } from "../../api/cluster/status.ts";
import { pods } from "../../api/kinds.ts";
import { agentSecretName } from "../../api/names.ts";
import { isControlledBy } from "../../api/owner.ts";
import type { Secret } from "../../base/secret.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { Action } from "../write/apply.ts";
import { firstDifference } from "../write/difference.ts";
import { fingerprintOf, withFingerprint } from "../write/fingerprint.ts";
import { classifyCluster, type ClusterVerdict } from "./classify.ts";
import { guardVolumes } from "./operations/delete-volumes.ts";
import { deriveInstances, type Instance } from "./model/instances.ts";
import {
  exporterSecrets,
  formerObjects,
  generatedSecrets,
  idOf,
  objectId,
  typeOf,
} from "./model/owned-objects.ts";
import type { RenderContext, RenderSettings } from "./render/context.ts";
import { renderExporterSecret, renderServiceMonitor } from "./render/exporter.ts";
import { renderObjects, renderPasswordSecret } from "./render/objects.ts";
import { findOutdated, type OutdatedPod } from "./operations/replace-stuck-pods.ts";
import { expansionWaits, growClaims, grownClaims } from "./operations/expand-volumes.ts";
import { exchangeAgents } from "./operations/upgrade-agents.ts";
import { findRollout, markPods, type Rollout } from "./operations/rolling-restart.ts";
import { releaseClaim } from "./operations/restore/release-claim.ts";
import { resizeNext, resizeWaits } from "./operations/resize-resources.ts";
import { planRestore } from "./operations/restore/init-from-backup.ts";
import { endRestore } from "./operations/restore/in-place.ts";
import { type Settled, settleSpec } from "./operations/effective-spec.ts";
import { endOverride, holdForSidecars, sidecarWaits } from "./operations/unready-sidecars.ts";
import { type ClusterSnapshot, ownStatefulSet, type Wait } from "./model/snapshot.ts";
import { leftBehind } from "./model/stop-proof.ts";
import { planTrial } from "./operations/preflight.ts";
import { askBeforeRestart, endWish } from "./operations/switchover.ts";
import { isAwaited } from "./model/pod-warnings.ts";

export type ClusterPlan = {
  readonly verdict: ClusterVerdict;
  readonly actions: readonly Action[];
  /** What was settled, if the spec is valid: members and image that are wanted, changes that are refused. */
  readonly settled?: Settled;
  /** Pods that do not start and were made before the last change. */
  readonly outdated?: readonly OutdatedPod[];
  /** Members that are to be restarted because of a change. */
  readonly rollout?: Rollout;
  /** Of the change for which they are. */
  readonly trial?: Trial;
  /** Changes that wait for Kubernetes. */
  readonly waits?: readonly Wait[];
  /** Look again after this time, because what we wait for is not watched. */
  readonly recheckAfterMs?: number;
};

export type PlanOptions = {
  readonly settings: RenderSettings;
  /** Fresh ones: for root, for the agents, and for a metrics exporter. */
  readonly passwords: Readonly<Record<"root" | "agent" | "exporter", Secret>>;
  /** How often a Cluster is looked at although nothing happens. */
  readonly resyncMs: number;
};

/** Foreign objects without our label, what the spec names, and Nodes are not watched. */
const BLOCKED_RECHECK_MS = 5_000;

export function planCluster(snapshot: ClusterSnapshot, options: PlanOptions): ClusterPlan {
  const plan = planObjects(snapshot, options);
  return { ...plan, actions: [...guardVolumes(snapshot), ...plan.actions] };
}

function planObjects(snapshot: ClusterSnapshot, options: PlanOptions): ClusterPlan {
  const verdict = classifyCluster(snapshot);
  const { parsed } = snapshot;
  if (!parsed.ok) return { verdict, actions: [] };
  const settled = settleSpec(snapshot, parsed.spec, options.settings);
  switch (verdict.state) {
    case "deleting":
    case "invalid":
    case "paused":
      return { verdict, actions: [], settled, recheckAfterMs: options.resyncMs };
    case "blocked":
      return { verdict, actions: [], settled, recheckAfterMs: BLOCKED_RECHECK_MS };
    case "waiting":
      return {
        verdict,
        actions: groundActions(snapshot, settled.context, options),
        settled,
        recheckAfterMs: BLOCKED_RECHECK_MS,
      };
    case "free": {
      const ground = [
        ...groundActions(snapshot, settled.context, options),
        ...releaseClaim(snapshot.claimHolders),
      ];
      const restore = planRestore(snapshot, settled);
      if (restore !== undefined) {
        const { actions, ...why } = restore;
        return {
          verdict: { state: "waiting", ...why },
          actions: [...ground, ...actions],
          settled,
          recheckAfterMs: BLOCKED_RECHECK_MS,
        };
      }
      const last = applyIfDifferent(snapshot, settled.statefulSet)
        .map((action) => ({ ...action, needsAll: true }));
      const outdated = findOutdated(snapshot);
      const replaced = outdated.filter(({ fate }) => fate === "Replaced").map(replace);
      const { context: { cluster: { metadata }, members } } = settled;
      const instances = deriveInstances(metadata.name, members, snapshot);
      const wanted = settled.stopping === undefined
        ? holdForSidecars(findRollout(snapshot, instances, settled.isBetweenVersions), instances)
        : undefined;
      const { actions: tries, hold, trial } = planTrial(snapshot, wanted);
      const rollout = wanted && hold !== undefined ? { ...wanted, hold } : wanted;
      // A Pod that is made anew needs all that was just changed.
      const isReady = ground.length + last.length + outdated.length === 0;
      const marks = markPods(snapshot, settled.statefulSet);
      const stays = isReady && marks.length === 0 && rollout === undefined &&
        settled.stopping === undefined;
      const waits = findWaits(snapshot, instances);
      const growth = grow(snapshot, parsed.spec);
      // The user's ConfigMap, claims, Nodes and Events are not watched. An apply that admission
      // reverts changes nothing, so no watch event follows it.
      const looksAgain = snapshot.configChanges.length > 0 || waits.length + growth.length > 0 ||
        [...ground, ...last].some(({ live }) => live !== undefined) ||
        leftBehind([...snapshot.reports.values()]).size > 0 ||
        isAwaited(snapshot.pods, ownStatefulSet(snapshot)) || rollout !== undefined ||
        settled.stopping?.reason === "Restoring";
      return {
        verdict,
        actions: [
          ...endOverride(snapshot, parsed.spec.multiPrimary),
          ...ground,
          ...last,
          ...marks,
          ...endWish(snapshot, instances),
          ...askBeforeRestart(snapshot, rollout),
          ...endRestore(snapshot),
          ...tries,
          ...replaced,
          ...isReady ? restart(rollout) : [],
          // Whoever is restarted gets the new agent by that.
          ...stays ? goesOn(snapshot, instances) : [],
          ...growth,
          ...tellPrometheus(snapshot, settled.context),
        ],
        settled,
        outdated,
        ...(waits.length > 0 && { waits }),
        ...(rollout !== undefined && { rollout }),
        ...(trial !== undefined && { trial }),
        recheckAfterMs: looksAgain ? BLOCKED_RECHECK_MS : options.resyncMs,
      };
    }
  }
}

/** What changes of Pods whose servers go on: one thing at a time. */
function goesOn(snapshot: ClusterSnapshot, instances: readonly Instance[]): Action[] {
  const template = ownStatefulSet(snapshot)?.spec.template;
  const resizes = template === undefined ? [] : resizeNext(instances, template, snapshot);
  return resizes.length > 0 ? resizes : exchangeAgents(snapshot, instances);
}

function findWaits(snapshot: ClusterSnapshot, instances: readonly Instance[]): Wait[] {
  const template = ownStatefulSet(snapshot)?.spec.template;
  if (template === undefined) return [];
  return [
    ...resizeWaits(instances, template),
    ...expansionWaits(snapshot),
    ...sidecarWaits(instances),
  ];
}

function grow(snapshot: ClusterSnapshot, spec: ClusterSpec): Action[] {
  const statefulSet = ownStatefulSet(snapshot);
  return statefulSet === undefined ? [] : growClaims(snapshot, grownClaims(spec, statefulSet));
}

const NO_MONITORS =
  "a Kubernetes without Prometheus Operator has no ServiceMonitors: install it, or take spec.metrics.serviceMonitor back";

/** Last, because nothing needs it. */
function tellPrometheus(snapshot: ClusterSnapshot, context: RenderContext): Action[] {
  return renderServiceMonitor(context).flatMap((object) => applyIfDifferent(snapshot, object))
    .map((action) => ({ ...action, remedy: NO_MONITORS }));
}

function replace({ pod, message }: OutdatedPod): Action {
  const event = "PodReplaced";
  return { type: "evict", resource: pods, object: pod, reason: message, needsAll: true, event };
}

function restart(rollout: Rollout | undefined): Action[] {
  const first = rollout?.members[0];
  if (rollout?.hold !== undefined || first === undefined) return [];
  const reason = `${first.pod.metadata.name} is restarted: ${first.why}`;
  const how = { event: "MemberRestarted", anyVersion: true, needsAll: true } as const;
  return [{ type: "evict", resource: pods, object: first.pod, reason, ...how }];
}

/** Of an object that has everything that we want: we once applied more than that. */
function stale(object: KubeObject, live: KubeObject): string | undefined {
  return fingerprintOf(object) === fingerprintOf(live) ? undefined : "a field is no longer wanted";
}

/** Everything that the StatefulSet's Pods need. */
function groundActions(
  snapshot: ClusterSnapshot,
  context: RenderContext,
  options: PlanOptions,
): Action[] {
  return [
    ...missingSecrets(snapshot, context.spec, options),
    ...renderObjects(context).flatMap((object) => applyIfDifferent(snapshot, object)),
    ...formerObjects(context.cluster.metadata.name, context.spec).flatMap(({ name, type }) => {
      const object = snapshot.live.get(idOf(type.kind, name));
      const reason = "the spec does not ask for it any more";
      return object === undefined
        ? []
        : [{ type: "delete", resource: type, object, reason } as const];
    }),
  ];
}

function missingSecrets(
  { cluster, live }: ClusterSnapshot,
  spec: ClusterSpec,
  { settings, passwords }: PlanOptions,
): Action[] {
  const context = { cluster, settings };
  const { metadata: { name: clusterName }, status } = cluster;
  const isMissing = (name: string) => !live.has(idOf("Secret", name));
  const own = generatedSecrets(clusterName, spec).filter(isMissing).map((name) => {
    const isAgents = name === agentSecretName(clusterName);
    return renderPasswordSecret(context, name, isAgents ? passwords.agent : passwords.root);
  });
  const exporters = exporterSecrets(clusterName, spec).filter(isMissing)
    .map(() => renderExporterSecret(context, passwords.exporter));
  return [...status?.bootstrap === undefined ? own : [], ...exporters]
    .map((object) => ({ type: "create", resource: typeOf(object), object, reason: "missing" }));
}

function applyIfDifferent(snapshot: ClusterSnapshot, desired: KubeObject): Action[] {
  const object = withFingerprint(desired);
  const live = snapshot.live.get(objectId(desired));
  const reason = live === undefined
    ? "missing"
    : isControlledBy(live, snapshot.cluster)
    ? firstDifference(desired, live) ?? stale(object, live)
    : "has lost its owner";
  const intent = fingerprintOf(object);
  // What admission has made of this very apply counts as applied.
  if (reason === undefined || snapshot.overruled?.get(objectId(desired)) === intent) return [];
  const resource = typeOf(object);
  if (live === undefined) return [{ type: "apply", resource, object, reason }];
  // With the live object's uid the API server refuses to write to another one of the same name.
  const { uid } = live.metadata;
  const metadata = { ...object.metadata, ...(uid !== undefined && { uid }) };
  return [{ type: "apply", resource, object: { ...object, metadata }, live, reason }];
}
