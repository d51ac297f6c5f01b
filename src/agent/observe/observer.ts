// Puts the observations together to the facts of one decision. The own server is read before the peers:
// a transaction that both have can then never look like one that only the own server has.

import type { RestartRecord } from "../../api/cluster/cluster.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { unionGtidSets } from "../../mysql/replication/gtid.ts";
import {
  compareGtids,
  type DataFacts,
  readRecoveryLogin,
  subtractGtids,
} from "../../mysql/queries.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import {
  addressOf,
  type ClusterFacts,
  type DataRelation,
  type Facts,
  hasData,
  type History,
  type LocalView,
  type OutageFacts,
  type PeerView,
} from "../decide/facts.ts";
import { evaluateGroup, type ExistingGroup } from "../decide/group.ts";
import { abandoned } from "./restarts.ts";
import type { Uses } from "../context.ts";
import type { ClusterReader } from "./cluster.ts";
import type { DiskObserver } from "./disk.ts";
import type { LocalObserver } from "./local.ts";
import { parseAddress, type PeerObserver } from "./peers.ts";
import { addressOfOrdinal } from "../settings.ts";

type ObserverOptions = Uses<"identity" | "multiPrimary" | "open" | "clock" | "log"> & {
  readonly local: LocalObserver;
  readonly peers: PeerObserver;
  readonly cluster: ClusterReader;
  readonly disk: Pick<DiskObserver, "look">;
  /** GTID set of the backup that was restored to the volume, if one was. @throws when that is not known */
  readonly readRestored: () => Promise<string | undefined>;
};

/** What only the first member needs to know, and only until the group exists. */
type BeforeGroup = Pick<Facts, "claims" | "restored">;

const CLAIMS_EVERY_MS = 1_000;
const ACCOUNTS_EVERY_MS = 2_000;
const LOGIN_MS = 2_000;

/** All that an agent can know. */
export class Observer {
  readonly #options: ObserverOptions;
  readonly #self: Facts["self"];
  #accountsTried: { at: number; current: boolean } | undefined;
  #beforeGroupRead: { at: number; facts: BeforeGroup } | undefined;
  /** The server of another Pod that has the own name. */
  #successor: string | undefined;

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

  /** Facts without asking anybody but the own server. */
  light(local: LocalView, history: History): Facts {
    const { clock, cluster, disk } = this.#options;
    return {
      disk: disk.look(),
      now: clock.monotonic(),
      self: this.#self,
      local,
      peers: [],
      cluster: cluster.facts,
      history,
    };
  }

  /** Everything a decision may need; `fresh`: every peer anew. @throws only if fresh, or to read the Cluster */
  async full(
    local: LocalView,
    history: History,
    how: { fresh: boolean; readCluster?: boolean; signal: AbortSignal },
  ): Promise<Facts> {
    const { cluster: reader, peers: observer } = this.#options;
    const cluster = how.readCluster === true ? await reader.read(how.signal) : reader.facts;
    const { self } = this.light(local, history);
    const addresses = this.#peerAddresses(local, cluster);
    const [own, ...peers] = await observer.look([self.address, ...addresses], how.fresh);
    const named = this.#whoIsNamed(local, own);
    const relation = await this.#relation(local, peers, cluster?.restarts ?? []);
    const outage = cluster?.bootstrap.at === undefined
      ? undefined
      : await this.#outage(local, peers, cluster.restarts);
    const before = await this.#beforeGroup(cluster, how);
    return { ...this.light(local, history), named, cluster, peers, relation, outage, ...before };
  }

  // A successor that does not answer for a moment is one still.
  #whoIsNamed(local: LocalView, own: PeerView | undefined): string | undefined {
    if (own?.reachable !== true) return this.#successor;
    const { uuid } = own.member;
    this.#successor = local.server === "up" && uuid !== local.member.uuid ? uuid : undefined;
    return uuid;
  }

  // Every possible member: by the spec, by the group's view, by the metadata. The last two may
  // name servers of another Cluster, which are never asked.
  #peerAddresses(local: LocalView, cluster: ClusterFacts | undefined): string[] {
    const addresses = new Set(this.#self.addresses.slice(0, cluster?.members ?? 0));
    if (local.server === "up") {
      for (const row of local.member.members) if (row.host !== "") addresses.add(addressOf(row));
      for (const { address } of local.data?.metadata?.instances ?? []) addresses.add(address);
    }
    addresses.delete(this.#self.address);
    return [...addresses].filter((address) => this.#self.addresses.includes(address)).sort();
  }

  async #relation(
    local: LocalView,
    peers: readonly PeerView[],
    restarts: readonly RestartRecord[],
  ): Promise<DataRelation | undefined> {
    const session = this.#options.local.session;
    const group = evaluateGroup({ peers });
    if (local.server !== "up" || local.data === undefined || session === undefined) {
      return undefined;
    }
    if (group.type !== "group") return undefined;
    const { uuid } = local.member;
    const { executed, received } = local.data;
    const mine = unionGtidSets(executed, received);
    const theirs = unionGtidSets(
      ...group.online.flatMap(({ data }) => [data.executed, data.received]),
    );
    try {
      const gaps = await Promise.all(
        group.online.map(({ data }) => subtractGtids(session, data.purged, executed)),
      );
      return {
        errant: await abandoned(session, { uuid, mine, theirs }, restarts) ||
          await subtractGtids(session, mine, theirs),
        missing: await subtractGtids(session, theirs, mine),
        // One donor that has everything is enough: the server tries one after the other.
        purged: gaps.includes("") ? "" : gaps[0] ?? "",
        accountsCurrent: await this.#accountsCurrent(group),
      };
    } catch (error) {
      this.#options.log.debug("data not compared", { err: describeError(error) });
      return undefined;
    }
  }

  async #outage(
    local: LocalView,
    peers: readonly PeerView[],
    restarts: readonly RestartRecord[],
  ): Promise<OutageFacts | undefined> {
    const { identity, local: { session }, log } = this.#options;
    if (local.server !== "up" || local.data === undefined || session === undefined) {
      return undefined;
    }
    if (evaluateGroup({ peers }).type !== "none") return undefined;
    const holding = (address: string, uuid: string, data: DataFacts) => {
      if (!hasData(data)) return [];
      const all = unionGtidSets(data.executed, data.received);
      // What its applier failed at it cannot bring into a group, nor what comes after that. A server whose
      // GTID set was reset for a clone still lists what it once received, and has none of it to apply.
      const canApply = data.conflict === "" && data.executed !== "";
      const gtids = canApply ? all : unionGtidSets(data.executed);
      return [{ address, uuid, all, gtids }];
    };
    const holdings = [
      ...holding(addressOfOrdinal(identity, identity.ordinal), local.member.uuid, local.data),
      ...peers.flatMap((peer) =>
        peer.reachable ? holding(peer.address, peer.member.uuid, peer.data) : []
      ),
    ].toSorted((a, b) => a.address < b.address ? -1 : 1); // at most nine: as the ordinals are
    try {
      const sets = holdings.map(({ all }) => all);
      const theirs = unionGtidSets(...sets);
      const givenUp = await Promise.all(
        holdings.map(({ all: mine, uuid }) => abandoned(session, { uuid, mine, theirs }, restarts)),
      );
      const held = holdings.map(({ gtids }) => gtids);
      const beyond = (await compareGtids(session, sets, held))
        .map((row, i) => row.map((own, j) => i === j ? own : givenUp[i] || own));
      return { holdings, beyond, ...await compareExecuted(session, local.data, peers) };
    } catch (error) {
      log.debug("members not compared", { err: describeError(error) });
      return undefined;
    }
  }

  // Both directions, as the servers themselves will log in: mine at the primary, the members' here.
  async #accountsCurrent(group: ExistingGroup): Promise<boolean> {
    const { clock, identity, local, peers } = this.#options;
    const known = this.#accountsTried;
    if (known !== undefined && clock.monotonic() - known.at < ACCOUNTS_EVERY_MS) {
      return known.current;
    }
    const members = group.online.map(({ address }) => peers.sessionOf(address));
    const ours = local.session && await readRecoveryLogin(local.session);
    const theirs = await Promise.all(
      members.map((session) => session && readRecoveryLogin(session)),
    );
    const logins = theirs.map((login): [Endpoint, Login | undefined] => [identity.local, login]);
    if (group.primary !== undefined) logins.push([parseAddress(group.primary), ours]);
    const refused = await Promise.all(
      logins.map(([server, login]) => this.#isRefused(server, login)),
    );
    const current = !refused.includes(true);
    this.#accountsTried = { at: clock.monotonic(), current };
    return current;
  }

  async #isRefused(server: Endpoint, login: Login | undefined): Promise<boolean> {
    if (login === undefined) return false;
    const { clock, open } = this.#options;
    const limits = { connectTimeoutMs: LOGIN_MS, queryTimeoutMs: LOGIN_MS };
    try {
      const session = await open({ server, login, ...limits, clock });
      session.close();
      return false;
    } catch (error) {
      return sqlErrno(error) === ACCESS_DENIED; // anything else says nothing about the password
    }
  }

  /** Nothing is known if any of it cannot be read. */
  async #beforeGroup(
    cluster: ClusterFacts | undefined,
    how: { fresh: boolean; signal: AbortSignal },
  ): Promise<BeforeGroup | undefined> {
    const { cluster: reader, identity, log, readRestored } = this.#options;
    if (cluster === undefined || cluster.bootstrap.at !== undefined) return undefined;
    if (identity.ordinal !== 0) return undefined;
    const now = this.#options.clock.monotonic();
    const known = this.#beforeGroupRead;
    if (!how.fresh && known !== undefined && now - known.at < CLAIMS_EVERY_MS) return known.facts;
    try {
      const claims = await reader.claims(cluster, how.signal);
      const facts = { claims, restored: await readRestored() };
      this.#beforeGroupRead = { at: now, facts };
      return facts;
    } catch (error) {
      log.debug("volumes not looked at", { err: describeError(error) });
      return undefined;
    }
  }
}

/** What MySQL Shell checks by executed transactions alone before it reboots from the local server. */
async function compareExecuted(
  session: Session,
  local: DataFacts,
  peers: readonly PeerView[],
): Promise<Pick<OutageFacts, "unapplied" | "lackPurged">> {
  const reachable = peers.filter((peer) => peer.reachable);
  const executed = [local.executed, ...reachable.map(({ data }) => data.executed)];
  const [received, purged] = await compareGtids(session, [local.received, local.purged], executed);
  return {
    unapplied: received?.[0] ?? "",
    lackPurged: reachable.filter((_, i) => purged?.[i + 1] !== "").map(({ address }) => address),
  };
}
