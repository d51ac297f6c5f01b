// Reports members whose schemas differ from the primary's. The primary's agent compares the schemas
// after DDL, after a membership change, and otherwise every few minutes. It opens separate MySQL
// sessions for the comparison, and reads one slice of the dictionary at a time.

import type { Finding } from "../../../api/agent/findings.ts";
import { ordinalOf } from "../../../api/names.ts";
import { derivePauseMs, readPostponementMs, ScanTimer } from "../../../mysql/dictionary/pace.ts";
import { type DictionarySlice, readDictionarySlices } from "../../../mysql/dictionary/slices.ts";
import { type MemberFacts, readMemberFacts } from "../../../mysql/queries.ts";
import {
  readDdlStatementCount,
  setSessionLimitsForChecksums,
  waitUntilCaughtUpWith,
} from "../../../mysql/schemas.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf, isCoordinatingPrimary, isOnline } from "../../decide/facts.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import { podNameOfMember } from "../../settings.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { type PeerConnectionOptions, withPeerSession } from "../../observe/peers.ts";
import { readComparedChecksums, readComparedDigest } from "./schema-checksums.ts";
import {
  describeSchemaDifferences,
  findSchemaDifferences,
  isListFull,
  type MemberSchemaReader,
  mergeSchemaDifferences,
  type SchemaDifference,
} from "./schema-difference.ts";
import type { RunResult, ServerView, Task, TaskDeclaration, TaskView } from "../task.ts";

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
  readonly slices: readonly DictionarySlice[];
  /** By scope and slice number. */
  readonly digests: Map<string, string>;
  readonly timers: Timers;
};
type Timers = { readonly own: ScanTimer; readonly peers: ScanTimer };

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
const AVERAGE_REREAD_DELAY_MS = 100;
const TIMEOUT_FINDING: Finding = {
  reason: "CheckTimedOut",
  message: "comparing the members' schemas timed out, so it is unknown whether they differ. The " +
    "agent tries again after a pause. Check the members' CPU and disk load",
};

export class SchemaDriftDetector implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "schema-comparison",
    runsOn: "online",
    whilePaused: "run",
    writes: ["innodb_ft_aux_table on every member, for the length of one read"],
    intervalMs: DDL_POLL_INTERVAL_MS,
    activity: "comparing the members' schemas",
    effect: "Schema differences between members are not detected until the comparison succeeds",
    testedBy: "simulation",
  };
  readonly #options: SchemaDriftDetectorOptions;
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
  #primarySince: number | undefined;
  #hasTimedOut = false;
  /** The end of the pause after a long comparison. Nothing shortens it. */
  #restUntil = -Infinity;

  constructor(options: SchemaDriftDetectorOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const message = describeSchemaDifferences(this.#options.identity.podName, this.#differences);
    const failures = this.#hasTimedOut ? [TIMEOUT_FINDING] : [];
    if (message === undefined) return failures;
    const members = [...this.#differences].filter(([, found]) => found.length > 0).map(([pod]) =>
      pod
    ).sort();
    return [{ reason: "SchemasDiffer", message, members }, ...failures];
  }

  /**
   * Reports whether the operator may clear its SchemasDiffer warning. The operator keeps that
   * warning, even across failovers, until a primary reports that all schemas are equal.
   */
  get report(): InstanceReportTaskFields {
    return { schemasEqual: this.#canClearWarning && this.findings.length === 0 };
  }

  observe({ cluster, local }: TaskView): void {
    this.#canClearWarning = false;
    if (local.server !== "up" || !isOnline(local.member)) return;
    const { member } = local;
    if (!isCoordinatingPrimary(member)) {
      this.#differences = new Map();
      this.#compared.state = "";
      this.#comparedView = undefined;
      this.#primarySince = undefined;
      this.#hasTimedOut = false;
      return;
    }
    this.#primarySince ??= this.#options.clock.monotonic();
    for (const pod of this.#differences.keys()) {
      const isRemoved = (ordinalOf(pod) ?? 0) >= (cluster?.members ?? Infinity);
      if (isRemoved && !this.#peersOf(member).some((peer) => peer.pod === pod)) {
        this.#differences.delete(pod);
      }
    }
    const peers = this.#peersOf(member).length;
    this.#canClearWarning = cluster?.switchover?.schemasDiffer === true &&
      peers + 1 >= cluster.members && (peers === 0 || this.#comparedView === member.viewId);
  }

  isNeeded(): boolean {
    return this.#primarySince !== undefined;
  }

  /** Replication lag, a lost connection and a member that leaves the group are temporary. */
  isExpected(error: unknown): boolean {
    return this.#hasTimedOut || sqlErrno(error) === undefined;
  }

  #peersOf(member: MemberFacts): Peer[] {
    return member.members.flatMap((row) => {
      const pod = podNameOfMember(this.#options.identity, row);
      if (pod === undefined || row.state !== "ONLINE" || row.uuid === member.uuid) return [];
      return [{ pod, address: addressOf(row), uuid: row.uuid }];
    });
  }

  async run({ local: { member } }: ServerView): Promise<RunResult> {
    const { clock, local } = this.#options;
    if (clock.monotonic() < this.#restUntil) return "skipped";
    const peers = this.#peersOf(member);
    if (peers.length === 0) this.#hasTimedOut = false;
    if (peers.length === 0) return DDL_POLL_INTERVAL_MS;
    if (local.session === undefined) return { skippedForMs: DDL_POLL_INTERVAL_MS };
    const timers = { own: new ScanTimer(clock), peers: new ScanTimer(clock) };
    let hasFailed = false;
    try {
      const state = [await readDdlStatementCount(local.session), member.viewId, peers.length]
        .join();
      if (state === this.#compared.state && clock.monotonic() < this.#compared.until) {
        return "skipped";
      }
      const primaryForMs = clock.monotonic() - (this.#primarySince ?? 0);
      const postponedMs = await local.withSession((one) => readPostponementMs(one, primaryForMs));
      if (postponedMs > 0) return { skippedForMs: postponedMs };
      this.#compared = { state, until: clock.monotonic() + SHORT_COMPARE_INTERVAL_MS };
      const errors = await local.withSession(async (session) => {
        await setSessionLimitsForChecksums(session);
        const slices = await timers.own.time(() => readDictionarySlices(session));
        const own = { session, version: member.version, slices, digests: new Map(), timers };
        return await this.#compareAll(own, peers);
      });
      if (errors.length > 0) throw errors[0];
      const isEveryMember = peers.length + 1 === member.members.length;
      this.#comparedView = isEveryMember ? member.viewId : undefined;
      this.#hasTimedOut = false;
      const writers = member.members.filter(({ role }) => role === "PRIMARY").length;
      const isQuiet = writers === 1 && this.findings.length === 0;
      this.#compared.until = clock.monotonic() +
        (isQuiet ? LONG_COMPARE_INTERVAL_MS : SHORT_COMPARE_INTERVAL_MS);
    } catch (error) {
      hasFailed = true;
      this.#hasTimedOut ||= timers.own.hasTimedOut || timers.peers.hasTimedOut;
      this.#comparedView = undefined;
      throw error;
    } finally {
      // The peers' time counts only once, because a peer that hangs says nothing about the scan's cost.
      const minMs = Math.max(DDL_POLL_INTERVAL_MS, timers.peers.readMs);
      this.#restUntil = clock.monotonic() +
        derivePauseMs({ readMs: timers.own.readMs, hasFailed }, minMs);
    }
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
        if (own.timers.own.hasTimedOut) break;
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
    { digests, session: own, slices, timers, version }: LocalSchemaReader,
    peer: Peer,
  ): Promise<SchemaDifference[]> {
    const { clock } = this.#options;
    return await withPeerSession(peer.address, this.#options, async (other) => {
      const member = await readMemberFacts(other);
      if (member.uuid !== peer.uuid || !isOnline(member)) {
        throw new Error("the peer has left the group");
      }
      await setSessionLimitsForChecksums(other);
      const depth = member.version === version ? "definitions" : "names";
      const known = this.#differences.get(peer.pod) ?? [];
      // Pause for a random time, so that the rereads do not coincide with an application's periodic
      // DDL.
      const pause = (): Promise<void> =>
        new Promise((resume) =>
          clock.setTimer(AVERAGE_REREAD_DELAY_MS * (0.5 + clock.random()), resume)
        );
      let found: SchemaDifference[] = [];
      for (const [number, slice] of slices.entries()) {
        const digestOf = (session: Session) => () => readComparedDigest(session, depth, slice);
        const digest = digests.get(`${depth} ${number}`) ?? await timers.own.time(digestOf(own));
        digests.set(`${depth} ${number}`, digest);
        if (digest === await timers.peers.time(digestOf(other))) continue;
        const reader = (
          session: Session,
          leader: Session,
          timer: ScanTimer,
        ): MemberSchemaReader => ({
          read: (only) =>
            only
              ? readComparedChecksums(session, depth, only)
              : timer.time(() => readComparedChecksums(session, depth, slice)),
          catchUp: () => waitUntilCaughtUpWith(session, leader),
        });
        const members = {
          own: reader(own, other, timers.own),
          peer: reader(other, own, timers.peers),
        };
        found = mergeSchemaDifferences([
          ...found,
          ...await findSchemaDifferences(members, known, pause),
        ]);
        if (isListFull(found)) break;
      }
      return found;
    });
  }
}
