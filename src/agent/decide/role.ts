// Pure: derives the Pods' role labels and the target of the primary Service from one observation.
// Only a member with quorum assigns roles. A member without quorum removes its own Pod's role label
// and changes nothing else.

import { podName } from "../../api/names.ts";
import type { MemberRole } from "../../api/labels.ts";
import type { MemberFacts } from "../../mysql/queries.ts";
import type { AgentAction } from "./actions.ts";
import {
  type Facts,
  isCoordinatingPrimary,
  isInMetadata,
  isOnline,
  isPrimary,
  type LocalServerState,
  MAX_OBSERVATION_AGE_MS,
  primariesOf,
} from "./facts.ts";
import { type Identity, podNameOfMember } from "../settings.ts";

export type RoleLabelPlan = {
  /** Role label by Pod name; null removes the label. Pods that are not listed stay unchanged. */
  readonly labels: ReadonlyMap<string, MemberRole | null>;
  /** For each Pod name, the server_uuid of the MySQL server that is expected to run in that Pod. */
  readonly servers?: ReadonlyMap<string, string>;
  /**
   * The Pod that the primary Service must select, and the ID of the Group Replication view in which
   * that Pod is the primary. The agent does not overwrite a selector that was set for a newer view.
   */
  readonly primary?: { readonly pod: string; readonly viewId: string };
  /** True if no primary is ONLINE, so this server may be elected next. */
  readonly mayBeElected?: boolean;
};

export type RoleLabelInput = {
  readonly now: number;
  readonly local: LocalServerState;
  readonly identity: Identity;
  /** Whether status.bootstrap records the group. No Pod gets a role before that. */
  readonly recorded: boolean;
  /** The last known value of spec.members. */
  readonly members: number;
};

export function decideRoleLabels(input: RoleLabelInput): RoleLabelPlan {
  const { identity, local, now, recorded } = input;
  const labelOwnPod = (role: MemberRole | null): RoleLabelPlan => ({
    labels: new Map([[identity.podName, role]]),
  });
  if (local.server !== "up" || now - local.at > MAX_OBSERVATION_AGE_MS) return labelOwnPod(null);
  const { member } = local;
  if (!isOnline(member) || !recorded) return labelOwnPod(null);
  if (!isPrimary(member)) {
    return { ...labelOwnPod("secondary"), mayBeElected: primariesOf(member).length === 0 };
  }
  // During a multi-primary upgrade, the newer members are read-only, which only they can see.
  if (member.hasMixedVersions && primariesOf(member).length > 1) {
    const all = isCoordinatingPrimary(member) ? [...rolesOfMembers(member, input).labels] : [];
    const lost = all.filter(([, role]) => role === null);
    return {
      labels: new Map([...lost, [
        identity.podName,
        member.superReadOnly ? "secondary" : "primary",
      ]]),
    };
  }
  // In multi-primary mode, only the primary whose host name sorts first labels the other Pods.
  if (!isCoordinatingPrimary(member)) return labelOwnPod("primary");
  return {
    ...rolesOfMembers(member, input),
    primary: { pod: identity.podName, viewId: member.viewId },
  };
}

function rolesOfMembers(
  member: MemberFacts,
  input: RoleLabelInput,
): Pick<RoleLabelPlan, "labels" | "servers"> {
  const { identity, members } = input;
  const labels = new Map<string, MemberRole | null>();
  const servers = new Map<string, string>();
  for (let ordinal = 0; ordinal < members; ordinal++) {
    labels.set(podName(identity.clusterName, ordinal), null);
  }
  for (const row of member.members) {
    const pod = podNameOfMember(identity, row);
    if (pod === undefined) continue;
    const role = row.role === "PRIMARY" ? "primary" : "secondary";
    labels.set(pod, row.state === "ONLINE" ? role : null);
    servers.set(pod, row.uuid);
  }
  return { labels, servers };
}

/** The reasons with which a primary waits if the InnoDB Cluster metadata lacks it. */
const UNREGISTERED_REASONS = ["ForeignData", "MetadataDamaged", "WaitingForPrimary"];

/**
 * The member's role, as used by the binary log archiver. A primary keeps the role "primary" even
 * while the Cluster is paused or the InnoDB Cluster metadata is damaged. It still accepts writes
 * then, and those writes must be archived.
 */
export function roleForBinlogArchiving(
  { cluster, local }: Pick<Facts, "cluster" | "local">,
  decision: AgentAction,
): "primary" | "secondary" | undefined {
  if (local.server !== "up" || !isOnline(local.member)) return undefined;
  if (!isPrimary(local.member)) return "secondary";
  const recorded = cluster?.bootstrap.groupName;
  const lacksOnlyMetadata = decision.type === "wait" &&
    UNREGISTERED_REASONS.includes(decision.reason) &&
    !isInMetadata(local.data?.metadata, local.member.uuid);
  const isOnlyPaused = decision.type === "idle" && cluster?.paused === true &&
    local.member.expelledIn === undefined;
  const isOwnGroup = recorded !== undefined && local.data?.groupName === recorded;
  const takesWrites = decision.type === "steady" ||
    isOwnGroup && (lacksOnlyMetadata || isOnlyPaused);
  return isCoordinatingPrimary(local.member) && takesWrites ? "primary" : undefined;
}
