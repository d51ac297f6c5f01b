// Pure: collects the transactions that one archived binary log adds to a point-in-time recovery.

import { describeError } from "../../base/errors.ts";
import { BinlogScanner, type BinlogTransaction } from "../../mysql/archive/file.ts";
import {
  classifyStatementForReplay,
  type ScheduledEventChange,
} from "../../mysql/archive/logged-statements.ts";
import { findReplayObstacle, REPLAY_OBSTACLES } from "../../mysql/archive/replay-obstacles.ts";
import { formatGtid, type Gtid, GtidSet } from "../../mysql/replication/gtid.ts";
import { isPastRecoveryTarget, type ParsedRecoveryTarget } from "./target.ts";

export class BinaryLogTransactionCollector {
  /** Every complete transaction that was read, including those after the recovery target. */
  readonly all = new GtidSet();
  /**
   * The transactions that this log adds to the recovery. They lie before the recovery target, and
   * are neither in the backup nor in an earlier log.
   */
  readonly added = new GtidSet();
  /**
   * The transactions in `added` that change Group Replication recovery accounts or InnoDB Cluster
   * metadata. The replay skips them, because those accounts and that metadata were removed from the
   * backup.
   */
  readonly skipped: Gtid[] = [];
  readonly eventChanges: ScheduledEventChange[] = [];
  /** Whether a schema change in `added` gives other times in another system time zone. */
  usesSystemZone = false;
  first: Gtid | undefined;
  /** Whether the log has a transaction after the recovery target. */
  isCut = false;
  /** The byte offset in the log at which the last transaction in `added` ends. */
  neededBytes = 0;
  /** The time of the last commit up to the recovery target, in milliseconds since 1970. */
  lastCommit = -Infinity;
  /** The earliest commit among the omitted transactions that may have been acknowledged in time. */
  firstOmitted = Infinity;
  readBytes = 0;
  /** Why the log could not be read or used to its end. */
  damage: string | undefined;

  readonly #scanner = new BinlogScanner((transaction) => this.#take(transaction));
  readonly #recovered: GtidSet;
  /** The servers that have a transaction after the target time. */
  readonly #originsPastTarget = new Set<number>();
  readonly #until: ParsedRecoveryTarget;

  constructor(recovered: GtidSet, until: ParsedRecoveryTarget) {
    this.#recovered = recovered;
    this.#until = until;
  }

  /** Consumes the next bytes of the log. `key` is their object key, used in error messages. */
  push(bytes: Buffer, key: string): void {
    try {
      this.#scanner.push(bytes);
      this.readBytes += bytes.length;
    } catch (error) {
      this.damage = `${key} is damaged: ${describeError(error)}`;
    }
  }

  #take(transaction: BinlogTransaction): void {
    const { at, bytes, committedAt, gtid, origin, statement } = transaction;
    this.first ??= gtid;
    this.all.add(gtid);
    if (this.damage !== undefined) return;
    const isNew = !this.#recovered.has(gtid);
    const isPast = isNew && isPastRecoveryTarget(this.#until, transaction);
    this.isCut ||= isPast;
    // A server takes the commit time before flow control and certification, so its times are out of
    // order. But it acknowledges in log order: whatever follows its first transaction after the
    // target was acknowledged after the target too. A transaction from MySQL 5.7 has no time.
    if (this.isCut && isNew && committedAt > 0 && !this.#originsPastTarget.has(origin)) {
      this.firstOmitted = Math.min(this.firstOmitted, committedAt);
    }
    if (isPast && "time" in this.#until) this.#originsPastTarget.add(origin);
    if (this.isCut) return;
    // The applier would report no error, so the recovery must end here. It reports other obstacles.
    if (isNew && findReplayObstacle(transaction) === "filtered") {
      this.damage = `transaction ${formatGtid(gtid)} cannot be replayed, because it ` +
        `${REPLAY_OBSTACLES.filtered}. To restore later writes, use a later backup`;
      return;
    }
    this.lastCommit = Math.max(this.lastCommit, committedAt);
    if (!isNew) return;
    this.added.add(gtid);
    this.neededBytes = at + bytes;
    const special = statement && classifyStatementForReplay(statement);
    if (special?.type === "ofOldGroup") this.skipped.push(gtid);
    else if (special !== undefined) this.eventChanges.push(special);
    // BEGIN is followed by rows, which hold their final values.
    this.usesSystemZone ||= statement?.usesSystemZone === true &&
      !/^(BEGIN$|XA )/.test(statement.text);
  }
}
