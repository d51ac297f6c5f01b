// Classifies the transactions that the standby has and the source lacks. The binary log is read in the
// background, because a large one takes minutes.

import { GtidSet } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import {
  findInternalTransactions,
  readScanStart,
  type ScanStart,
} from "../../mysql/standby/extra-transactions.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { ExtraTransactions } from "./decide/facts.ts";

export class ExtraTransactionChecker {
  readonly #local: Pick<LocalServerObserver, "withSession">;
  readonly #dataDirectory: string;
  readonly #internal = new GtidSet();
  readonly #errant = new GtidSet();
  #suspects = new GtidSet();
  /** The last two positions at which nothing was unchecked. The newer one may be too late. */
  #starts: readonly ScanStart[] = [];
  #isScanning = false;
  #failure: Error | undefined;

  constructor(local: Pick<LocalServerObserver, "withSession">, dataDirectory: string) {
    this.#dataDirectory = dataDirectory;
    this.#local = local;
  }

  /** @throws if the binary log could not be read */
  async classify(session: Session, gtids: string): Promise<ExtraTransactions> {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure;
    const extra = new GtidSet(gtids);
    const unchecked = extra.minus(this.#internal).minus(this.#errant);
    const result = {
      unchecked: unchecked.toString(),
      internal: extra.intersect(this.#internal).toString(),
      errant: extra.intersect(this.#errant).toString(),
    };
    // A source sends a transaction just before it commits it, so one comparison proves nothing.
    const confirmed = unchecked.intersect(this.#suspects);
    this.#suspects = unchecked;
    if (confirmed.size > 0 && !this.#isScanning) void this.#scan(confirmed);
    if (unchecked.size === 0) {
      this.#starts = [...this.#starts.slice(-1), await readScanStart(session)];
    }
    return result;
  }

  async #scan(gtids: GtidSet): Promise<void> {
    this.#isScanning = true;
    try {
      const internal = await this.#local.withSession((session) =>
        findInternalTransactions(session, gtids, {
          dataDirectory: this.#dataDirectory,
          hint: this.#starts[0],
        })
      );
      this.#internal.addAll(internal);
      this.#errant.addAll(gtids.minus(internal));
    } catch (cause) {
      this.#failure = new Error("cannot read the binary log", { cause });
    }
    this.#isScanning = false;
  }
}
