// Pure: what one archived log adds to a recovery, and where the target cuts it.

import { describeError } from "../base/errors.ts";
import { BinlogScanner, type Transaction } from "../mysql/binlog-file.ts";
import { type Gtid, GtidSet } from "../mysql/gtid-set.ts";
import { classifyStatement, type EventChange } from "../mysql/logged-statements.ts";
import { isBeyond, type Until } from "./until.ts";

export class LogContent {
  /** Every complete transaction that was read, also after the cut. */
  readonly all = new GtidSet();
  /** Those before the cut that the recovery does not have yet. */
  readonly added = new GtidSet();
  /** Of the added ones: statements about the old group's accounts and metadata, and changes of events. */
  readonly skipped: Gtid[] = [];
  readonly eventChanges: EventChange[] = [];
  first: Gtid | undefined;
  /** Whether the first transaction after the target was found. */
  isCut = false;
  /** Where the last added transaction ends. */
  neededBytes = 0;
  /** The newest commit before the cut, in milliseconds since 1970. */
  lastCommit = -Infinity;
  readBytes = 0;
  /** Why the log could not be read to its end. */
  damage: string | undefined;

  readonly #scanner = new BinlogScanner((transaction) => this.#take(transaction));
  readonly #have: GtidSet;
  readonly #until: Until;

  constructor(have: GtidSet, until: Until) {
    this.#have = have;
    this.#until = until;
  }

  /** Takes the next bytes of the object with this key. */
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
    const isNew = !this.#have.has(gtid);
    this.isCut = isNew && isBeyond(this.#until, transaction);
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
