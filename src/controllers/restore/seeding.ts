// After a restore from a snapshot Backup, gives the other members copies of the first member's
// volume, so that they need no clone. The steps are:
//
//   1. An annotation on the Cluster records the start. Nothing is read or done without it.
//   2. The restored volume is snapshotted before any server runs on it. This is the seed.
//   3. The first member starts alone and creates the group, which it refuses beside other data.
//   4. The other claims are created from the seed, and their members start and catch up.
//   5. The seed and the annotation are deleted.
//
// If the seed is late or lost, the members get empty claims and clone. So does every later member.

import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { persistentVolumeClaims } from "../../api/kinds.ts";
import { SEEDING_ANNOTATION } from "../../api/labels.ts";
import { dataClaimNames, podName } from "../../api/names.ts";
import { quantityValue } from "../../api/quantity.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import type { KubeClient } from "../../kube/client.ts";
import {
  fetchVolumeSnapshot,
  planSnapshotCreation,
  planSnapshotDeletion,
} from "../backup/volume-snapshot/objects.ts";
import type { FullPlan, InitialDataStep } from "../cluster/feature-steps.ts";
import {
  type ClusterSnapshot,
  type FeatureFacts,
  ownedStatefulSet,
  type SeedingObjects,
} from "../cluster/model/snapshot.ts";
import { fetchNamedClaims } from "../cluster/observe/claims.ts";
import { annotationPatch } from "../cluster/operations/switchover.ts";
import { restoreStep } from "../jobs/initial-data/plan.ts";
import { snapshotNameOf, withSnapshotSource } from "../jobs/snapshot-source.ts";
import { renderMemberClaims } from "../member-template.ts";
import type { KubeWrite } from "../write/apply.ts";
import { findFirstClaim } from "./init-from-snapshot.ts";

const CUT_DEADLINE_MS = 60_000;
/** The members wait for the seed about as long as one of them would need for a clone. */
const READY_DEADLINE = { baseMs: 120_000, msPerGib: 8_000 };
const PENDING_CLAIM_WARNING_MS = 120_000;
const POLL_INTERVAL_MS = 1_000;

const seedNameOf = ({ metadata: { name, uid = "" } }: Cluster): string =>
  `${name}-seed-${uid.slice(0, 8)}`;

const startOf = ({ metadata }: Cluster): number | undefined =>
  parseTime(metadata.annotations?.[SEEDING_ANNOTATION]);

export async function observeSeeding(
  client: KubeClient,
  { snapshot, spec }: { readonly snapshot: ClusterSnapshot; readonly spec: ClusterSpec },
  signal: AbortSignal,
): Promise<FeatureFacts> {
  const { cluster } = snapshot;
  if (startOf(cluster) === undefined) return {};
  const { name, namespace } = cluster.metadata;
  const names = dataClaimNames(spec.volumeClaimTemplate.metadata.name, name, spec.members);
  const seed = await fetchVolumeSnapshot(client, { namespace, name: seedNameOf(cluster) }, signal);
  const claims = await fetchNamedClaims(client, { namespace, names }, signal);
  const seeding = { seed, claims, lacksClaims: claims.length < names.length };
  const hasGroup = cluster.status?.bootstrap?.at !== undefined;
  return { seeding, startsOnlyFirstMember: !hasGroup || awaitsSeed(snapshot, seeding) };
}

/** Pure: true while the other members' claims are still to be created from the seed. */
export function awaitsSeed(
  snapshot: ClusterSnapshot,
  { lacksClaims, seed }: SeedingObjects,
): boolean {
  const replicas = ownedStatefulSet(snapshot)?.spec.replicas ?? 0;
  if (seed === undefined || !lacksClaims || replicas > 1) return false;
  const gib = Number(quantityValue(seed.status?.restoreSize ?? 0)) / 2 ** 30;
  const waitMs = READY_DEADLINE.baseMs + gib * READY_DEADLINE.msPerGib;
  return snapshot.now < (startOf(snapshot.cluster) ?? 0) + waitMs;
}

/** Pure: steps 1 and 2. Call it once the data is restored, while there is no StatefulSet. */
export function planSeed(
  snapshot: ClusterSnapshot,
  spec: ClusterSpec,
): InitialDataStep | undefined {
  const { cluster, now, restore, seeding: { seed } = {} } = snapshot;
  const className = snapshotClassOf(restore?.snapshotBackup?.spec);
  const first = findFirstClaim({ claims: restore?.claims ?? [], cluster, spec });
  // Without restoredTo, the claim is that of an earlier Cluster, whose server has run on it.
  const isFresh = cluster.status?.restoredTo !== undefined && snapshotNameOf(first?.spec);
  const name = seedNameOf(cluster);
  const wait = (actions: KubeWrite[]): InitialDataStep =>
    restoreStep("Restoring", `Taking VolumeSnapshot ${name} for the other members`, actions);
  const start = startOf(cluster);
  if (seed !== undefined) {
    if (seed.status?.creationTime !== undefined) return undefined;
    // A later cut could have the first member's identity.
    const isLate = now > (start ?? 0) + CUT_DEADLINE_MS;
    return wait(isLate ? planSnapshotDeletion(seed, "it is late, so the members clone") : []);
  }
  if (!isFresh || !first || className === undefined || spec.members === 1) return undefined;
  if (start === undefined) {
    const annotations = { [SEEDING_ANNOTATION]: formatTime(now) };
    return wait([annotationPatch(cluster, annotations, "the other members start from a snapshot")]);
  }
  if (now > start + CUT_DEADLINE_MS) return undefined;
  const request = { name, className, claimName: first.metadata.name };
  return wait([planSnapshotCreation(cluster, { ...request, clusterName: cluster.metadata.name })]);
}

/** Pure: steps 4 and 5. */
export function withSeeding(snapshot: ClusterSnapshot, plan: FullPlan): FullPlan {
  const { cluster, now, seeding } = snapshot;
  if (seeding === undefined) return plan;
  const name = seedNameOf(cluster);
  const unbound = seeding.claims.filter(({ spec, status }) =>
    snapshotNameOf(spec) === name && status?.phase !== "Bound"
  );
  const waits = unbound.filter(({ metadata }) =>
    now - (parseTime(metadata.creationTimestamp) ?? now) > PENDING_CLAIM_WARNING_MS
  ).map(({ metadata }) => ({
    reason: "PodPending" as const,
    message: `The volume claim ${metadata.name} is not created from VolumeSnapshot ${name} yet: ` +
      "see its Events. To clone that member instead, delete the claim and its Pod",
  }));
  const actions = [...plan.actions];
  if (awaitsSeed(snapshot, seeding)) actions.push(...planSeededClaims(snapshot, seeding, plan));
  else if (unbound.length === 0) actions.push(...planEnd(snapshot, seeding, plan));
  const recheckAfterMs = waits.length > 0 ? 5 * POLL_INTERVAL_MS : POLL_INTERVAL_MS;
  return { ...plan, actions, waits: [...waits, ...plan.waits ?? []], recheckAfterMs };
}

function planSeededClaims(
  { cluster }: ClusterSnapshot,
  { claims, seed }: SeedingObjects,
  { effective: { context, statefulSet } }: FullPlan,
): KubeWrite[] {
  if (seed?.status?.readyToUse !== true) return [];
  const first = findFirstClaim({ claims, cluster, spec: context.spec });
  const source = { name: seed.metadata.name, storageClassName: first?.spec.storageClassName };
  const writes: KubeWrite[] = [];
  for (let ordinal = 1; ordinal < context.spec.members; ordinal++) {
    const [claim] = renderMemberClaims(statefulSet, podName(cluster.metadata.name, ordinal));
    if (!claim || claims.some(({ metadata }) => metadata.name === claim.metadata.name)) continue;
    const object = { ...claim, spec: withSnapshotSource(claim.spec, source) };
    const reason = "the member starts from a copy of the restored volume";
    writes.push({ type: "create", resource: persistentVolumeClaims, object, reason });
  }
  return writes;
}

function planEnd(
  { cluster }: ClusterSnapshot,
  { seed }: SeedingObjects,
  plan: FullPlan,
): KubeWrite[] {
  const reason = "no member needs the seed any more";
  if (seed !== undefined) return planSnapshotDeletion(seed, reason);
  const isPatched = plan.actions.some(({ object }) => object === cluster);
  if (isPatched || cluster.status?.bootstrap?.at === undefined) return [];
  return [annotationPatch(cluster, { [SEEDING_ANNOTATION]: null }, reason)];
}
