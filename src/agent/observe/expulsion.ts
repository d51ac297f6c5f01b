// Detects that the group has expelled the local server before the server itself notices. A member
// that is cut off from one peer, or was frozen, is expelled, but for another 3 to 5 s it still
// reports ONLINE with quorum. It would serve stale reads while a new primary accepts writes. So the
// agent queries the peers in the background, and more often when it suspects an expulsion.

import { type MemberFacts, readMember } from "../../mysql/queries.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import { addressOf, isInView, isOnline, provesExpulsion, stateOf } from "../decide/facts.ts";
import { openPeer, type PeerOptions } from "./peers.ts";

/** Interval between queries to each peer while an expulsion is suspected. */
const SUSPICION_POLL_MS = 100;
/**
 * Without a suspicion, one peer is queried per interval, in rotation. About one expelled server in
 * twenty has seen no peer as UNREACHABLE beforehand, and serves stale reads until this query.
 */
const ROUTINE_POLL_MS = 500;
/**
 * The group suspects a server after 5 s of silence. A gap this long between two observations means
 * that the local server may have been frozen for that long.
 */
const MAX_OBSERVATION_GAP_MS = 3_000;
/** Minimum duration of a suspicion. It must be longer than opening a connection takes. */
const MIN_SUSPICION_MS = 3_000;
/** How long a peer's confirmation of membership is valid. */
const CONFIRMATION_TTL_MS = 1_000;
/** How long to wait for a confirmation. It may never come: a name may resolve to a non-member. */
const CONFIRMATION_TIMEOUT_MS = 2_500;

type Peer = { session?: Session | undefined; isQuerying: boolean; answeredAt: number };

/** Asks the peers whether the local server is still a member of the group. */
export class ExpulsionObserver {
  readonly #options: PeerOptions;
  readonly #peers = new Map<string, Peer>();
  #observedAt = -Infinity;
  #suspectedAt = -Infinity;
  #confirmedAt = -Infinity;
  #onlineSince: number | undefined;
  #proof: MemberFacts | undefined;
  #isSuspected = false;

  constructor(options: PeerOptions) {
    this.#options = options;
  }

  /** True while an expulsion is suspected and there are peers to query. */
  get isSuspected(): boolean {
    return this.#isSuspected;
  }

  /**
   * True while this member must stay fenced: no peer has recently confirmed its membership, and the
   * timeout has not passed.
   */
  get awaitsConfirmation(): boolean {
    const now = this.#options.clock.monotonic();
    const isWithinTimeout = this.#onlineSince !== undefined &&
      now - this.#onlineSince < CONFIRMATION_TIMEOUT_MS;
    return this.isSuspected && isWithinTimeout && now - this.#confirmedAt > CONFIRMATION_TTL_MS;
  }

  /**
   * Takes a fresh observation of the local server and adds `expelledIn` if a peer has shown an
   * expulsion. Starts the queries that are due, without waiting for them.
   */
  check(member: MemberFacts): MemberFacts {
    const now = this.#options.clock.monotonic();
    const hasUnreachablePeer = member.members.some(({ state }) => state === "UNREACHABLE");
    if (hasUnreachablePeer || now - this.#observedAt > MAX_OBSERVATION_GAP_MS) {
      this.#suspectedAt = now;
    }
    this.#observedAt = now;
    this.#onlineSince = isOnline(member) ? this.#onlineSince ?? now : undefined;
    const isSuspected = now - this.#suspectedAt < MIN_SUSPICION_MS ||
      this.#confirmedAt < this.#suspectedAt;
    const isMember = stateOf(member) === "ONLINE";
    this.#isSuspected = isMember && isSuspected && member.members.length > 1;
    if (isMember) this.#queryPeers(member, isSuspected);
    else this.close();
    if (this.#proof === undefined || !provesExpulsion(member, this.#proof)) return member;
    return { ...member, expelledIn: this.#proof.viewId };
  }

  /** Closes all sessions to peers. */
  close(): void {
    for (const { session } of this.#peers.values()) session?.close();
    this.#peers.clear();
  }

  #queryPeers(member: MemberFacts, all: boolean): void {
    const now = this.#options.clock.monotonic();
    const addresses = member.members.filter(({ uuid }) => uuid !== member.uuid).map(addressOf);
    for (const [address, peer] of this.#peers) {
      if (addresses.includes(address)) continue;
      peer.session?.close();
      this.#peers.delete(address);
    }
    const turn = Math.round(now / ROUTINE_POLL_MS) % addresses.length;
    const everyMs = all ? SUSPICION_POLL_MS : ROUTINE_POLL_MS - SUSPICION_POLL_MS;
    for (const address of all ? addresses : addresses.slice(turn, turn + 1)) {
      const peer = this.#peers.get(address) ?? { isQuerying: false, answeredAt: -Infinity };
      this.#peers.set(address, peer);
      if (!peer.isQuerying && now - peer.answeredAt >= everyMs) {
        void this.#queryPeer(address, peer, member);
      }
    }
  }

  // Never throws. A peer that does not answer raises a suspicion: the network may be partitioned,
  // and the local server may be expelled before it sees that peer as UNREACHABLE.
  async #queryPeer(address: string, peer: Peer, member: MemberFacts): Promise<void> {
    const { clock } = this.#options;
    peer.isQuerying = true;
    try {
      if (peer.session?.broken !== false) peer.session = await openPeer(address, this.#options);
      const peerView = await readMember(peer.session);
      if (provesExpulsion(member, peerView)) this.#proof = peerView;
      else if (isOnline(peerView) && isInView(peerView, member.uuid)) {
        this.#confirmedAt = clock.monotonic();
      }
    } catch (error) {
      peer.session?.close();
      const isUnreachable = !(error instanceof SqlError && error.alive);
      if (isUnreachable && this.#peers.get(address) === peer) this.#suspectedAt = clock.monotonic();
    }
    if (this.#peers.get(address) !== peer) peer.session?.close(); // removed during the query
    peer.isQuerying = false;
    peer.answeredAt = clock.monotonic();
  }
}
