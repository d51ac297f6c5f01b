// The data volume of a simulated mysqld.

import { Metadata } from "./metadata.ts";
import { type Transaction, TransactionLog } from "./transactions.ts";

export class Volume {
  readonly uuid: string;
  executed = new TransactionLog();
  /** Received from the group, in the relay log; the applier may be behind. */
  relay = new TransactionLog();
  /** So much of the relay log is executed. */
  #applied = 0;
  purged = "";
  groupName = "";
  creating = false;
  metadata: Metadata | undefined;
  rows = 0;
  /** Databases that no transaction has made. */
  loose = false;
  /** Made elsewhere, and not for this Cluster. */
  foreign = false;
  /** What the recovery accounts' passwords are here, and the one with which this server logs in elsewhere. */
  passwords = 0;
  credential: number | undefined;
  /** Sets of transactions that were kept beside the data. */
  readonly saved: string[] = [];
  /** When a clone last ended, in milliseconds since 1970. */
  clonedAt = 0;
  /** Its rows differ from the group's under the same GTIDs. A clone copies that. */
  differs = false;
  /** It is marked for a clone. */
  awaitsClone = false;
  /** Its tables were dropped for a clone that has not ended. */
  isIncomplete = false;
  /** The address of the catch-up channel's source. */
  catchUpSource: string | undefined;
  /** Deleted, with everything on it. */
  lost = false;
  /** See pages.ts. */
  hasBadPage = false;
  /** When it got the damage mark. */
  damagedSince: number | undefined;
  /** It had the mark when its mysqld started. */
  wasDamagedAtStart = false;
  pageCheck: { readonly state: "pending" | "requested"; doneMs: number } | undefined;
  /** The volume that it was cloned from, until its pages are checked. */
  donor: Volume | undefined;
  /** A transaction at which this mysqld crashes, for a cause that leaves no mark. */
  fatal: Transaction | undefined;
  /** Its mysqld is about to abort, and executes nothing more. */
  isCrashing = false;
  /** Every write fails, and mysqld does not start. */
  isReadOnly = false;

  constructor(uuid: string) {
    this.uuid = uuid;
  }

  /** How much of the relay log is not executed. */
  get unapplied(): number {
    return this.relay.size - this.#applied;
  }

  /** The transactions of the relay log that are not executed. */
  get backlog(): Transaction[] {
    return this.executed.missing(this.relay.from(this.#applied));
  }

  /** Executes what is in the relay log, or its next `count` transactions. */
  apply(count = Infinity): void {
    const next = this.relay.from(this.#applied).slice(0, count);
    for (const transaction of next) {
      this.execute(transaction);
      if (this.isCrashing) return;
      this.#applied++;
    }
  }

  /** The operating system had not written the relay log. */
  losePower(): void {
    this.relay = this.executed.copy();
    this.#applied = this.relay.size;
  }

  /** Executes a transaction. */
  execute(transaction: Transaction): void {
    const { effect } = transaction;
    const isFatal = transaction === this.fatal || this.hasBadPage && effect.type === "updatePage";
    this.isCrashing ||= isFatal && this.executed.get(transaction) === undefined;
    if (this.isCrashing || !this.executed.add(transaction)) return;
    if (effect.type === "row") this.rows++;
    if (effect.type === "account") this.passwords = effect.passwords ?? this.passwords;
    this.metadata = Metadata.after(this.metadata, effect);
  }

  /** Everything that is on it, executed or not. */
  get all(): TransactionLog {
    return TransactionLog.of(this.executed, this.relay);
  }

  /** RESET BINARY LOGS AND GTIDS, and all data gone; the server's own identity stays. */
  erase(): void {
    this.executed = new TransactionLog();
    this.forgetRelay();
    this.metadata = undefined;
    this.purged = "";
    this.rows = 0;
    this.loose = false;
    this.foreign = false;
    this.differs = false;
    this.clonedAt = 0;
  }

  /** True if the volume holds user data. */
  get valued(): boolean {
    return this.rows > 0 || this.loose;
  }

  /** What a clone copies. */
  copyFrom(donor: Volume): void {
    this.executed = donor.executed.copy();
    this.forgetRelay();
    this.metadata = donor.metadata;
    this.purged = this.executed.text;
    this.rows = donor.rows;
    this.differs = donor.differs;
    this.passwords = donor.passwords;
    this.credential = donor.credential;
    this.awaitsClone = false;
    this.isIncomplete = false;
    this.hasBadPage = donor.hasBadPage;
    this.damagedSince = undefined;
    this.donor = donor;
  }

  forgetRelay(): void {
    this.relay = new TransactionLog();
    this.#applied = 0;
  }
}
