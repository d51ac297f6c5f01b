// Pure: computes the GTID set that a point-in-time recovery must reach, or rejects the target.
//
// The chain starts with the backup's GTID set. A log extends it only if the chain holds everything
// that the log's server had executed before that log, and only if the log's content agrees with its
// records. A time counts as reached if the chain holds a transaction committed at or after it, or
// the GTID set of a checkpoint taken at or after it.

import { type Checkpoint, logId } from "../../api/backup/log-archive.ts";
import { TerminalError } from "../../base/errors.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { type Gtid, GtidSet } from "../../mysql/replication/gtid-set.ts";
import type { EventChange } from "../../mysql/binlog/logged-statements.ts";
import type { ArchiveIndex, IndexedLog } from "./archive-index.ts";
import { LogContent } from "./log-content.ts";
import { type Manifest, timeOfBackup } from "../manifest.ts";
import { formatExactTime, type Until } from "./target.ts";

export type ChainStart = Pick<Manifest, "completeUntil" | "copiedAt" | "gtidExecuted">;

export type RecoveryPlan = {
  /** The exact GTID set that the server must have afterwards. */
  readonly target: GtidSet;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** Part of the target, but recorded as empty transactions instead of being applied. */
  readonly skipped: readonly Gtid[];
  readonly eventChanges: readonly EventChange[];
};

export class RecoveryChain {
  readonly #index: ArchiveIndex;
  readonly #until: Until;
  readonly #backup: ChainStart;
  readonly #recovered: GtidSet;
  readonly #unread: Set<IndexedLog>;
  readonly #damage = new Map<IndexedLog, string>();
  readonly #contents: LogContent[] = [];

  /** @throws if the target lies before the backup */
  constructor(index: ArchiveIndex, backup: ChainStart, until: Until) {
    this.#index = index;
    this.#until = until;
    this.#backup = backup;
    this.#recovered = new GtidSet(backup.gtidExecuted);
    this.#unread = new Set(index.logs.filter(({ end }) => !(end && this.#holds(end.after))));
    if ("time" in until && until.time < Date.parse(backup.copiedAt)) {
      throw new TerminalError(
        `the backup was taken at ${backup.copiedAt}, after the recovery target: use an earlier backup`,
      );
    }
    if ("gtid" in until && this.#holds(until.gtid)) {
      throw new TerminalError(
        `the backup already contains transaction ${until.gtid}: use an earlier backup`,
      );
    }
  }

  /** The logs that may still be needed. */
  get unread(): readonly IndexedLog[] {
    return [...this.#unread];
  }

  /** Returns the next log to read, and the collector for its bytes. Undefined at the end. */
  next(): { log: IndexedLog; content: LogContent } | undefined {
    if (this.#isCut) return undefined;
    // The GTID sets decide the order, not only the names: two primaries may start uploads in the
    // same second.
    for (const log of this.#unread) {
      if (log.begin === undefined || !this.#holds(log.begin.previous)) continue;
      this.#unread.delete(log);
      return { log, content: new LogContent(this.#recovered, this.#until) };
    }
    return undefined;
  }

  /** Extends the chain by a log that was read. Returns how many of its bytes must be applied. */
  extend(log: IndexedLog, content: LogContent): number {
    const records = this.#recordsOf(log);
    const contradiction = this.#findContradiction(log, content, records);
    const isShort = records.some(({ bytes }) => bytes > content.readBytes);
    const shortage = `${log.folder} lacks its bytes from ${content.readBytes} on`;
    const damage = contradiction ?? content.damage ?? (isShort ? shortage : undefined);
    if (damage !== undefined) this.#damage.set(log, damage);
    if (contradiction !== undefined) return 0;
    this.#recovered.addAll(content.added);
    this.#contents.push(content);
    return content.neededBytes;
  }

  /** @throws TerminalError if the target was not reached, naming the last restorable time */
  finish(): RecoveryPlan {
    const until = this.#until;
    const obstacle = this.#isCut ? undefined : this.#findObstacle();
    const reached = this.#provenTime(obstacle === undefined);
    const refusal = this.#isCut ? undefined : this.#findRefusal(reached, obstacle);
    if (refusal !== undefined) {
      throw new TerminalError(`${refusal}. ${this.#describeLimit(reached)}`);
    }
    const backupTime = Date.parse(timeOfBackup(this.#backup));
    const isTime = "time" in until && until.time !== Infinity;
    return {
      target: this.#recovered,
      time: isTime ? until.time : reached === -Infinity ? backupTime : reached,
      skipped: this.#contents.flatMap(({ skipped }) => skipped),
      eventChanges: this.#contents.flatMap(({ eventChanges }) => eventChanges),
    };
  }

  get #isCut(): boolean {
    return this.#contents.at(-1)?.isCut === true;
  }

  #holds(gtids: string): boolean {
    return this.#recovered.contains(new GtidSet(gtids));
  }

  /** The GTID sets that the source had executed at known sizes of this log. */
  #recordsOf({ end, folder }: IndexedLog): Pick<Checkpoint, "bytes" | "gtids">[] {
    const own = this.#index.checkpoints.filter(({ log }) => log === logId(folder));
    return end === undefined ? own : [...own, { gtids: end.after, bytes: end.bytes }];
  }

  /** Returns why the entire log must be rejected, or undefined. */
  #findContradiction(
    { begin, folder }: IndexedLog,
    { all, first, readBytes }: LogContent,
    records: readonly Pick<Checkpoint, "bytes" | "gtids">[],
  ): string | undefined {
    // Release 696730c did not record the transactions that a server had received by clone. Only an
    // overlap with the chain proves that there is no gap.
    const isUnanchored = begin?.log === undefined && begin?.previous === "";
    if (isUnanchored && first !== undefined && !this.#recovered.has(first)) {
      return `the archive may have a gap before ${folder}, which is from a cloned server`;
    }
    for (const { gtids } of records.filter(({ bytes }) => bytes <= readBytes)) {
      const missing = new GtidSet(gtids).minus(this.#recovered).minus(all);
      if (missing.size > 0) return `${folder} lacks the transactions ${describe(missing)}`;
    }
    return undefined;
  }

  /** Why the chain does not reach the end of the archive; undefined if it does. */
  #findObstacle(): string | undefined {
    const { checkpoints, head, logs } = this.#index;
    const last = logs.at(-1);
    if (last === undefined) return "no binary logs were archived for this backup";
    const known = new GtidSet();
    for (const { gtids } of checkpoints) known.addAll(new GtidSet(gtids));
    for (const { begin, end } of logs) known.addAll(new GtidSet(end?.after ?? begin?.previous));
    const missing = known.minus(this.#recovered);
    const withoutBeginRecord = [...this.#unread].filter(({ begin }) => begin === undefined);
    const damage = new Map(this.#damage);
    for (const log of withoutBeginRecord) {
      damage.set(log, `${log.folder}/begin.json is missing or damaged`);
    }
    if (missing.size > 0) {
      const gap = `the archive has a gap: it lacks the transactions ${describe(missing)}`;
      return [...this.#damage.values()].at(-1) ?? [...damage.values()].at(-1) ?? gap;
    }
    // Damage in an earlier log is harmless here, because the records of later logs prove that the
    // chain is complete. That is not true for logs of release 696730c.
    const harmful = [...this.#damage].find(([log]) => log.begin?.log === undefined)?.[1];
    const hasHead = head !== undefined && ("gtids" in head || last.begin?.log === undefined);
    return damage.get(last) ?? harmful ??
      (hasHead ? undefined : "the archive's newest checkpoint is missing or damaged");
  }

  /** The latest time up to which the chain is known to be complete; -Infinity if there is none. */
  #provenTime(isAtEnd: boolean): number {
    const { checkpoints, head } = this.#index;
    let proven = this.#contents.reduce((time, one) => Math.max(time, one.lastCommit), -Infinity);
    const byTime = checkpoints.toSorted((a, b) => Date.parse(a.until) - Date.parse(b.until));
    for (const { gtids, until } of byTime) {
      if (!this.#holds(gtids)) break;
      proven = Math.max(proven, Date.parse(until));
    }
    if (isAtEnd && !this.#isCut && head !== undefined && !("gtids" in head)) {
      proven = Math.max(proven, Date.parse(head.until));
    }
    return Math.ceil(proven);
  }

  #findRefusal(reached: number, obstacle: string | undefined): string | undefined {
    const until = this.#until;
    if ("gtid" in until) {
      return `cannot restore up to transaction ${until.gtid}: ${
        obstacle ?? "the archive has no such transaction"
      }`;
    }
    if (until.time !== Infinity) {
      if (reached >= until.time) return undefined;
      const cause = obstacle ?? "the archive ends before that";
      return `cannot restore to ${formatExactTime(until.time)}: ${cause}`;
    }
    const superseded = "a Restore, a recovery plan or the re-creation of the Cluster ended this " +
      "backup's history, and later writes need a later backup";
    const cause = obstacle ?? (this.#index.isSuperseded ? superseded : undefined);
    return cause && `cannot restore to the latest time: ${cause}`;
  }

  #describeLimit(reached: number): string {
    return reached < Date.parse(this.#backup.copiedAt)
      ? "This backup cannot be restored to any later time: leave out until, or use another backup"
      : `The last restorable time with this backup is ${formatExactTime(reached)}`;
  }
}

const describe = (gtids: GtidSet): string => describeGtidSet(String(gtids));
