// Tracks which transactions the other members, the peer site and the binary log archive already
// have. They are called readers, because they may still need to read this member's binary logs.
// Every agent tracks them, because any member can become a recovery donor or the primary.
//
// If a reader does not answer, its last known GTID set is used. GTID sets only grow, so an outdated
// set can cause extra logs to be kept, but never causes needed logs to be purged.

import { startDeadline, untilAborted } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { type DataFacts, readGtidsAndMetadata } from "../../../mysql/queries.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import { formatEndpoint } from "../../../mysql/shell/request.ts";
import type { ContextFields } from "../../context.ts";
import type { RunningServer } from "../../decide/facts.ts";
import { ownEndpoint, podNameOfMember } from "../../settings.ts";
import { parseAddress, withPeerSession } from "../../observe/peers.ts";

export type PeerAndArchiveGtidTrackerOptions =
  & ContextFields<"identity" | "login" | "open" | "clock" | "log">
  & {
    /** Returns the local transactions that the peer site skips, and therefore needs no log for. */
    readonly skippedByPeerSite?: (data: DataFacts) => string;
  };

/**
 * The GTID set of each peer (by Pod name) and of the binary log archive. A set is undefined if that
 * peer or the archive has never answered.
 */
export type PeerAndArchiveGtidSets = ReadonlyMap<string, GtidSet | undefined>;

type ReadGtids = () => Promise<string | undefined>;

export const BINLOG_ARCHIVE_DISPLAY_NAME = "the archive";
export const PEER_SITE_DISPLAY_NAME = "the peer site";
/**
 * How long to wait for the GTID sets of the peers and the archive. The wait is short because it
 * delays the purge of binary logs. An answer that arrives later is used in the next check.
 */
const READ_TIMEOUT_MS = 2_000;

export class PeerAndArchiveGtidTracker {
  readonly #options: PeerAndArchiveGtidTrackerOptions;
  readonly #known = new Map<string, GtidSet>();
  /** The readers whose last read has failed. */
  readonly #silent = new Set<string>();
  readonly #pendingReads = new Map<string, Promise<void>>();

  constructor(options: PeerAndArchiveGtidTrackerOptions) {
    this.#options = options;
  }

  /**
   * Returns the GTID sets of the peers and the archive. `archived` reads the archive's set, and is
   * undefined if the Cluster has no archive. `atPeerSite` is undefined without spec.replica.peer.
   * `members` is spec.members, or 0 if that is unknown.
   */
  async read(
    local: RunningServer,
    members: number,
    archived: ReadGtids | undefined,
    atPeerSite?: ReadGtids,
  ): Promise<PeerAndArchiveGtidSets> {
    const readers = this.#peersOf(local, members);
    if (archived !== undefined) readers.set(BINLOG_ARCHIVE_DISPLAY_NAME, archived);
    if (atPeerSite !== undefined) readers.set(PEER_SITE_DISPLAY_NAME, atPeerSite);
    const answers = Promise.all(
      [...readers].map(([name, readGtids]) => this.#refresh(name, readGtids)),
    );
    const deadline = startDeadline(this.#options.clock, READ_TIMEOUT_MS);
    await Promise.race([answers, untilAborted(deadline.signal)]);
    deadline.clear();
    this.#adjustPeerSite(local);
    return new Map([...readers.keys()].map((name) => [name, this.#known.get(name)]));
  }

  #adjustPeerSite({ data }: RunningServer): void {
    const has = this.#known.get(PEER_SITE_DISPLAY_NAME);
    if (has === undefined || data === undefined) return;
    has.addAll(new GtidSet(this.#options.skippedByPeerSite?.(data) ?? ""));
    // A silent site that needs a new copy may be taking it, and will need the logs since then.
    if (this.#silent.has(PEER_SITE_DISPLAY_NAME) && !has.contains(new GtidSet(data.purged))) {
      this.#known.delete(PEER_SITE_DISPLAY_NAME);
    }
  }

  /**
   * Returns a function for each peer that reads the peer's GTID set. The peers are the members that
   * are in the spec, in the InnoDB Cluster metadata or in the group.
   */
  #peersOf({ data, member }: RunningServer, members: number): Map<string, ReadGtids> {
    const { identity } = this.#options;
    const registered = (data?.metadata?.instances ?? []).map(({ address }) =>
      parseAddress(address)
    );
    const wanted = Array.from({ length: members }, (_, ordinal) => identity.endpointOf(ordinal));
    const peers = new Map<string, ReadGtids>();
    for (const { host, port } of [...wanted, ...registered, ...member.members]) {
      const pod = podNameOfMember(identity, { host, port });
      if (pod === undefined || pod === identity.podName) continue;
      peers.set(pod, () => this.#readPeer(`${host}:${port}`));
    }
    return peers;
  }

  async #readPeer(address: string): Promise<string> {
    const peer = await this.#readData(address);
    // A clone has what its donor has when the copy ends, and needs the logs from there on.
    const donor = peer.cloneDonor ?? formatEndpoint(ownEndpoint(this.#options.identity));
    const { executed, received } = peer.awaitsClone
      ? { ...await this.#readData(donor), received: "" }
      : peer;
    return [executed, received].filter((set) => set !== "").join(",");
  }

  #readData(address: string): Promise<DataFacts> {
    return withPeerSession(address, this.#options, readGtidsAndMetadata);
  }

  #refresh(name: string, readGtids: ReadGtids): Promise<void> {
    const pending = this.#pendingReads.get(name) ?? readGtids()
      .then((gtids) => {
        this.#silent.delete(name);
        if (gtids !== undefined) this.#known.set(name, new GtidSet(gtids));
      })
      .catch((error: unknown) => {
        this.#silent.add(name);
        this.#options.log.debug("cannot read the GTID set of a peer or of the archive", {
          reader: name,
          err: describeError(error),
        });
      })
      .finally(() => this.#pendingReads.delete(name));
    this.#pendingReads.set(name, pending);
    return pending;
  }
}
