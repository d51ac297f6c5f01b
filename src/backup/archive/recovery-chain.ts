// Pure: computes the GTID set that a point-in-time recovery must reach, or rejects the target.
//
// The planner keeps a set of recovered transactions. The set starts as the backup's GTID set, and
// the archived logs are added to it one by one. A log is added only if there is no gap before it:
// the set must already contain every transaction that precedes the log on its server. The log's
// content must also agree with the archive's metadata.
//
// A target time counts as reached in either of two cases:
//   - A recovered transaction was committed at or after that time.
//   - The set contains all GTIDs of a checkpoint that was taken at or after that time. A checkpoint
//     is a record in the archive that pairs a time with the GTID set executed by then.

import type { ArchiveCheckpoint } from "../../api/backup/log-archive.ts";
import type {
  ArchivedLogWithMetadata,
  BinaryLogArchiveIndex,
} from "../../archive/archive-index.ts";
import { type GtidsAtOffset, LogChain } from "../../archive/log-chain.ts";
import { formatExactTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import { describeGtidSet, type Gtid, GtidSet } from "../../mysql/replication/gtid.ts";
import type { ScheduledEventChange } from "../../mysql/archive/logged-statements.ts";
import { BinaryLogTransactionCollector } from "./log-content.ts";
import { backupRecoveryPointTime, type Manifest, STANDBY_WARNING } from "../manifest.ts";
import { BeyondArchiveError, type ParsedRecoveryTarget } from "./target.ts";

export type RecoveryBaseBackup = Pick<
  Manifest,
  "completeUntil" | "copiedAt" | "gtidExecuted" | "standby"
>;

export type PointInTimeRecoveryPlan = {
  /** The exact GTID set that the server must have afterwards. */
  readonly target: GtidSet;
  /** The point in time that the recovery reaches, in milliseconds since 1970. */
  readonly time: number;
  /** Why `time` is before the target. */
  readonly shortfall?: string;
  /**
   * The transactions in `target` that the replay skips, by committing an empty transaction for each
   * GTID. They change recovery accounts or InnoDB Cluster metadata, which a backup does not have.
   */
  readonly skipped: readonly Gtid[];
  readonly eventChanges: readonly ScheduledEventChange[];
  /** Whether the replay needs the original server's system time zone. */
  readonly usesSystemZone?: boolean;
};

export class PointInTimeRecoveryPlanner {
  readonly #index: BinaryLogArchiveIndex;
  readonly #until: ParsedRecoveryTarget;
  readonly #backup: RecoveryBaseBackup;
  readonly #chain: LogChain<ArchivedLogWithMetadata>;
  readonly #damage = new Map<ArchivedLogWithMetadata, string>();
  readonly #contents: BinaryLogTransactionCollector[] = [];

  /** @throws if the target lies before the backup */
  constructor(
    index: BinaryLogArchiveIndex,
    backup: RecoveryBaseBackup,
    until: ParsedRecoveryTarget,
  ) {
    this.#index = index;
    this.#until = until;
    this.#backup = backup;
    this.#chain = new LogChain(index, backup.gtidExecuted);
    if ("time" in until && until.time < Date.parse(backup.copiedAt)) {
      throw new TerminalError(
        `the backup was taken at ${backup.copiedAt}, after the recovery target: use an earlier backup`,
      );
    }
    if ("gtid" in until && this.#chain.holds(until.gtid)) {
      throw new TerminalError(
        `the backup already contains transaction ${until.gtid}: use an earlier backup`,
      );
    }
  }

  /** The logs that may still be needed. */
  get unread(): readonly ArchivedLogWithMetadata[] {
    return [...this.#chain.unread];
  }

  /** Returns the next log to read and a parser for its content, or undefined if no log is left. */
  next(): { log: ArchivedLogWithMetadata; content: BinaryLogTransactionCollector } | undefined {
    const log = this.#isCut ? undefined : this.#chain.next();
    return log &&
      { log, content: new BinaryLogTransactionCollector(this.#chain.recovered, this.#until) };
  }

  /** Adds a downloaded log's transactions. Returns how many bytes of the log must be applied. */
  extend(log: ArchivedLogWithMetadata, content: BinaryLogTransactionCollector): number {
    const records = this.#chain.recordsOf(log);
    const contradiction = this.#findContradiction(log, content, records);
    const isShort = records.some(({ bytes }) => bytes > content.readBytes);
    const shortage = `${log.folder} lacks its bytes from ${content.readBytes} on`;
    const damage = contradiction ?? content.damage ?? (isShort ? shortage : undefined);
    if (damage !== undefined) this.#damage.set(log, damage);
    if (contradiction !== undefined) return 0;
    this.#chain.recovered.addAll(content.added);
    this.#contents.push(content);
    return content.neededBytes;
  }

  /**
   * Returns the recovery plan. Call it after all logs have been read.
   * @throws TerminalError if the target was not reached; the error names the last restorable time
   */
  finish(): PointInTimeRecoveryPlan {
    const until = this.#until;
    const obstacle = this.#isCut ? undefined : this.#findObstacle();
    const reached = this.#provenTime(obstacle === undefined);
    const refusal = this.#isCut ? undefined : this.#findRefusal(reached, obstacle);
    if (refusal !== undefined) {
      const message = `${refusal}. ${this.#describeLimit(reached)}`;
      const mayArrive = obstacle === undefined && !this.#index.isSuperseded &&
        !this.#index.isClosed;
      throw mayArrive ? new BeyondArchiveError(message) : new TerminalError(message);
    }
    const backupTime = Date.parse(backupRecoveryPointTime(this.#backup));
    const isTime = "time" in until && until.time !== Infinity;
    const target = isTime ? until.time : reached === -Infinity ? backupTime : reached;
    const omitted = isTime ? this.#timeBeforeOmitted : Infinity;
    const time = Math.min(target, omitted, this.#timeOfAllWriters());
    if (time === target || "gtid" in until && time > 0) return { ...this.soFar, time };
    if (time === 0) return { ...this.soFar, time: target, shortfall: STANDBY_WARNING };
    const shortfall =
      `writes between ${formatExactTime(time)} and ${
        formatExactTime(target)
      } may be missing, because ` +
      "they reached the archive late from another primary or from a standby's source. To include one, use a later target or a GTID";
    return { ...this.soFar, time, shortfall };
  }

  /** With several writers, only a checkpoint proves that all writes up to a time were read. */
  #timeOfAllWriters(): number {
    const { copiedAt, standby } = this.#backup;
    const { checkpoints } = this.#index;
    const isRelevant = ({ completeUntil, until }: ArchiveCheckpoint): boolean =>
      completeUntil !== undefined && Date.parse(until) >= Date.parse(copiedAt);
    if (!checkpoints.some(isRelevant)) return Infinity;
    const read = new GtidSet(String(this.#chain.recovered));
    const last = this.#contents.at(-1);
    if (last?.isCut) read.addAll(last.all);
    const proven = checkpoints.filter(({ gtids }) => read.contains(new GtidSet(gtids))).reduce(
      (time, { completeUntil, until }) => Math.max(time, Date.parse(completeUntil ?? until)),
      standby ? 0 : Date.parse(backupRecoveryPointTime(this.#backup)),
    );
    return Math.min(proven, this.#timeBeforeOmitted);
  }

  get #timeBeforeOmitted(): number {
    return Math.ceil(this.#contents.at(-1)?.firstOmitted ?? Infinity) - 1;
  }

  /** The plan for the logs that were added. */
  get soFar(): Omit<PointInTimeRecoveryPlan, "time"> {
    return {
      target: this.#chain.recovered,
      skipped: this.#contents.flatMap(({ skipped }) => skipped),
      eventChanges: this.#contents.flatMap(({ eventChanges }) => eventChanges),
      ...this.#contents.some((one) => one.usesSystemZone) && { usesSystemZone: true },
    };
  }

  get #isCut(): boolean {
    return this.#contents.at(-1)?.isCut === true;
  }

  /**
   * Checks a downloaded log for missing transactions, both before the log and within it. Returns an
   * error message if the log must not be used, and undefined otherwise.
   */
  #findContradiction(
    { begin, folder }: ArchivedLogWithMetadata,
    { all, first, readBytes }: BinaryLogTransactionCollector,
    records: readonly GtidsAtOffset[],
  ): string | undefined {
    // Detect a gap that the archive's metadata hides. A cloned server has transactions that are in
    // none of its binary logs. Stored data up to 0.2.0: the metadata says that nothing precedes its
    // first log. Accept a log with such metadata only if its first transaction is already
    // recovered, which proves that the log overlaps the backup or an earlier log.
    const isUnanchored = begin?.log === undefined && begin?.previous === "";
    if (isUnanchored && first !== undefined && !this.#chain.recovered.has(first)) {
      return `the archive may have a gap before ${folder}: that log is from a cloned server, whose earlier transactions were not recorded`;
    }
    for (const { gtids } of records.filter(({ bytes }) => bytes <= readBytes)) {
      const missing = new GtidSet(gtids).minus(this.#chain.recovered).minus(all);
      if (missing.size > 0) return `${folder} lacks the transactions ${describe(missing)}`;
    }
    return undefined;
  }

  /** Returns why the recovery cannot reach the end of the archive, or undefined if it can. */
  #findObstacle(): string | undefined {
    const { checkpoints, head, logs } = this.#index;
    const last = logs.at(-1);
    if (last === undefined) return "no binary logs were archived for this backup";
    const known = new GtidSet();
    for (const { gtids } of checkpoints) known.addAll(new GtidSet(gtids));
    for (const { begin, end } of logs) known.addAll(new GtidSet(end?.after ?? begin?.previous));
    const missing = known.minus(this.#chain.recovered);
    const withoutBeginRecord = [...this.#chain.unread].filter(({ begin }) => begin === undefined);
    const damage = new Map(this.#damage);
    for (const log of withoutBeginRecord) {
      damage.set(log, `${log.folder}/begin.json is missing or damaged`);
    }
    if (missing.size > 0) {
      const gap = `the archive has a gap: it lacks the transactions ${describe(missing)}`;
      return [...this.#damage.values()].at(-1) ?? [...damage.values()].at(-1) ?? gap;
    }
    // All transactions that the archive's metadata lists have been recovered. More could still be
    // lost in two places:
    //   - a damaged last log, whose newest transactions may not be listed yet
    //   - Stored data up to 0.2.0: any damaged log, because it has too little metadata
    const harmful = [...this.#damage].find(([log]) => log.begin?.log === undefined)?.[1];
    const hasHead = head !== undefined && ("gtids" in head || last.begin?.log === undefined);
    return damage.get(last) ?? harmful ??
      (hasHead ? undefined : "the archive's newest checkpoint is missing or damaged");
  }

  /** The latest time up to which every transaction is known to be recovered, or -Infinity. */
  #provenTime(isAtEnd: boolean): number {
    const { head } = this.#index;
    const { time: checkpoint } = this.#chain.findCheckpoint();
    let proven = this.#contents.reduce((time, one) => Math.max(time, one.lastCommit), checkpoint);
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
      const cause = obstacle ??
        "the archive ends before that time" +
          (this.#index.isSuperseded
            ? ", with this history. The next history can be restored only from its first backup on"
            : "");
      return `cannot restore to ${formatExactTime(until.time)}: ${cause}`;
    }
    const superseded = "a Restore, a recovery plan or the re-creation of the Cluster ended this " +
      "backup's history. To restore later writes, use a later backup";
    const closed = "the Cluster's archive was moved to another storage or turned off, so this " +
      "storage may lack later writes. Use a backup in the newer storage, or give a time";
    const { isClosed, isSuperseded } = this.#index;
    const cause = obstacle ?? (isSuperseded ? superseded : isClosed ? closed : undefined);
    return cause && `cannot restore to the latest time: ${cause}`;
  }

  #describeLimit(reached: number): string {
    return reached < Date.parse(this.#backup.copiedAt)
      ? "This backup cannot be restored to any later time: leave out until (the recovery target), or use another backup"
      : `The last restorable time with this backup is ${formatExactTime(reached)}`;
  }
}

const describe = (gtids: GtidSet): string => describeGtidSet(String(gtids));
