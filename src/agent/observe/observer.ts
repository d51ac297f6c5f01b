// Combines the observations of the local server, the peers and the Cluster into the input of one
// decision (`Facts`). The local server is read before the peers. In the other order, a transaction
// committed between the two reads would look errant.

import { findRefusal } from "../../api/agent/fitness.ts";
import type { GroupRebootRecord } from "../../api/cluster/cluster.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { recoveryAccount } from "../../mysql/accounts/accounts.ts";
import { unionGtidSets } from "../../mysql/replication/gtid.ts";
import { type DataFacts, subtractGtids, subtractGtidSetsPairwise } from "../../mysql/queries.ts";
import { readRecoveryChannelCredentials } from "../../mysql/replication/recovery-credentials.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import {
  type ActionFailureHistory,
  addressOf,
  type ClusterFacts,
  type Facts,
  type GtidDifference,
  hasData,
  isPrimary,
  type LocalServerState,
  type OutageFacts,
  type PeerState,
  whyCannotApply,
} from "../decide/facts.ts";
import { findRunningGroup, type RunningGroup } from "../decide/group.ts";
import { podNameOf } from "../decide/recovery/outage.ts";
import { findDiscardedGtids, findDiscardedGtidsInOutage, listForcedReboots } from "./restarts.ts";
import type { ContextFields } from "../context.ts";
import type { ClusterResourceClient } from "./cluster.ts";
import type { DiskObserver } from "./disk.ts";
import type { LocalServerObserver } from "./local.ts";
import { parseAddress, type PeerObserver } from "./peers.ts";
import { addressOfOrdinal } from "../settings.ts";

type ObserverOptions = ContextFields<"identity" | "multiPrimary" | "open" | "clock" | "log"> & {
  readonly local: LocalServerObserver;
  readonly peers: PeerObserver;
  readonly cluster: ClusterResourceClient;
  readonly disk: Pick<DiskObserver, "poll">;
  /** GTID set of the backup restored to the volume, if any. @throws if that cannot be read */
  readonly readRestored: () => Promise<string | undefined>;
};

/** The state of the volumes, which the first member's agent checks before it creates the group. */
type BootstrapFacts = Pick<Facts, "claims" | "restored">;
type AccountCheck = Pick<GtidDifference, "accountsCurrent" | "hasPeersAccount">;

const VOLUME_CHECK_TTL_MS = 1_000;
const ACCOUNT_CHECK_TTL_MS = 2_000;
const LOGIN_TIMEOUT_MS = 2_000;

/** Collects the observed state that decide() takes as its input. */
export class ObservationCollector {
  readonly #options: ObserverOptions;
  readonly #self: Facts["self"];
  #cachedAccountCheck: { at: number; result: AccountCheck } | undefined;
  #cachedBootstrapFacts: { at: number; facts: BootstrapFacts } | undefined;
  /**
   * The server_uuid of the server in the Pod that has replaced this Pod. Undefined unless a new Pod
   * with this Pod's name has been detected.
   */
  #replacementUuid: string | undefined;

  constructor(options: ObserverOptions) {
    this.#options = options;
    const { identity, multiPrimary } = options;
    this.#self = {
      pod: identity.podName,
      ordinal: identity.ordinal,
      address: addressOfOrdinal(identity, identity.ordinal),
      addresses: Array.from({ length: MAX_MEMBERS }, (_, n) => addressOfOrdinal(identity, n)),
      clusterName: identity.clusterName,
      namespace: identity.namespace,
      multiPrimary,
    };
  }

  /**
   * Returns the part of the observed state that is available without a network request. It comes
   * from the last poll of the local server and from the cached Cluster resource.
   */
  localFacts(local: LocalServerState, history: ActionFailureHistory): Facts {
    const { clock, cluster, disk } = this.#options;
    return {
      disk: disk.poll(),
      now: clock.monotonic(),
      self: this.#self,
      local,
      peers: [],
      cluster: cluster.facts,
      history,
    };
  }

  /**
   * Collects the agent's full observed state, including the state of the peers. If `fresh` is set,
   * it reconnects to every peer. If `readCluster` is set, it rereads the Cluster from the API
   * server.
   * @throws only if `fresh` or `readCluster` is set
   */
  async allFacts(
    local: LocalServerState,
    history: ActionFailureHistory,
    request: { fresh: boolean; readCluster?: boolean; signal: AbortSignal },
  ): Promise<Facts> {
    const { cluster: reader, peers: observer } = this.#options;
    const cluster = request.readCluster === true ? await reader.read(request.signal) : reader.facts;
    const { self } = this.localFacts(local, history);
    const addresses = this.#peerAddresses(local, cluster);
    const [own, ...peers] = await observer.observe([self.address, ...addresses], request.fresh);
    const uuidAtOwnAddress = this.#resolveOwnAddress(local, own);
    const restarts = listForcedReboots({ cluster, local, peers });
    const relation = await this.#compareWithGroup(local, peers, cluster, restarts);
    const outage = cluster?.bootstrap.at === undefined
      ? undefined
      : await this.#compareMembers(local, peers, restarts);
    const before = await this.#bootstrapFacts(cluster, request);
    return {
      ...this.localFacts(local, history),
      uuidAtOwnAddress,
      cluster,
      peers,
      relation,
      outage,
      ...before,
    };
  }

  // Returns the server_uuid of the server that answers at this Pod's DNS name. A UUID other than
  // the local server's means that a new Pod has replaced this one. Such a UUID is remembered, and
  // is still returned while the new Pod is unreachable.
  #resolveOwnAddress(local: LocalServerState, own: PeerState | undefined): string | undefined {
    if (own?.reachable !== true) return this.#replacementUuid;
    const { uuid } = own.member;
    this.#replacementUuid = local.server === "up" && uuid !== local.member.uuid ? uuid : undefined;
    return uuid;
  }

  // The addresses of all other members in the spec, the group's view or the metadata. Addresses
  // outside this Cluster are dropped, so that the agent never contacts them.
  #peerAddresses(local: LocalServerState, cluster: ClusterFacts | undefined): string[] {
    const addresses = new Set(this.#self.addresses.slice(0, cluster?.members ?? 0));
    if (local.server === "up") {
      for (const row of local.member.members) if (row.host !== "") addresses.add(addressOf(row));
      for (const { address } of local.data?.metadata?.instances ?? []) addresses.add(address);
    }
    addresses.delete(this.#self.address);
    return [...addresses].filter((address) => this.#self.addresses.includes(address)).sort();
  }

  async #compareWithGroup(
    local: LocalServerState,
    peers: readonly PeerState[],
    cluster: ClusterFacts | undefined,
    restarts: readonly GroupRebootRecord[],
  ): Promise<GtidDifference | undefined> {
    const self = this.#self;
    const session = this.#options.local.session;
    const group = findRunningGroup({ peers });
    if (local.server !== "up" || local.data === undefined || session === undefined) {
      return undefined;
    }
    if (group.type !== "group") return undefined;
    const { uuid } = local.member;
    const { executed, received } = local.data;
    const mine = unionGtidSets(executed, received);
    // A secondary can pass its errant transactions on as a donor. That does not make them the group's.
    const intact = group.online.filter(({ address }) =>
      address === group.primary || !findRefusal("logs", podNameOf({ self }, address), cluster)
    );
    const theirs = unionGtidSets(...intact.flatMap(({ data }) => [data.executed, data.received]));
    try {
      const gaps = await Promise.all(
        group.online.map(({ data }) => subtractGtids(session, data.purged, executed)),
      );
      const sets = { uuid, pod: self.pod, mine, theirs };
      const discarded = await findDiscardedGtids(session, sets, restarts);
      return {
        errant: discarded || await subtractGtids(session, mine, theirs),
        isDiscarded: discarded !== "",
        missing: await subtractGtids(session, theirs, mine),
        // `gaps` has one entry per ONLINE member: the transactions that the local server needs but
        // that member has purged. If any entry is empty, report nothing as purged. One complete
        // donor is enough, because distributed recovery tries each donor in turn.
        purged: gaps.includes("") ? "" : gaps[0] ?? "",
        ...await this.#checkAccounts(group),
      };
    } catch (error) {
      this.#options.log.debug("cannot compare GTID sets with the group", {
        err: describeError(error),
      });
      return undefined;
    }
  }

  async #compareMembers(
    local: LocalServerState,
    peers: readonly PeerState[],
    restarts: readonly GroupRebootRecord[],
  ): Promise<OutageFacts | undefined> {
    const { identity, local: { session }, log } = this.#options;
    if (local.server !== "up" || local.data === undefined || session === undefined) {
      return undefined;
    }
    if (findRunningGroup({ peers }).type !== "none") return undefined;
    const holding = (address: string, uuid: string, data: DataFacts) => {
      if (!hasData(data)) return [];
      const all = unionGtidSets(data.executed, data.received);
      // Count a server's received transactions only if the server can still apply them. A server
      // cannot apply them after its applier has failed. Nor can it after its GTID set was reset for
      // a clone: the transactions are then still listed as received, but are gone.
      const canApply = whyCannotApply(data) === "" && data.executed !== "";
      const gtids = canApply ? all : unionGtidSets(data.executed);
      return [{ address, uuid, all, gtids }];
    };
    const holdings = [
      ...holding(addressOfOrdinal(identity, identity.ordinal), local.member.uuid, local.data),
      ...peers.flatMap((peer) =>
        peer.reachable ? holding(peer.address, peer.member.uuid, peer.data) : []
      ),
    ].toSorted((a, b) => a.address < b.address ? -1 : 1); // by ordinal, which is always one digit
    try {
      const sets = holdings.map(({ all }) => all);
      const servers = holdings.map(({ address, all: mine, uuid }) => (
        { uuid, pod: podNameOf({ self: this.#self }, address), mine }
      ));
      const discarded = await findDiscardedGtidsInOutage(session, servers, restarts);
      const held = holdings.map(({ gtids }) => gtids);
      const beyond = (await subtractGtidSetsPairwise(session, sets, held))
        .map((row, i) => row.map((own, j) => i === j ? own : discarded[i] || own));
      const judged = holdings.map((one, i) => ({ ...one, isDiscarded: discarded[i] !== "" }));
      return { holdings: judged, beyond, ...await compareExecuted(session, local.data, peers) };
    } catch (error) {
      log.debug("cannot compare the members' GTID sets", { err: describeError(error) });
      return undefined;
    }
  }

  // Whether the stored passwords of the distributed recovery accounts still work. The check logs in
  // to the primary with the local server's recovery account. It also logs in to the local server
  // with each peer's recovery account.
  async #checkAccounts(group: RunningGroup): Promise<AccountCheck> {
    const { clock, identity, local, peers } = this.#options;
    const cached = this.#cachedAccountCheck;
    if (cached !== undefined && clock.monotonic() - cached.at < ACCOUNT_CHECK_TTL_MS) {
      return cached.result;
    }
    const members = group.online.map(({ address }) => peers.sessionOf(address));
    const ours = local.session && await readRecoveryChannelCredentials(local.session);
    const theirs = await Promise.all(
      members.map((session) => session && readRecoveryChannelCredentials(session)),
    );
    const logins = theirs.map((login): [Endpoint, Login | undefined] => [identity.local, login]);
    // The group lists a primary that has died until it is expelled, and may have other primaries.
    const primaries = group.online.filter(({ member }) => isPrimary(member)).map((one) =>
      one.address
    );
    const primary = primaries.find((one) => one === group.primary) ?? primaries[0] ?? group.primary;
    if (primary !== undefined) logins.push([parseAddress(primary), ours]);
    const refused = await Promise.all(
      logins.map(([server, login]) => this.#isRefused(server, login)),
    );
    const hasPeersAccount = group.online.some(({ member }) =>
      recoveryAccount(member.serverId).user === ours?.user
    );
    const result = {
      accountsCurrent: !refused.includes(true),
      ...hasPeersAccount && { hasPeersAccount },
    };
    this.#cachedAccountCheck = { at: clock.monotonic(), result };
    return result;
  }

  async #isRefused(server: Endpoint, login: Login | undefined): Promise<boolean> {
    if (login === undefined) return false;
    const { clock, open } = this.#options;
    const timeouts = { connectTimeoutMs: LOGIN_TIMEOUT_MS, queryTimeoutMs: LOGIN_TIMEOUT_MS };
    try {
      const session = await open({ server, login, ...timeouts, clock });
      session.close();
      return false;
    } catch (error) {
      return sqlErrno(error) === ACCESS_DENIED; // only this error means a wrong password
    }
  }

  /** Checks the volumes for existing or restored data. Undefined if any part cannot be read. */
  async #bootstrapFacts(
    cluster: ClusterFacts | undefined,
    request: { fresh: boolean; signal: AbortSignal },
  ): Promise<BootstrapFacts | undefined> {
    const { cluster: reader, identity, log, readRestored } = this.#options;
    if (cluster === undefined || cluster.bootstrap.at !== undefined) return undefined;
    if (identity.ordinal !== 0) return undefined;
    const now = this.#options.clock.monotonic();
    const cached = this.#cachedBootstrapFacts;
    if (!request.fresh && cached !== undefined && now - cached.at < VOLUME_CHECK_TTL_MS) {
      return cached.facts;
    }
    try {
      const claims = await reader.claims(cluster, request.signal);
      const facts = { claims, restored: await readRestored() };
      this.#cachedBootstrapFacts = { at: now, facts };
      return facts;
    } catch (error) {
      log.debug("cannot check the volumes for existing data", { err: describeError(error) });
      return undefined;
    }
  }
}

/**
 * Repeats the GTID checks that MySQL Shell makes before a reboot from complete outage. In these
 * checks, a server has a transaction only if it has executed it, not if it has merely received it.
 */
async function compareExecuted(
  session: Session,
  local: DataFacts,
  peers: readonly PeerState[],
): Promise<Pick<OutageFacts, "unapplied" | "lackPurged">> {
  const reachable = peers.filter((peer) => peer.reachable);
  const executed = [local.executed, ...reachable.map(({ data }) => data.executed)];
  const [received, purged] = await subtractGtidSetsPairwise(
    session,
    [local.received, local.purged],
    executed,
  );
  return {
    unapplied: received?.[0] ?? "",
    lackPurged: reachable.filter((_, i) => purged?.[i + 1] !== "").map(({ address }) => address),
  };
}
