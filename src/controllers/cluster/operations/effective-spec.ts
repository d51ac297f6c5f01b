// Computes the effective spec: the part of the desired spec that can be applied now.
//
// Some changes must wait for the agents: for example, a member must leave the group before its Pod
// is deleted. Other changes are impossible, such as another kind of volume or a downgrade. Such a
// change is never applied in part. The current value stays in effect, and the status explains why.

import { BACKUPS_DISABLED_MESSAGE } from "../../../api/backup/disabled.ts";
import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { runningRecloneOf } from "../../../api/cluster/reclone.ts";
import { createsEmptyDirs, MIN_MEMBERS_FOR_CLONE } from "../../../api/cluster/volume-move.ts";
import { serverImage } from "../../../api/names.ts";
import type { PodSpec, StatefulSet } from "../../../api/kinds.ts";
import { shortHash } from "../../../base/hash.ts";
import { deriveAcceptedSettings } from "./accepted-settings.ts";
import { keepClaimTemplates } from "./claim-templates.ts";
import { decideNativeForeignKeys } from "./foreign-keys.ts";
import { decideHeldEvents } from "./held-events.ts";
import { decideRequiredTls, decideUnverifiedSource } from "./lasting-defaults.ts";
import { planScaleDown } from "./scale-down.ts";
import { findMemberBlockingScaleUp } from "./scale-up.ts";
import { CLUSTER_DOMAIN_ENV_NAME } from "../render/containers.ts";
import { renderStatefulSet } from "../render/stateful-set.ts";
import type { RenderContext, RenderSettings } from "../render/context.ts";
import {
  describeCertificateSources,
  hasCertificateAuthority,
} from "../model/certificate-authority.ts";
import { hasDeletedClaim, hasEphemeralData } from "../model/claims.ts";
import { decideMaintenanceGate, type MaintenanceGate } from "../model/maintenance.ts";
import { chooseServerImageRepository } from "../model/repository.ts";
import { mustStartOnlyFirstMember } from "./restore-hold.ts";
import { planShutdown, type ShutdownStep } from "./stop.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { checkVersionChange, findWaitingVersionChange } from "./version-in-use.ts";

const ARCHIVE_WITHOUT_BACKUPS_WARNING =
  "spec.archive is set, but without Backups no point-in-time recovery is possible, " +
  `and archived binary logs are never pruned. ${BACKUPS_DISABLED_MESSAGE}`;

const UNKNOWN_TIME_ZONE_REFUSAL =
  "spec.maintenanceWindow.timeZone is unknown, so the window never " +
  "opens. Use an IANA name such as Europe/Berlin";

export type EffectiveSpecSettings = RenderSettings & {
  /** True if the operator was started without the `--mysql-server-image` flag. */
  readonly hasDefaultRepository?: boolean;
  readonly areBackupsDisabled?: boolean;
};

export type EffectiveSpec = {
  readonly context: RenderContext;
  /** For a settled Cluster, this is the existing StatefulSet. */
  readonly statefulSet: StatefulSet;
  /** A hash of everything that the rendered objects and their comparison depend on. */
  readonly renderInputs: string;
  /** One message, with its remedy, for each refused change. */
  readonly refusals: readonly string[];
  /**
   * A status message about the scale-down. Set while members that are to be removed are still in
   * the group.
   */
  readonly scaleDown?: string;
  /** Set while all members are stopping or stopped; describes the progress. */
  readonly stopping?: Pick<ShutdownStep, "reason" | "message">;
  /**
   * True if `spec.version` was changed in the middle of an upgrade, while the members run different
   * MySQL versions, and the operator has refused that change.
   */
  readonly isMidUpgrade?: boolean;
  /** A warning, set if spec.archive is configured while Backups are disabled. */
  readonly backupsDisabled?: string;
  readonly gate?: MaintenanceGate;
  /** `spec.version`, while it waits for the maintenance window. */
  readonly waitingVersion?: string;
};

export function computeEffectiveSpec(
  snapshot: ClusterSnapshot,
  spec: ClusterSpec,
  settings: EffectiveSpecSettings,
): EffectiveSpec {
  const { cluster } = snapshot;
  const running = ownedStatefulSet(snapshot);
  const refusals: string[] = [];
  const replicas = running?.spec.replicas ?? 0;
  const isEphemeral = hasEphemeralData(snapshot);
  const shutdown = planShutdown(snapshot, spec, replicas, isEphemeral);
  const stop = shutdown !== undefined && "replicas" in shutdown ? shutdown : undefined;
  if (shutdown !== undefined && "refusal" in shutdown) refusals.push(shutdown.refusal);
  // A lower `spec.members` has no effect while the Cluster is stopped, because members can be
  // removed from the group only while the group is running.
  const { bootstrap, members: knownMembers = 0, stopped } = cluster.status ?? {};
  const isStopped = bootstrap?.at !== undefined && (stop !== undefined || stopped !== undefined);
  const { members, message: scaleDown } = planScaleDown(
    snapshot,
    findMemberBlockingScaleUp(snapshot) === undefined ? spec.members : replicas,
    isStopped ? Math.max(replicas, knownMembers) : replicas,
  );
  const flag = settings.hasDefaultRepository ? undefined : settings.serverRepository;
  const repository = chooseServerImageRepository(snapshot, spec, flag);
  const gate = decideMaintenanceGate(snapshot);
  if (gate !== undefined && gate.window === undefined) refusals.push(UNKNOWN_TIME_ZONE_REFUSAL);
  const waiting = gate?.mayChangeVersion === false
    ? findWaitingVersionChange(snapshot, repository, spec.version)
    : undefined;
  const refused = checkVersionChange(snapshot, repository, spec.version, waiting !== undefined);
  if (refused !== undefined) refusals.push(refused.refusal);
  const kept = waiting ?? refused;
  const hasAuthority = hasCertificateAuthority(cluster, spec, running);
  const context = {
    cluster,
    spec: kept === undefined ? spec : { ...spec, version: kept.version },
    members,
    serverImage: kept?.image ?? serverImage(repository, spec.version),
    acceptedSettings: deriveAcceptedSettings(snapshot),
    nativeForeignKeys: decideNativeForeignKeys(snapshot, spec),
    requiresTls: decideRequiredTls(snapshot),
    unverifiedSource: decideUnverifiedSource(snapshot, spec),
    holdsEvents: decideHeldEvents(snapshot, spec),
    hasAuthority,
    certificateSources: describeCertificateSources(snapshot.pods, { hasAuthority, spec }),
    usesEmptyDir: createsEmptyDirs(running),
    hasEphemeralData: isEphemeral,
    forbidsEviction: (isEphemeral || hasDeletedClaim(snapshot)) &&
      Math.min(members, replicas) < MIN_MEMBERS_FOR_CLONE,
    // Keep the members' cluster domain, because their host names contain it.
    settings: {
      ...settings,
      clusterDomain: domainOf(running?.spec.template ?? snapshot.pods[0]) ?? settings.clusterDomain,
    },
  };
  const isFirstAlone = mustStartOnlyFirstMember(snapshot, replicas) ||
    (snapshot.startsOnlyFirstMember && replicas <= 1);
  const limit = stop?.replicas ?? (isFirstAlone ? 1 : undefined);
  const effective = {
    context,
    renderInputs: hashRenderInputs(snapshot, context, limit),
    refusals,
    ...(scaleDown !== undefined && stop === undefined && { scaleDown }),
    ...(stop !== undefined && { stopping: stop }),
    ...(refused?.isMidUpgrade && { isMidUpgrade: true }),
    ...(gate && { gate }),
    ...(waiting && !refused && { waitingVersion: spec.version }),
    ...(settings.areBackupsDisabled && spec.archive &&
      { backupsDisabled: ARCHIVE_WITHOUT_BACKUPS_WARNING }),
  };
  if (running && isSettled(snapshot, effective)) return { ...effective, statefulSet: running };
  const rendered = renderStatefulSet(context);
  const statefulSet = limit === undefined
    ? rendered
    : { ...rendered, spec: { ...rendered.spec, replicas: limit } };
  if (running === undefined) return { ...effective, statefulSet };
  const applicable = keepClaimTemplates(
    statefulSet,
    running,
    spec.volumeClaimTemplate.metadata.name,
  );
  return {
    ...effective,
    statefulSet: applicable.statefulSet,
    refusals: [...refusals, ...applicable.refusals],
  };
}

function hashRenderInputs(
  { live, overruled }: ClusterSnapshot,
  { cluster, ...context }: RenderContext,
  replicas: number | undefined,
): string {
  const versions = [...live.values()].map((
    { metadata },
  ) => [metadata.uid, metadata.resourceVersion]);
  return shortHash(
    JSON.stringify([cluster.metadata.uid, cluster.status?.bootstrap, context, replicas, versions, [
      ...overruled ?? [],
    ]]),
  );
}

/**
 * True if the supporting objects and the StatefulSet are known to match the rendered ones. They may
 * not after admission control has changed one. A reclone's Job needs the rendered Pod template.
 */
export const isSettled = (
  { cluster, overruled, settledInputs }: ClusterSnapshot,
  { renderInputs }: Pick<EffectiveSpec, "renderInputs">,
): boolean =>
  settledInputs === renderInputs && !overruled?.size && !runningRecloneOf(cluster.status);

function domainOf(pod: { readonly spec: PodSpec } | undefined): string | undefined {
  return pod?.spec.initContainers?.flatMap(({ env = [] }) => env)
    .find(({ name }) => name === CLUSTER_DOMAIN_ENV_NAME)?.value;
}
