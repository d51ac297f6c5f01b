// Pure: which role labels and which primary Service follow from one observation. Roles are written from a view with a
// majority only; whoever has none takes his own label away and touches nothing else.

import { podName } from "../../api/names.ts";
import type { Role } from "../../api/labels.ts";
import type { MemberFacts } from "../../mysql/queries.ts";
import type { AgentAction } from "./actions.ts";
import {
  type Facts,
  isOnline,
  isPrimary,
  isRegistered,
  type LocalView,
  MAX_AGE_MS,
  primariesOf,
  speaksForAll,
} from "./facts.ts";
import { type Identity, podOfMember } from "../settings.ts";

export type RolePlan = {
  /** Role label by Pod; null: none. Pods that are not in it are left alone. */
  readonly labels: ReadonlyMap<string, Role | null>;
  /** The UUID of the member that a Pod's role is for. */
  readonly servers?: ReadonlyMap<string, string>;
  /** Set: the primary Service must select this Pod, unless a newer view has moved it on. */
  readonly primary?: { readonly pod: string; readonly viewId: string };
  /** No primary is ONLINE: an election may make this server the next one. */
  readonly mayBeNext?: boolean;
};

export type RoleInput = {
  readonly now: number;
  readonly local: LocalView;
  readonly identity: Identity;
  /** The creation of the group is recorded; before that nobody gets a role. */
  readonly recorded: boolean;
  /** spec.members, as far as it is known. */
  readonly members: number;
};

export function decideRoles(input: RoleInput): RolePlan {
  const { identity, local, now, recorded } = input;
  const own = (role: Role | null): RolePlan => ({ labels: new Map([[identity.podName, role]]) });
  if (local.server !== "up" || now - local.at > MAX_AGE_MS) return own(null);
  const { member } = local;
  if (!isOnline(member) || !recorded) return own(null);
  if (!isPrimary(member)) {
    return { ...own("secondary"), mayBeNext: primariesOf(member).length === 0 };
  }
  // In multi-primary the first of them speaks for all.
  if (!speaksForAll(member)) return own("primary");
  return {
    ...rolesOfView(member, input),
    primary: { pod: identity.podName, viewId: member.viewId },
  };
}

function rolesOfView(
  member: MemberFacts,
  input: RoleInput,
): Pick<RolePlan, "labels" | "servers"> {
  const { identity, members } = input;
  const labels = new Map<string, Role | null>();
  const servers = new Map<string, string>();
  for (let ordinal = 0; ordinal < members; ordinal++) {
    labels.set(podName(identity.clusterName, ordinal), null);
  }
  for (const row of member.members) {
    const pod = podOfMember(identity, row);
    if (pod === undefined) continue;
    const role = row.role === "PRIMARY" ? "primary" : "secondary";
    labels.set(pod, row.state === "ONLINE" ? role : null);
    servers.set(pod, row.uuid);
  }
  return { labels, servers };
}

/** The waits of a primary that the metadata lacks, with peers and without. */
const UNREGISTERED = ["ForeignData", "WaitingForPrimary"];

/**
 * The member's role for the archive. A primary keeps taking writes, and so keeps archiving, while
 * its metadata is damaged or the Cluster is paused.
 */
export function decideArchiveRole(
  { cluster, local }: Pick<Facts, "cluster" | "local">,
  decision: AgentAction,
): "primary" | "secondary" | undefined {
  if (local.server !== "up" || !isOnline(local.member)) return undefined;
  if (!isPrimary(local.member)) return "secondary";
  const recorded = cluster?.bootstrap.groupName;
  const lacksOnlyMetadata = decision.type === "wait" && UNREGISTERED.includes(decision.reason) &&
    !isRegistered(local.data?.metadata, local.member.uuid);
  const isOnlyPaused = decision.type === "idle" && cluster?.paused === true &&
    local.member.expelledIn === undefined;
  const isOwnGroup = recorded !== undefined && local.data?.groupName === recorded;
  const takesWrites = decision.type === "steady" ||
    isOwnGroup && (lacksOnlyMetadata || isOnlyPaused);
  return speaksForAll(local.member) && takesWrites ? "primary" : undefined;
}
