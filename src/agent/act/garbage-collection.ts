// Gives a server the group's kind of garbage collection before Group Replication starts on it (see
// mysql/config/garbage-collection.ts). The group itself is the only record of that choice, so it
// holds through upgrades, replaced volumes and a recreated Cluster.

import { describeError } from "../../base/errors.ts";
import {
  decideRequiredCollection,
  persistPreemptiveCollection,
  readPreemptiveCollection,
} from "../../mysql/config/garbage-collection.ts";
import type { Session } from "../../mysql/session.ts";
import { stopGroupReplication } from "../../mysql/statements.ts";
import type { AgentAction } from "../decide/actions.ts";
import type { Facts } from "../decide/facts.ts";
import { findRunningGroup } from "../decide/group.ts";
import { mustStopBeforeRejoin } from "../decide/join.ts";
import { type PeerConnectionOptions, withPeerSession } from "../observe/peers.ts";
import { type ActionDependencies, requireServerUp } from "./call.ts";

type Dependencies = PeerConnectionOptions & Pick<ActionDependencies, "local" | "log">;

export const STARTING_ACTIONS: ReadonlySet<AgentAction["type"]> = new Set([
  "create-cluster",
  "reboot-cluster",
  "add-instance",
  "rejoin-instance",
  "start-group-replication",
]);

/** Pure: the value with which a group starts. `own` is the current value of its first server. */
export function decideCollectionAtGroupStart(
  type: "create-cluster" | "reboot-cluster",
  { cluster, self }: Pick<Facts, "cluster" | "self">,
  own: boolean,
): boolean {
  const required = cluster?.groupReplication && decideRequiredCollection(cluster.groupReplication);
  return required ?? (type === "create-cluster" ? !self.multiPrimary : own);
}

/**
 * Never throws, because the values are usually equal already. If they are not, the group rejects
 * the server, and the action is retried.
 */
export async function alignGarbageCollection(
  { type }: AgentAction,
  facts: Facts,
  dependencies: Dependencies,
): Promise<void> {
  if (!STARTING_ACTIONS.has(type)) return;
  const warn = (error: unknown): void =>
    dependencies.log.warn("cannot set the garbage collection", { err: describeError(error) });
  await dependencies.local.withSession(async (session) => {
    const own = await readPreemptiveCollection(session);
    if (own === undefined) return;
    const wanted = type === "create-cluster" || type === "reboot-cluster"
      ? decideCollectionAtGroupStart(type, facts, own)
      : await readFromGroup(facts, dependencies) ?? own;
    if (wanted !== own) {
      if (mustStopBeforeRejoin(requireServerUp(facts))) await stopGroupReplication(session);
      await persistPreemptiveCollection(session, wanted);
    }
    if (type !== "reboot-cluster") return;
    // In a reboot, MySQL Shell also rejoins the other members.
    const align = async (peer: Session): Promise<void> => {
      const theirs = await readPreemptiveCollection(peer);
      if (theirs === !wanted) await persistPreemptiveCollection(peer, wanted);
    };
    const peers = facts.peers.filter(({ reachable }) => reachable);
    await Promise.all(
      peers.map(({ address }) => withPeerSession(address, dependencies, align).catch(warn)),
    );
  }).catch(warn);
}

/** Returns undefined if no group is running. */
async function readFromGroup(
  facts: Facts,
  dependencies: Dependencies,
): Promise<boolean | undefined> {
  const group = findRunningGroup(facts);
  const [member] = group.type === "group" ? group.online : [];
  if (member === undefined) return undefined;
  return await withPeerSession(member.address, dependencies, readPreemptiveCollection) ?? false;
}
