// Reports members whose schemas differ from the primary's. The primary's agent compares the schemas
// after DDL, after a membership change, and otherwise every few minutes. It opens separate MySQL
// sessions for the comparison.

import { describeError } from "../../../base/errors.ts";
import type { Finding } from "../../../api/agent/findings.ts";
import { ordinalOf } from "../../../api/names.ts";
import { type MemberFacts, readMemberFacts } from "../../../mysql/queries.ts";
import {
  readCombinedSchemaChecksum,
  readDdlStatementCount,
  readSchemaObjectChecksums,
  setSessionLimitsForChecksums,
  waitUntilCaughtUpWith,
} from "../../../mysql/schemas.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf, isCoordinatingPrimary, isOnline } from "../../decide/facts.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import { podNameOfMember } from "../../settings.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { openPeerSession, type PeerConnectionOptions } from "../../observe/peers.ts";
import {
  describeSchemaDifferences,
  findSchemaDifferences,
  type MemberSchemaReader,
  type SchemaDifference,
} from "./schema-difference.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

export type SchemaDriftDetectorOptions =
  & PeerConnectionOptions
  & ContextFields<"identity" | "log">
  & {
    readonly local: Pick<LocalServerObserver, "session" | "withSession">;
  };

/** Another member that is ONLINE. */
type Peer = { readonly pod: string; readonly address: string; readonly uuid: string };
/** The local server's session, version and cached schema checksums, kept for one comparison. */
type LocalSchemaReader = {
  readonly session: Session;
  readonly version: string;
  readonly digests: Map<string, string>;
};

const DDL_POLL_INTERVAL_MS = 5_000;
/**
 * The interval between schema comparisons while the primary runs no DDL. It can be long, because
 * the secondaries are read-only, so only DDL on the primary can create a difference.
 */
const LONG_COMPARE_INTERVAL_MS = 300_000;
/**
 * The interval between schema comparisons while schemas differ, after a failed comparison, or in a
 * group with several primaries.
 */
const SHORT_COMPARE_INTERVAL_MS = 30_000;
/**
 * Limits the load that schema comparisons put on the server. The delay before the next comparison
 * is at least the time taken to read the local schemas, multiplied by this factor.
 */
const MIN_DELAY_TO_READ_TIME_RATIO = 50;
const AVERAGE_REREAD_DELAY_MS = 100;

export class SchemaDriftDetector implements Task {
  readonly name = "schema-comparison";
  readonly #options: SchemaDriftDetectorOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "comparing the members' schemas",
    "Schema differences between members are not detected until the comparison succeeds",
  );
  /**
   * For each peer (by Pod name), how its schemas differ from this member's. The entry of a peer
   * that has left the group is kept until the peer returns and is compared again.
   */
  #differences = new Map<string, readonly SchemaDifference[]>();
  #compared = { state: "", until: -Infinity };
  /**
   * The Group Replication view ID at the last schema comparison. Undefined if that comparison did
   * not include every member.
   */
  #comparedView: string | undefined;
  #canClearWarning = false;

  constructor(options: SchemaDriftDetectorOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const message = describeSchemaDifferences(this.#options.identity.podName, this.#differences);
    const failures = this.#failure.findings;
    return message === undefined ? failures : [{ reason: "SchemasDiffer", message }, ...failures];
  }

  /**
   * True if the operator may clear its SchemasDiffer warning. The operator keeps that warning, even
   * across failovers, until a primary reports that all schemas are equal.
   */
  get schemasEqual(): boolean {
    return this.#canClearWarning && this.findings.length === 0;
  }

  get report(): InstanceReportTaskFields {
    return { schemasEqual: this.schemasEqual };
  }

  poll({ cluster, local }: TaskInput, scheduler: TaskScheduler): void {
    this.#canClearWarning = false;
    if (local.server !== "up" || !isOnline(local.member)) return;
    const { member } = local;
    if (!isCoordinatingPrimary(member)) {
      this.#differences = new Map();
      this.#compared.state = "";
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
    this.#canClearWarning = cluster?.switchover?.schemasDiffer === true &&
      peers + 1 >= cluster.members && (peers === 0 || this.#comparedView === member.viewId);
    scheduler.startIfDue(() => this.#round(member));
  }

  #peersOf(member: MemberFacts): Peer[] {
    return member.members.flatMap((row) => {
      const pod = podNameOfMember(this.#options.identity, row);
      if (pod === undefined || row.state !== "ONLINE" || row.uuid === member.uuid) return [];
      return [{ pod, address: addressOf(row), uuid: row.uuid }];
    });
  }

  async #round(member: MemberFacts): Promise<number> {
    const { clock, local } = this.#options;
    const peers = this.#peersOf(member);
    if (peers.length === 0) this.#failure.succeeded();
    if (local.session === undefined || peers.length === 0) return DDL_POLL_INTERVAL_MS;
    let readMs = 0;
    try {
      const state = [await readDdlStatementCount(local.session), member.viewId, peers.length]
        .join();
      if (state === this.#compared.state && clock.monotonic() < this.#compared.until) {
        return DDL_POLL_INTERVAL_MS;
      }
      this.#compared = { state, until: clock.monotonic() + SHORT_COMPARE_INTERVAL_MS };
      const errors = await local.withSession(async (session) => {
        await setSessionLimitsForChecksums(session);
        const began = clock.monotonic();
        const digests = new Map([[
          "definitions",
          await readCombinedSchemaChecksum(session, "definitions"),
        ]]);
        readMs = clock.monotonic() - began;
        return await this.#compareAll({ session, version: member.version, digests }, peers);
      });
      if (errors.length > 0) throw errors[0];
      const isEveryMember = peers.length + 1 === member.members.length;
      this.#comparedView = isEveryMember ? member.viewId : undefined;
      this.#failure.succeeded();
      const writers = member.members.filter(({ role }) => role === "PRIMARY").length;
      const isQuiet = writers === 1 && this.findings.length === 0;
      this.#compared.until = clock.monotonic() +
        (isQuiet ? LONG_COMPARE_INTERVAL_MS : SHORT_COMPARE_INTERVAL_MS);
    } catch (error) {
      // Warn only about SQL errors. Replication lag, a lost connection and a member that leaves the
      // group are temporary, and the comparison is retried later.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      this.#options.log.debug("cannot compare the members' schemas", { err: describeError(error) });
    }
    return Math.max(DDL_POLL_INTERVAL_MS, MIN_DELAY_TO_READ_TIME_RATIO * readMs);
  }

  /**
   * Compares the local schemas with every peer's, and returns the errors of the comparisons that
   * failed. A peer whose comparison failed keeps its previous result.
   */
  async #compareAll(own: LocalSchemaReader, peers: readonly Peer[]): Promise<unknown[]> {
    const published = this.#differences;
    const results = new Map<string, readonly SchemaDifference[]>();
    const errors: unknown[] = [];
    for (const peer of peers) {
      try {
        results.set(peer.pod, await this.#compare(own, peer));
      } catch (error) {
        errors.push(error);
      }
    }
    // Store the results for all peers at once, so that the SchemasDiffer warning changes only once.
    // If this member lost the primary role during the comparison, poll() has replaced
    // `#differences` with a new map. The results then go into the old map (`published`) and are
    // ignored.
    for (const [pod, differences] of results) published.set(pod, differences);
    return errors;
  }

  async #compare(
    { digests, session: own, version }: LocalSchemaReader,
    peer: Peer,
  ): Promise<SchemaDifference[]> {
    const { clock } = this.#options;
    const other = await openPeerSession(peer.address, this.#options);
    try {
      const member = await readMemberFacts(other);
      if (member.uuid !== peer.uuid || !isOnline(member)) {
        throw new Error("the peer has left the group");
      }
      await setSessionLimitsForChecksums(other);
      const depth = member.version === version ? "definitions" : "names";
      if (!digests.has(depth)) digests.set(depth, await readCombinedSchemaChecksum(own, depth));
      if (digests.get(depth) === await readCombinedSchemaChecksum(other, depth)) return [];
      const asComparedMember = (session: Session, leader: Session): MemberSchemaReader => ({
        read: (only) => readSchemaObjectChecksums(session, depth, only),
        catchUp: () => waitUntilCaughtUpWith(session, leader),
      });
      return await findSchemaDifferences(
        { own: asComparedMember(own, other), peer: asComparedMember(other, own) },
        this.#differences.get(peer.pod) ?? [],
        // Pause for a random time, so that the rereads do not coincide with an application's
        // periodic DDL.
        () =>
          new Promise((resume) =>
            clock.setTimer(AVERAGE_REREAD_DELAY_MS * (0.5 + clock.random()), resume)
          ),
      );
    } finally {
      other.close();
    }
  }
}
