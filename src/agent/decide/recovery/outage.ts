// Pure: assesses a complete outage. It determines which server has which transactions, and which
// members are missing. It also chooses the seed: the server from whose data the group is rebooted.
// The GTID sets have already been compared by MySQL (see `Facts.outage`).
//
// A majority of the members is not enough for a safe reboot. Members acknowledge a transaction once
// it is in their memory. After a power failure the transaction may therefore be on only one disk,
// and that disk may belong to the missing member.

import { findRefusal } from "../../../api/agent/fitness.ts";
import { podName } from "../../../api/names.ts";
import { describePlanCost, type RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import {
  hasExclusionMark,
  withoutExclusionMarks,
} from "../../../mysql/replication/exclusion-mark.ts";
import { countTransactions, subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { withoutRebootRecords } from "../../../mysql/replication/reboot-record.ts";
import type { AdminApiMetadata, DataFacts, MemberFacts } from "../../../mysql/queries.ts";
import {
  type ClusterFacts,
  type Facts,
  isInMetadata,
  type OutageFacts,
  stateOf,
  whyCannotApply,
} from "../facts.ts";
import { withPlanHash } from "./recovery-plan.ts";

type Server = { readonly address: string; readonly member: MemberFacts; readonly data: DataFacts };

export type OutageAssessment = OutageFacts & {
  /**
   * Index in `holdings` of the seed, the server from which the group would be rebooted. Undefined
   * if no reachable server belongs to the group.
   */
  readonly seed: number | undefined;
  readonly isSeedDamaged: boolean;
  /** Addresses of the servers that could crash in the new group, and take its quorum with them. */
  readonly keptOut: readonly string[];
  /** Whether the seed has every transaction that any reachable server has. */
  readonly complete: boolean;
  /** Members whose data cannot be inspected: they are unreachable, or their volume was replaced. */
  readonly absent: readonly { readonly address: string; readonly why: "silent" | "replaced" }[];
  /** Servers that cannot apply transactions they have received, with the applier's error. */
  readonly cannotApply: readonly { readonly name: string; gtids: string; conflict: string }[];
  /** Servers that are still in a group, or are starting Group Replication. */
  readonly stillInGroup: readonly string[];
  /** Servers in ERROR, whose Group Replication threads may still be running. */
  readonly leaving: readonly string[];
};

/**
 * A server may be unable to apply the transactions it has received although the replication applier
 * reports no error. The agent then reports this text as the cause.
 */
const GTID_RESET_CAUSE = "its GTID set was reset";

/** Assesses the outage. Returns undefined until the servers' GTID sets have been compared. */
export function assessOutage(facts: Facts, cluster: ClusterFacts): OutageAssessment | undefined {
  const { outage } = facts;
  if (outage === undefined) return undefined;
  const servers = serversOf(facts);
  // All agents must choose the same seed, so what an outage removes from the status does not count.
  const evidence = { ...cluster, errantMembers: [], damagedMembers: [], primary: undefined };
  const distrust = ({ address }: Server): number =>
    Number(findRefusal("seed", podNameOf(facts, address), evidence) !== undefined);
  // Two agents can see different marks or backlogs. The Lease and MySQL Shell's locks on every
  // member then let only one of them reboot.
  const rank = (server: Server): number =>
    4 * distrust(server) + 2 * Number(server.data.damage !== undefined) +
    Number(subtractGtidSets(server.data.received, server.data.executed) !== "");
  const candidates = outage.holdings.flatMap((holding, index) => {
    const server = servers.find(({ address }) => address === holding.address);
    return server !== undefined && belongsToGroup(server, facts, cluster)
      ? [{ index, server }]
      : [];
  }).toSorted((a, b) => rank(a.server) - rank(b.server));
  const completeSeed = candidates.find(({ index }) =>
    outage.beyond.every((row) => row[index] === "")
  );
  const hasConflict = ({ server }: (typeof candidates)[0]) => Number(server.data.conflict !== "");
  const best = completeSeed ??
    candidates.toSorted((a, b) =>
      rankExclusion(outage, a.index) - rankExclusion(outage, b.index) ||
      countLost(outage, a.index) - countLost(outage, b.index) || hasConflict(a) - hasConflict(b)
    )[0];
  const copies = completeSeed === undefined ? candidates : [completeSeed];
  const isSeedIntact = best !== undefined && best.server.data.damage === undefined &&
    distrust(best.server) === 0;
  return {
    ...outage,
    isSeedDamaged: best?.server.data.damage !== undefined,
    keptOut: servers.filter((server) =>
      server !== best?.server &&
      (server.data.crashesOnApply || isSeedIntact && mayCrashOnJoin(server.data))
    ).map(({ address }) => address),
    seed: best?.index,
    complete: completeSeed !== undefined,
    absent: absentMembers(facts, cluster, copies.map(({ server }) => server.data.metadata)),
    cannotApply: servers.flatMap(({ address, data }) => {
      const index = outage.holdings.findIndex((holding) => holding.address === address);
      const gtids = outage.beyond[index]?.[index] ?? "";
      return gtids === "" ? [] : [{
        name: podNameOf(facts, address),
        gtids,
        conflict: whyCannotApply(data) || GTID_RESET_CAUSE,
      }];
    }),
    stillInGroup: servers.filter(({ member, data }) => !isOutsideGroup(member, data))
      .map(({ address, member }) => `${podNameOf(facts, address)} (${stateOf(member)})`),
    leaving: servers.filter(({ member }) => stateOf(member) === "ERROR")
      .map(({ address }) => podNameOf(facts, address)),
  };
}

/** True if the server is damaged, or has aborted and has not passed a page check since. */
export function mayCrashOnJoin({ damage, pageCheck }: DataFacts): boolean {
  return damage !== undefined || pageCheck === "requested";
}

/** The Pod name for an address, or the address itself if it is not one of this Cluster's. */
export function podNameOf({ self }: Pick<Facts, "self">, address: string): string {
  const ordinal = self.addresses.indexOf(address);
  return ordinal < 0 ? address : podName(self.clusterName, ordinal);
}

/** The recovery plan for a reboot from the seed's data, for the user to approve. */
export function planReboot(
  facts: Facts,
  outage: OutageAssessment,
  cluster: ClusterFacts,
): RecoveryPlan {
  const { absent, beyond, holdings, seed = 0 } = outage;
  const present = holdings.map(({ address, gtids }, index) => {
    const surplus = beyond[index]?.[seed] ?? "";
    const name = podNameOf(facts, address);
    const extra = surplus === "" ? {} : { beyond: surplus };
    if (index === seed) return { name, fate: "Seed" as const, gtids, ...extra };
    if (surplus === "") return { name, fate: "Rejoin" as const, gtids };
    // The plan itself marks this member. That must not change the hash, or an interrupted reboot
    // would need another approval.
    const unmarked = withoutExclusionMarks(surplus) || surplus;
    return {
      name,
      fate: "Diverges" as const,
      gtids: withoutExclusionMarks(gtids),
      beyond: unmarked,
    };
  });
  const absentEntries = absent.map(({ address, why }) => {
    const name = podNameOf(facts, address);
    const stopped = why === "replaced" || cluster.stopped.includes(name);
    return { name, fate: "Absent" as const, stopped };
  });
  const fates = {
    action: "RestartGroup" as const,
    seed: podNameOf(facts, holdings[seed]?.address ?? ""),
    members: [...present, ...absentEntries].toSorted((a, b) => a.name < b.name ? -1 : 1),
  };
  const plan = outage.isSeedDamaged ? { ...fates, cost: describeDamagedSeed(fates) } : fates;
  // Nor must the record that the plan writes on the seed change the hash.
  const members = plan.members.map((one) =>
    one.fate === "Seed" ? { ...one, gtids: withoutRebootRecords(one.gtids) } : one
  );
  return { ...withPlanHash({ ...plan, members }), ...plan };
}

function describeDamagedSeed(plan: Omit<RecoveryPlan, "hash">): string {
  const leftOut = plan.members.filter(({ fate }) => fate === "Absent" || fate === "Diverges");
  const names = leftOut.map(({ name }) => name).join(", ");
  const risk = names && `, and ${names} may have the only intact copy of the data`;
  return `The seed ${plan.seed} is damaged${risk}. ${describePlanCost({ hash: "", ...plan })}`;
}

function serversOf({ local, peers, self }: Facts): Server[] {
  const localServer = local.server === "up" && local.data !== undefined
    ? [{ address: self.address, member: local.member, data: local.data }]
    : [];
  return [...localServer, ...peers.filter((peer) => peer.reachable)];
}

function isOutsideGroup(member: MemberFacts, data: DataFacts): boolean {
  const state = stateOf(member);
  return (state === "OFFLINE" || state === "ERROR") && data.starting !== "atBoot";
}

// Whether the server belongs to this Cluster's group, according to the server's own InnoDB Cluster
// metadata. That metadata must have this Cluster's name, the group name from status.bootstrap, and
// an entry for the server.
function belongsToGroup({ data, member }: Server, { self }: Facts, cluster: ClusterFacts): boolean {
  const { clusters = [] } = data.metadata ?? {};
  const recorded = cluster.bootstrap.groupName;
  return isInMetadata(data.metadata, member.uuid) &&
    clusters.some(({ name, groupName }) =>
      name === self.clusterName && (recorded === undefined || recorded === groupName)
    );
}

/**
 * Above zero for a server that an earlier plan excluded. Such a server is the last choice as the
 * seed. It hides the loss of the group's later transactions, because it has the same GTIDs.
 */
function rankExclusion({ beyond, holdings }: OutageFacts, index: number): number {
  return holdings[index]?.isDiscarded ? 2 : Number(beyond[index]?.some(hasExclusionMark));
}

/**
 * How many transactions would be lost if the group were rebooted from the server with the index
 * `seed`. A lost transaction is counted once for each server that has it.
 */
function countLost({ beyond }: OutageFacts, seed: number): number {
  return beyond.reduce(
    (sum, row) => sum + countTransactions(withoutRebootRecords(row[seed] ?? "")),
    0,
  );
}

// Lists the members whose data cannot be inspected. Members are identified by server_uuid, because
// an address may now belong to a new, empty server.
function absentMembers(
  facts: Facts,
  cluster: ClusterFacts,
  copies: readonly (AdminApiMetadata | undefined)[],
): OutageAssessment["absent"] {
  const servers = serversOf(facts);
  const absent = new Map<string, "silent" | "replaced">();
  for (const { address, uuid } of copies.flatMap((copy) => copy?.instances ?? [])) {
    const found = servers.some((server) =>
      server.member.uuid === uuid && server.address === address
    );
    if (found) continue;
    const answers = servers.some((server) => server.address === address);
    absent.set(address, answers ? "replaced" : "silent");
  }
  // Also check the addresses that the metadata does not list. A server joins the group before MySQL
  // Shell adds it to the metadata, so an unlisted server may have been a member.
  for (const address of facts.self.addresses.slice(0, cluster.members)) {
    if (!servers.some((server) => server.address === address)) absent.set(address, "silent");
  }
  return [...absent].map(([address, why]) => ({ address, why }));
}
