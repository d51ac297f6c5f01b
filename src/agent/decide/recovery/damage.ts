// Pure: replaces the data of a damaged member, one whose volume has the damage mark. It needs no
// approval, because an intact and fit member has all of its transactions. Without such a member,
// the damaged one stays in service.

import { findRefusal } from "../../../api/agent/fitness.ts";
import { podName } from "../../../api/names.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { type AgentAction, wait } from "../actions.ts";
import {
  addressOf,
  type Facts,
  isInView,
  type ReachablePeer,
  type RunningServer,
  type ServerWithData,
} from "../facts.ts";
import { findRunningGroup, type RunningGroup } from "../group.ts";
import { podNameOf } from "./outage.ts";
import { isKnownUnfit, startRepair } from "./repair.ts";

/** If the local server is damaged, the ONLINE peers whose data can replace its own. */
export function listIntactDonors(
  facts: Facts,
  { data: own }: RunningServer,
  { online }: RunningGroup,
): ReachablePeer[] {
  if (own?.damage === undefined) return [];
  return online.filter(({ address, data }) =>
    data.pageCheck === undefined && !isKnownUnfit(facts, address) &&
    subtractGtidSets(own.executed, data.executed, data.received) === "" &&
    subtractGtidSets(own.received, data.executed, data.received) === ""
  );
}

/** Delays the join of a damaged server while a member that may be intact cannot be a donor yet. */
export function waitForIntactDonor(
  facts: Facts,
  { data }: ServerWithData,
  { online, view }: RunningGroup,
): AgentAction | undefined {
  const isDecided = (address: string): boolean =>
    online.some((peer) =>
      peer.address === address && (peer.data.damage !== undefined || !peer.data.pageCheck)
    );
  const pending = view.map(addressOf).find((address) => !isDecided(address));
  if (data.damage === undefined || pending === undefined) return undefined;
  return wait(
    "WaitingForPeers",
    `this member is damaged, and waits until ${podNameOf(facts, pending)}, which may be intact, ` +
      "is ONLINE, answers and has checked its pages",
  );
}

/** The server without an applier error that its damage explains. A conflict means other rows. */
export function withoutDamageSymptoms(local: ServerWithData): ServerWithData {
  if (local.data.conflict !== "") return local;
  const { lastApplierError: _last, data: { applierError: _now, ...data }, ...server } = local;
  return { ...server, data };
}

/**
 * The next step of a damaged ONLINE member: a switchover if it is the primary, and otherwise
 * leaving the group. `donors` replaces the observed peers for callers that have none.
 */
export function decideDamagedExit(
  facts: Facts,
  local: RunningServer,
  donors: readonly string[] = listDonorsInView(facts, local),
): AgentAction | undefined {
  const { cluster, self } = facts;
  if (local.data?.damage === undefined || cluster?.bootstrap.at === undefined) return undefined;
  // A clone would erase what only this member has, so its plan needs an approval.
  if (local.drift?.errant || isUnfitBeyondDamage(facts)) return undefined;
  const isIntact = (address: string): boolean =>
    address !== self.address && donors.includes(address) && !isKnownUnfit(facts, address);
  const next = startRepair(facts, local, { type: "leave-group" }, isIntact);
  return typeof next === "string" ? undefined : next;
}

/** Whether the local server's data may be wrong, or the only right one, apart from its damage. */
export function isUnfitBeyondDamage({ cluster, self }: Facts): boolean {
  return findRefusal("clone", self.pod, cluster, { isDamaged: false }) !== undefined;
}

/** A restore loses writes, so it is advised only if no other member can be intact. */
export function adviceForDamage(
  self: { readonly clusterName: string; readonly podName: string },
  cluster: Facts["cluster"],
): string {
  const isEveryMemberDamaged = cluster !== undefined &&
    Array.from({ length: cluster.members }, (_, ordinal) => podName(self.clusterName, ordinal))
      .every((pod) => pod === self.podName || cluster.damagedMembers?.includes(pod));
  const advice = isEveryMemberDamaged
    ? "No member is intact, so rebuild the table or restore a backup"
    : "The agents repair this with a clone once an intact member is ONLINE. They need help only " +
      "if this member's mysqld keeps failing to start";
  return `${advice}; see deploy/docs/troubleshooting.md#pagesdamaged`;
}

function listDonorsInView(facts: Facts, local: RunningServer): string[] {
  const group = findRunningGroup(facts);
  return (group.type === "group" ? listIntactDonors(facts, local, group) : [])
    .filter(({ member }) => isInView(local.member, member.uuid)).map(({ address }) => address);
}
