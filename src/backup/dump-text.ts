// Pure: checks and filters for mysqldump's output.

import { disableReplicatedEvents } from "../mysql/dump/event-status.ts";
import { DumpError, type DumpItem, StatementReader } from "../mysql/dump/statement-reader.ts";
import { StatementSizeCheck } from "../mysql/dump/statement-size.ts";
import { countLineBreaks, StatementWriter } from "../mysql/dump/statement-writer.ts";

/** Throws if mysqldump failed or did not finish. `end` is the last part of its output. */
export function assertDumpComplete(
  { code, stderr }: { readonly code: number | null; readonly stderr: string },
  end: string,
): void {
  if (code === 0 && end.includes(DUMP_COMPLETED_LINE)) return;
  const lines = stderr.split("\n").filter((line) => line !== "" && !line.includes("[Warning]"));
  const why = lines.at(-1) ??
    `mysqldump ended with ${code === null ? "a signal" : `exit code ${code}`}`;
  throw new Error(`the dump is incomplete: ${why}`);
}

/** The start of the last line that mysqldump writes. */
export const DUMP_COMPLETED_LINE = "-- Dump completed";
const QUOTED_IDENTIFIER = "`(?:[^`]|``)*`";
/**
 * Matches the ALTER EVENT ... ENABLE statements that earlier operator releases appended after
 * mysqldump's "Dump completed" line.
 */
const ENABLE_EVENT_STATEMENT = new RegExp(
  `^ALTER DEFINER = ${QUOTED_IDENTIFIER}@${QUOTED_IDENTIFIER} EVENT ${QUOTED_IDENTIFIER}\\.${QUOTED_IDENTIFIER} ENABLE$`,
);

/**
 * Checks that a dump ends with mysqldump's closing line. Checking the gzip file is not enough,
 * because a truncated dump can still be valid gzip.
 */
export class DumpEndCheck {
  /** Measures the statements in the same pass. */
  readonly sizes: StatementSizeCheck = new StatementSizeCheck();
  readonly #reader = new StatementReader();
  #isClosed = false;

  /** @throws DumpError if the text is not SQL */
  push(chunk: Buffer): void {
    this.#note(this.#reader.push(chunk));
  }

  /** Call this at the end of the input. Returns true if the dump is complete. */
  end(): boolean {
    try {
      this.#note(this.#reader.end());
    } catch (error) {
      if (error instanceof DumpError) return false;
      throw error;
    }
    return this.#isClosed;
  }

  #note(items: readonly DumpItem[]): void {
    for (const item of items) {
      const { kind, text } = item;
      this.sizes.push(item);
      this.#isClosed = kind === "comment"
        ? text.startsWith(DUMP_COMPLETED_LINE)
        : this.#isClosed && ENABLE_EVENT_STATEMENT.test(text);
    }
  }
}

const GTID_STATEMENT = /^SET @@(GLOBAL\.GTID_PURGED|SESSION\.SQL_LOG_BIN)\b/;

/**
 * Removes mysqldump's SET GTID_PURGED and SET SQL_LOG_BIN statements from a dump. GTID_PURGED
 * cannot be set on a group member. Turning SQL_LOG_BIN off would keep the loaded data from
 * replicating to the other members. Only whole statements are removed, never parts of rows or
 * routines. It also keeps the dump's disabled events from being enabled.
 */
export class DumpLoadFilter {
  readonly #reader = new StatementReader();
  readonly #writer = new StatementWriter();
  #removedLines = 0;

  /** @throws DumpError */
  push(chunk: Buffer): Buffer {
    return this.#filter(this.#reader.push(chunk));
  }

  /** Call this at the end of the input. Returns the remaining bytes. @throws DumpError */
  end(): Buffer {
    return this.#filter(this.#reader.end());
  }

  #filter(items: readonly DumpItem[]): Buffer {
    let kept = "";
    for (const item of items) {
      if (item.kind === "statement" && GTID_STATEMENT.test(item.text)) {
        this.#removedLines += 1 + countLineBreaks(item.text);
        continue;
      }
      const text = item.kind === "statement" ? disableReplicatedEvents(item.text) : item.text;
      kept += this.#writer.write({ ...item, text, line: item.line - this.#removedLines });
    }
    return Buffer.from(kept, "latin1");
  }
}
