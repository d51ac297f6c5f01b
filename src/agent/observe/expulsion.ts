// Detects that the group has expelled the local server before the server itself notices. The group
// can expel a member that was frozen, or that has lost its connection to even one peer. The
// expelled member still reports ONLINE with quorum for another 3 to 5 s. It would serve stale reads
// meanwhile, as a new primary accepts writes. So the agent queries the peers in the background, and
// does so more often when it suspects an expulsion.

import { type MemberFacts, readMemberFacts } from "../../mysql/queries.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import { SqlError } from "../../mysql/session.ts";
import { addressOf, isInView, isOnline, provesExpulsion, stateOf } from "../decide/facts.ts";
import { openPeerSession, type PeerConnectionOptions } from "./peers.ts";

/** Interval between queries to each peer while an expulsion is suspected. */
const FAST_POLL_INTERVAL_MS = 100;
/**
 * Interval between queries to the peers while no expulsion is suspected. Each query goes to the
 * next peer in turn.
 *
 * These queries catch expulsions that come without warning. The usual warning is that the local
 * server sees a peer as UNREACHABLE, but that sign is missing in about one expulsion in twenty. The
 * expelled server would then keep serving stale reads.
 */
const NORMAL_POLL_INTERVAL_MS = 500;
/**
 * If two observations of the local server are further apart than this, the agent suspects that the
 * server was expelled. The server may have been suspended in between, and the group starts to expel
 * a member after 5 s of silence.
 */
const MAX_OBSERVATION_GAP_MS = 3_000;
/**
 * Once the agent suspects that the local server was expelled, it polls the peers rapidly for at
 * least this long. The value must exceed the time needed to connect to a peer.
 */
const MIN_SUSPICION_MS = 3_000;
/** How long the agent trusts a peer's confirmation that the local server is still in the group. */
const CONFIRMATION_TTL_MS = 1_000;
/**
 * How long to wait for a peer to confirm that the local server is in the group. The timeout is
 * needed because a confirmation may never come, for example if a peer's DNS name resolves to a
 * server outside the group.
 */
const CONFIRMATION_TIMEOUT_MS = 2_500;

type Peer = { readonly session: KeptSession; isQuerying: boolean; answeredAt: number };

/** Asks the peers whether the local server is still a member of the group. */
export class ExpulsionObserver {
  readonly #options: PeerConnectionOptions;
  readonly #peers = new Map<string, Peer>();
  #observedAt = -Infinity;
  #suspectedAt = -Infinity;
  #confirmedAt = -Infinity;
  #onlineSince: number | undefined;
  #proof: MemberFacts | undefined;
  #isSuspected = false;

  constructor(options: PeerConnectionOptions) {
    this.#options = options;
  }

  /** True while an expulsion is suspected and there are peers to query. */
  get isSuspected(): boolean {
    return this.#isSuspected;
  }

  /**
   * True while this member must keep refusing clients because it may have been expelled. That ends
   * when a peer confirms its membership, or after CONFIRMATION_TIMEOUT_MS.
   */
  get awaitsConfirmation(): boolean {
    const now = this.#options.clock.monotonic();
    const isWithinTimeout = this.#onlineSince !== undefined &&
      now - this.#onlineSince < CONFIRMATION_TIMEOUT_MS;
    return this.isSuspected && isWithinTimeout && now - this.#confirmedAt > CONFIRMATION_TTL_MS;
  }

  /**
   * Returns the given observation of the local server, with `expelledIn` set if a peer has shown
   * that the server was expelled. Also starts any peer queries that are due, without waiting for
   * them.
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
    for (const { session } of this.#peers.values()) session.close();
    this.#peers.clear();
  }

  #queryPeers(member: MemberFacts, all: boolean): void {
    const now = this.#options.clock.monotonic();
    const addresses = member.members.filter(({ uuid }) => uuid !== member.uuid).map(addressOf);
    for (const [address, peer] of this.#peers) {
      if (addresses.includes(address)) continue;
      peer.session.close();
      this.#peers.delete(address);
    }
    const turn = Math.round(now / NORMAL_POLL_INTERVAL_MS) % addresses.length;
    const everyMs = all ? FAST_POLL_INTERVAL_MS : NORMAL_POLL_INTERVAL_MS - FAST_POLL_INTERVAL_MS;
    for (const address of all ? addresses : addresses.slice(turn, turn + 1)) {
      const unknown = { session: new KeptSession(), isQuerying: false, answeredAt: -Infinity };
      const peer = this.#peers.getOrInsert(address, unknown);
      if (!peer.isQuerying && now - peer.answeredAt >= everyMs) {
        void this.#queryPeer(address, peer, member);
      }
    }
  }

  // Queries one peer, and never throws. If the peer does not answer, the agent suspects an
  // expulsion. The reason is that in a network partition, the group can expel the local server
  // before that server marks any peer as UNREACHABLE.
  async #queryPeer(address: string, peer: Peer, member: MemberFacts): Promise<void> {
    const { clock } = this.#options;
    peer.isQuerying = true;
    try {
      const session = await peer.session.get(() => openPeerSession(address, this.#options));
      const peerView = await readMemberFacts(session);
      if (provesExpulsion(member, peerView)) this.#proof = peerView;
      else if (isOnline(peerView) && isInView(peerView, member.uuid)) {
        this.#confirmedAt = clock.monotonic();
      }
    } catch (error) {
      peer.session.close();
      const isUnreachable = !(error instanceof SqlError && error.alive);
      if (isUnreachable && this.#peers.get(address) === peer) this.#suspectedAt = clock.monotonic();
    }
    peer.isQuerying = false;
    peer.answeredAt = clock.monotonic();
  }
}
