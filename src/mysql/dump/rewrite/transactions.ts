// Pure: keeps a dump's transactions whole, unless one could exceed the group's size limit.

import type { SqlText } from "../sql-text.ts";
import { parseAssignments } from "../syntax.ts";
import type { Reporter } from "./report.ts";

/** With their keys' hashes and their defaults, small rows can be this much larger than their SQL. */
const GROWTH = 16;
const DEFAULT_LIMIT_BYTES = 150_000_000;
/** These actions end a transaction, most of them implicitly. */
const ENDING = /^(COMMIT|ROLLBACK|START|BEGIN|LOCK|TRUNCATE|RENAME|ALTER|(CREATE|DROP)(?! TEMP))/;

export class TransactionSplitter {
  readonly #maxBytes: number;
  readonly #reporter: Reporter;
  #isAutocommit = true;
  /** Whether START TRANSACTION or BEGIN is in effect. */
  isStarted = false;
  #isSplit = false;
  #bytes = 0;

  constructor(limitBytes: number, reporter: Reporter) {
    this.#maxBytes = (limitBytes || DEFAULT_LIMIT_BYTES) / GROWTH;
    this.#reporter = reporter;
  }

  get hasUncommittedRows(): boolean {
    return this.#bytes > 0;
  }

  /** Returns the statement that must run before this one, if any. */
  push(sql: SqlText, action: string): string | undefined {
    if (/^(ROLLBACK|RELEASE)$/.test(action) && this.#isSplit) {
      this.#reporter.refuse(
        `${action} cannot work, because its transaction is too large to stay whole; ` +
          "raise spec.groupReplication.transactionSizeLimit",
      );
    }
    const autocommit = parseAssignments(sql).find(({ variable }) => variable === "autocommit");
    const wasAutocommit = this.#isAutocommit;
    if (autocommit) this.#isAutocommit = !/^(0|OFF|FALSE)$/i.test(autocommit.value.name);
    const isPartial = action === "ROLLBACK" && sql.has(/\bTO\b/i);
    if (ENDING.test(action) && !isPartial || this.#isAutocommit && !wasAutocommit) {
      this.isStarted = sql.has(/^\s*(START|BEGIN|\w+\s+AND\s+CHAIN)\b/i);
      [this.#isSplit, this.#bytes] = [false, 0];
    }
    const isWrite = /^(INSERT|REPLACE|UPDATE|DELETE)$/.test(action);
    if (!isWrite || this.#isAutocommit && !this.isStarted) return undefined;
    const { length } = sql.text;
    this.#bytes += length;
    if (this.#bytes <= Math.max(this.#maxBytes, length)) return undefined;
    [this.#isSplit, this.#bytes] = [true, length];
    this.#reporter.note("Committed a transaction early, because a group limits its size");
    return this.isStarted ? "COMMIT AND CHAIN" : "COMMIT";
  }
}
