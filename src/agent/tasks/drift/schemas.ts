// Reports members whose schemas differ from the primary's. The primary compares, in the background and on sessions of its
// own: after DDL, after a change of membership, and otherwise every few minutes.

import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import type { Finding } from "../../../api/agent/findings.ts";
import { ordinalOf } from "../../../api/names.ts";
import { type MemberFacts, readMember } from "../../../mysql/queries.ts";
import {
  prepareForSchemas,
  readChecksums,
  readDdlCount,
  readDigest,
  waitForTransactions,
} from "../../../mysql/schemas.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import type { Uses } from "../../context.ts";
import { addressOf, isOnline, speaksForAll } from "../../decide/facts.ts";
import { podOfMember } from "../../settings.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { LocalObserver } from "../../observe/local.ts";
import { openPeer, type PeerOptions } from "../../observe/peers.ts";
import {
  describeDifferences,
  type Difference,
  findDifferences,
  type Side,
} from "./schema-difference.ts";
import type { Task, TaskView } from "../../observe/task.ts";

export type SchemaOptions = PeerOptions & Uses<"identity" | "log"> & {
  readonly local: Pick<LocalObserver, "session" | "withSession">;
};

/** A member that is ONLINE beside this one. */
type Peer = { readonly pod: string; readonly address: string; readonly uuid: string };
/** The own server during one round. */
type Own = {
  readonly session: Session;
  readonly version: string;
  readonly digests: Map<string, string>;
};

const POLL_MS = 5_000;
/** Without DDL here. Only a member that takes writes runs DDL that the others do not get. */
const QUIET_MS = 300_000;
/** The same while a difference is reported, a comparison failed, or several members take writes. */
const ALERT_MS = 30_000;
/** Reading the data dictionary takes at most one part in this many of a server's time. */
const SHARE = 50;
const TURN_MS = 100;

export class SchemaObserver implements Task {
  readonly #options: SchemaOptions;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "comparing the members' schemas",
    "Until it succeeds, a difference between them goes unnoticed",
  );
  /** By Pod. A member that is away keeps its entry: it returns with the same data, or as another server. */
  #differences = new Map<string, readonly Difference[]>();
  #compared = { of: "", until: -Infinity };
  /** The view in which the last comparison reached every member. */
  #comparedView: string | undefined;
  #isAskedAndComplete = false;

  constructor(options: SchemaOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    const message = describeDifferences(this.#options.identity.podName, this.#differences);
    const failures = this.#failure.findings;
    return message === undefined ? failures : [{ reason: "SchemasDiffer", message }, ...failures];
  }

  /** The operator keeps SchemasDiffer through failovers and restarts, until a primary says this. */
  get schemasEqual(): boolean {
    return this.#isAskedAndComplete && this.findings.length === 0;
  }

  look({ cluster, local }: TaskView): void {
    this.#isAskedAndComplete = false;
    if (local.server !== "up" || !isOnline(local.member)) return;
    const { member } = local;
    if (!speaksForAll(member)) {
      this.#differences = new Map();
      this.#compared.of = "";
      this.#comparedView = undefined;
      this.#failure.succeeded();
      return;
    }
    for (const pod of this.#differences.keys()) {
      const isRemoved = (ordinalOf(pod) ?? 0) >= (cluster?.members ?? Infinity);
      if (isRemoved && !this.#peersOf(member).some((peer) => peer.pod === pod)) {
        this.#differences.delete(pod);
      }
    }
    const peers = this.#peersOf(member).length;
    this.#isAskedAndComplete = cluster?.switchover?.schemasDiffer === true &&
      peers + 1 >= cluster.members && (peers === 0 || this.#comparedView === member.viewId);
    this.#rounds.begin(() => this.#round(member));
  }

  #peersOf(member: MemberFacts): Peer[] {
    return member.members.flatMap((row) => {
      const pod = podOfMember(this.#options.identity, row);
      if (pod === undefined || row.state !== "ONLINE" || row.uuid === member.uuid) return [];
      return [{ pod, address: addressOf(row), uuid: row.uuid }];
    });
  }

  async #round(member: MemberFacts): Promise<number> {
    const { clock, local } = this.#options;
    const peers = this.#peersOf(member);
    if (peers.length === 0) this.#failure.succeeded();
    if (local.session === undefined || peers.length === 0) return POLL_MS;
    let readMs = 0;
    try {
      const of = [await readDdlCount(local.session), member.viewId, peers.length].join();
      if (of === this.#compared.of && clock.monotonic() < this.#compared.until) return POLL_MS;
      this.#compared = { of, until: clock.monotonic() + ALERT_MS };
      const errors = await local.withSession(async (session) => {
        await prepareForSchemas(session);
        const began = clock.monotonic();
        const digests = new Map([["definitions", await readDigest(session, "definitions")]]);
        readMs = clock.monotonic() - began;
        return await this.#compareAll({ session, version: member.version, digests }, peers);
      });
      if (errors.length > 0) throw errors[0];
      const isEveryMember = peers.length + 1 === member.members.length;
      this.#comparedView = isEveryMember ? member.viewId : undefined;
      this.#failure.succeeded();
      const writers = member.members.filter(({ role }) => role === "PRIMARY").length;
      const isQuiet = writers === 1 && this.findings.length === 0;
      this.#compared.until = clock.monotonic() + (isQuiet ? QUIET_MS : ALERT_MS);
    } catch (error) {
      // Lag, a lost connection and a member that leaves are no failures of the comparison.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      this.#options.log.debug("schemas not compared", { err: describeError(error) });
    }
    return Math.max(POLL_MS, SHARE * readMs);
  }

  /** Returns the errors of the peers that could not be compared. Their last results stand. */
  async #compareAll(own: Own, peers: readonly Peer[]): Promise<unknown[]> {
    const published = this.#differences;
    const results = new Map<string, readonly Difference[]>();
    const errors: unknown[] = [];
    for (const peer of peers) {
      try {
        results.set(peer.pod, await this.#compare(own, peer));
      } catch (error) {
        errors.push(error);
      }
    }
    // All at once, so that the message changes once. After a switchover the map is no longer the published one.
    for (const [pod, differences] of results) published.set(pod, differences);
    return errors;
  }

  async #compare({ digests, session: own, version }: Own, peer: Peer): Promise<Difference[]> {
    const { clock } = this.#options;
    const other = await openPeer(peer.address, this.#options);
    try {
      const member = await readMember(other);
      if (member.uuid !== peer.uuid || !isOnline(member)) throw new Error("it has left the group");
      await prepareForSchemas(other);
      const depth = member.version === version ? "definitions" : "names";
      if (!digests.has(depth)) digests.set(depth, await readDigest(own, depth));
      if (digests.get(depth) === await readDigest(other, depth)) return [];
      const sideOf = (session: Session, leader: Session): Side => ({
        read: (only) => readChecksums(session, depth, only),
        catchUp: () => waitForTransactions(session, leader),
      });
      return await findDifferences(
        { own: sideOf(own, other), peer: sideOf(other, own) },
        this.#differences.get(peer.pod) ?? [],
        // Irregular, so that the turns cannot fall in step with a periodic job.
        () => new Promise((resume) => clock.setTimer(TURN_MS * (0.5 + clock.random()), resume)),
      );
    } finally {
      other.close();
    }
  }
}
