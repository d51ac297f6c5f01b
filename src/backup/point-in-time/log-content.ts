// Pure: collects the transactions that one archived log adds to a recovery. The "cut" is the first
// transaction after the recovery target.

import { describeError } from "../../base/errors.ts";
import { BinlogScanner, type Transaction } from "../../mysql/binlog/file.ts";
import { type Gtid, GtidSet } from "../../mysql/replication/gtid-set.ts";
import { classifyStatement, type EventChange } from "../../mysql/binlog/logged-statements.ts";
import { isPastTarget, type Until } from "./target.ts";

export class LogContent {
  /** Every complete transaction that was read, including those after the cut. */
  readonly all = new GtidSet();
  /** The transactions before the cut that the recovery does not have yet. */
  readonly added = new GtidSet();
  /** The added transactions about the old group's accounts and metadata, which are not applied. */
  readonly skipped: Gtid[] = [];
  readonly eventChanges: EventChange[] = [];
  first: Gtid | undefined;
  /** Whether the first transaction after the target was found. */
  isCut = false;
  /** The offset at which the last added transaction ends. */
  neededBytes = 0;
  /** The newest commit before the cut, in milliseconds since 1970. */
  lastCommit = -Infinity;
  readBytes = 0;
  /** Why the log could not be read to its end. */
  damage: string | undefined;

  readonly #scanner = new BinlogScanner((transaction) => this.#take(transaction));
  readonly #recovered: GtidSet;
  readonly #until: Until;

  constructor(recovered: GtidSet, until: Until) {
    this.#recovered = recovered;
    this.#until = until;
  }

  /** Consumes the next bytes of the log. `key` names their object in error messages. */
  push(bytes: Buffer, key: string): void {
    try {
      this.#scanner.push(bytes);
      this.readBytes += bytes.length;
    } catch (error) {
      this.damage = `${key} is damaged: ${describeError(error)}`;
    }
  }

  #take(transaction: Transaction): void {
    const { at, bytes, committedAt, gtid, statement } = transaction;
    this.first ??= gtid;
    this.all.add(gtid);
    if (this.isCut) return;
    const isNew = !this.#recovered.has(gtid);
    this.isCut = isNew && isPastTarget(this.#until, transaction);
    if (this.isCut) return;
    this.lastCommit = Math.max(this.lastCommit, committedAt);
    if (!isNew) return;
    this.added.add(gtid);
    this.neededBytes = at + bytes;
    const special = statement && classifyStatement(statement);
    if (special?.type === "ofOldGroup") this.skipped.push(gtid);
    else if (special !== undefined) this.eventChanges.push(special);
  }
}
