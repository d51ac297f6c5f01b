// From what the spec asks for to what may be asked of a Cluster that already runs. Pure.
//
// Some changes need the agents' help (leaving the group before a Pod goes) or cannot be made at all (another kind of
// volume, an older version). They are not carried out half: the live value stays, and a sentence says so until the spec
// is put back.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { serverImage } from "../../../api/names.ts";
import type { StatefulSet } from "../../../api/kinds.ts";
import { BACKUPS_DISABLED } from "../../backup/availability.ts";
import { firstDifference } from "../../write/difference.ts";
import { asMade } from "./expand-volumes.ts";
import { membersWhileLeaving } from "./scale-down.ts";
import { DOMAIN_VARIABLE } from "../render/containers.ts";
import { renderStatefulSet } from "../render/stateful-set.ts";
import type { RenderContext, RenderSettings } from "../render/context.ts";
import { chooseRepository, renderedImageOf } from "./repository.ts";
import { startsFirstMemberAlone } from "./restore/in-place.ts";
import { planShutdown, type Stop } from "./stop.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";
import { upgradeObstacles, versionsOf, whyNotTo } from "./upgrade-mysql.ts";

const ARCHIVE_WITHOUT_BACKUPS = "Without Backups, spec.archive allows no point-in-time recovery " +
  `and is never pruned. ${BACKUPS_DISABLED}`;

export type SettleSettings = RenderSettings & {
  /** The operator was given no --mysql-server-image. */
  readonly hasDefaultRepository?: boolean;
  readonly areBackupsDisabled?: boolean;
};

export type Settled = {
  readonly context: RenderContext;
  readonly statefulSet: StatefulSet;
  /** Changes that are not made, as sentences with what to do. */
  readonly refusals: readonly string[];
  /** Members that the spec wants no longer and that are still there. */
  readonly leaving?: string;
  /** All are to stop, and how far that is. */
  readonly stopping?: Pick<Stop, "reason" | "message">;
  /** Some members already run a version from which there is no way to the wanted one. */
  readonly isBetweenVersions?: boolean;
  /** A warning: the spec has an archive, and there can be no Backup to replay it on. */
  readonly backupsDisabled?: string;
};

export function settleSpec(
  snapshot: ClusterSnapshot,
  spec: ClusterSpec,
  settings: SettleSettings,
): Settled {
  const { cluster } = snapshot;
  const running = ownStatefulSet(snapshot);
  const refusals: string[] = [];
  const replicas = running?.spec.replicas ?? 0;
  const shutdown = planShutdown(snapshot, spec, replicas);
  const stop = shutdown !== undefined && "replicas" in shutdown ? shutdown : undefined;
  if (shutdown !== undefined && "refusal" in shutdown) refusals.push(shutdown.refusal);
  // Who is stopped belongs to the group all the same, and can leave it only when the others are there.
  const { bootstrap, members: knownMembers = 0, stopped } = cluster.status ?? {};
  const isResting = bootstrap?.at !== undefined && (stop !== undefined || stopped !== undefined);
  const { members, message: leaving } = membersWhileLeaving(
    snapshot,
    spec.members,
    isResting ? Math.max(replicas, knownMembers) : replicas,
  );
  const flag = settings.hasDefaultRepository ? undefined : settings.serverRepository;
  const wantedImage = serverImage(chooseRepository(snapshot, spec, flag), spec.version);
  const kept = keepVersion(snapshot, { running, version: spec.version, wantedImage });
  if (kept !== undefined) refusals.push(kept.refusal);
  const context = {
    cluster,
    spec: kept === undefined ? spec : { ...spec, version: versionOf(kept.image) },
    members,
    serverImage: kept?.image ?? wantedImage,
    // The members know each other by it.
    settings: { ...settings, clusterDomain: domainOf(running) ?? settings.clusterDomain },
  };
  const rendered = renderStatefulSet(context);
  const limit = stop?.replicas ?? (startsFirstMemberAlone(snapshot, replicas) ? 1 : undefined);
  const settled = {
    context,
    statefulSet: limit === undefined
      ? rendered
      : { ...rendered, spec: { ...rendered.spec, replicas: limit } },
    refusals,
    ...(leaving !== undefined && stop === undefined && { leaving }),
    ...(stop !== undefined && { stopping: stop }),
    ...(kept?.isBetweenVersions && { isBetweenVersions: true }),
    ...(settings.areBackupsDisabled && spec.archive &&
      { backupsDisabled: ARCHIVE_WITHOUT_BACKUPS }),
  };
  return keepClaims(settled, running);
}

/** The image that stays, because there is no way from what runs to the wanted version; undefined: there is. */
function keepVersion(
  { cluster, reports }: ClusterSnapshot,
  { running, version, wantedImage }: {
    readonly running: StatefulSet | undefined;
    readonly version: string;
    readonly wantedImage: string;
  },
): { image: string; refusal: string; isBetweenVersions: boolean } | undefined {
  const image = renderedImageOf(running);
  const isSame = image === undefined || versionOf(image) === versionOf(wantedImage);
  if (isSame || cluster.status?.bootstrap === undefined) return undefined;
  const ran = versionsOf(reports.values());
  const from = ran.length > 0 ? ran : [versionOf(image)];
  const why = whyNotTo(version, from, upgradeObstacles(reports.values()));
  if (why === undefined) return undefined;
  const refusal = `spec.version ${version}: ${why}. They keep ${image}; ` +
    `set spec.version to ${versionOf(image)} again`;
  return { image, refusal, isBetweenVersions: ran.length > 1 };
}

/** Claim templates can never change: the live ones are sent, and a difference is refused. */
function keepClaims(settled: Settled, running: StatefulSet | undefined): Settled {
  if (running === undefined) return settled;
  const { volumeClaimTemplates: wanted = [], ...spec } = settled.statefulSet.spec;
  const { volumeClaimTemplates: live = [] } = running.spec;
  const same = asMade(wanted, live);
  const change = firstDifference({ template: same }, { template: live });
  // One that was taken away.
  const difference = change ??
    firstDifference({ labels: labelsOf(live) }, { labels: labelsOf(wanted) });
  const refusal = difference &&
    `spec.volumeClaimTemplate: the volumes of a running Cluster can only become larger ` +
      `(${difference}); put the old value back`;
  const templates = change === undefined ? same : live;
  return {
    ...settled,
    statefulSet: {
      ...settled.statefulSet,
      spec: templates.length === 0 ? spec : { ...spec, volumeClaimTemplates: templates },
    },
    refusals: refusal === undefined ? settled.refusals : [...settled.refusals, refusal],
  };
}

function labelsOf(templates: NonNullable<StatefulSet["spec"]["volumeClaimTemplates"]>): object {
  return templates.map(({ metadata }) => metadata?.labels ?? {});
}

function domainOf(statefulSet: StatefulSet | undefined): string | undefined {
  return statefulSet?.spec.template.spec.initContainers?.flatMap(({ env = [] }) => env)
    .find(({ name }) => name === DOMAIN_VARIABLE)?.value;
}

/** The tag: what stands after the last colon of the last part, without a digest. */
function versionOf(image: string): string {
  const last = image.split("@")[0]?.split("/").at(-1) ?? "";
  return last.split(":")[1] ?? "";
}
