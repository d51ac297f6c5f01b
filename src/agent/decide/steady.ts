// Pure: what a member does that is ONLINE in the majority and known to the metadata. A ladder like the others, first match
// wins, so one thing at a time; under the Lease it is decided once more, and after a failure it waits. To add a rung: a
// function here that is named by its situation, the action's type in CHORES (actions.ts), its work in act/perform.ts.

import { type AgentAction, wait } from "./actions.ts";
import {
  addressOf,
  type Facts,
  isClosed,
  isPrimary,
  ownRow,
  speaksForAll,
  type UpView,
} from "./facts.ts";
import { nameOf } from "./recovery/outage.ts";

/** The next thing to do for a healthy member. */
export function decideSteady(facts: Facts, local: UpView): AgentAction {
  return queueIsFromBeforeItCame(local) ??
    unlessHeld(memberIsToLeave(facts, local), facts) ??
    unlessHeld(anotherPrimaryIsWanted(facts, local), facts) ??
    memberIsNamedByItsAddress(facts, local) ??
    agentsWouldBeLockedOut(local) ??
    { type: "steady" };
}

/** Address of the member that this agent is to make the primary, even if that is held. */
export function wantedSwitchover(facts: Facts, local: UpView): string | undefined {
  const wanted = [memberIsToLeave(facts, local), anotherPrimaryIsWanted(facts, local)]
    .flatMap((action) => action?.type === "set-primary" ? action.to : []);
  return wanted.find((to) => isForced(facts, to)) ?? wanted[0];
}

/** Whether the user wants a switchover to that address whatever it interrupts. */
export function isForced(facts: Facts, to: string): boolean {
  const { switchover, wantedPrimary } = facts.cluster ?? {};
  return wantedPrimary === nameOf(facts, to) && switchover?.forcedTo === wantedPrimary;
}

// The finding SwitchoverBlocked says why (tasks/switchover-check.ts).
function unlessHeld(action: AgentAction | undefined, facts: Facts): AgentAction | undefined {
  if (action?.type !== "set-primary") return action;
  if (isForced(facts, action.to)) return { ...action, force: true };
  const isHeld = facts.history.isSwitchoverHeld || facts.cluster?.switchover?.schemasDiffer;
  return isHeld ? undefined : action;
}

// The guard (act/guard.ts) lets clients in when that is applied.
function queueIsFromBeforeItCame({ member }: UpView): AgentAction | undefined {
  const { queued = 0 } = ownRow(member) ?? {};
  if (!isClosed(member) || queued === 0) return undefined;
  return wait(
    "Recovering",
    "the member is ONLINE and still applies what the group wrote before; it lets no clients in until then",
  );
}

// The highest ordinals go, one at a time; whoever is there goes only while all who stay are. The first who takes writes
// sees to it, and hands over before it goes itself.
function memberIsToLeave({ cluster, self }: Facts, local: UpView): AgentAction | undefined {
  const { data, member } = local;
  if (cluster?.bootstrap.at === undefined || cluster.members === 0) return undefined;
  if (!speaksForAll(member)) return undefined;
  const known = data?.metadata?.instances.map(({ address }) => address) ?? [];
  const address = self.addresses.slice(cluster.members).findLast((one) => known.includes(one));
  if (address === undefined) return undefined;
  const stay = self.addresses.slice(0, cluster.members);
  const online = isThere(local, address);
  if (online && !stay.every((one) => isThere(local, one))) return undefined;
  const [to = ""] = stay.filter((one) => isThere(local, one));
  const isOwn = address === self.address;
  if (isOwn && !self.multiPrimary) return { type: "set-primary", to };
  return { type: "remove-member", address, via: isOwn ? to : self.address, online };
}

function anotherPrimaryIsWanted(facts: Facts, local: UpView): AgentAction | undefined {
  const { cluster, self } = facts;
  const { heir, wantedPrimary } = cluster ?? {};
  if (self.multiPrimary) return undefined;
  if (!isPrimary(local.member)) {
    return heir === self.pod ? { type: "set-primary", to: self.address } : undefined;
  }
  if (wantedPrimary === undefined) return undefined;
  const to = self.addresses.find((address) => nameOf(facts, address) === wantedPrimary);
  if (to === undefined || to === self.address || !isThere(local, to)) return undefined;
  return { type: "set-primary", to };
}

function isThere({ member }: UpView, address: string): boolean {
  return member.members.some((row) => row.state === "ONLINE" && addressOf(row) === address);
}

// So create-cluster names the first one; add-instance gives the others their Pods' names, and goes first. Another name is a person's.
function memberIsNamedByItsAddress(
  { cluster }: Facts,
  { data, member }: UpView,
): AgentAction | undefined {
  const entry = data?.metadata?.instances.find(({ uuid }) => uuid === member.uuid);
  if (cluster?.bootstrap.at === undefined || entry === undefined) return undefined;
  const online = member.members.filter(({ state }) => state === "ONLINE").length;
  if (online < cluster.members) return undefined;
  return entry.label === entry.address ? { type: "set-label" } : undefined;
}

function agentsWouldBeLockedOut({ data, member }: UpView): AgentAction | undefined {
  return data?.expires && isPrimary(member) ? { type: "keep-account" } : undefined;
}
