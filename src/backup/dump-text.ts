// Pure: mysqldump's options, and checks and filters for its output.

/**
 * The flags for mysqldump. The dump runs in one transaction and takes no lock. It includes routines
 * and events, which mysqldump omits by default. It omits GTIDs, because a group rejects another
 * server's GTIDs and because reading them takes a global lock.
 */
export const MYSQLDUMP_FLAGS = [
  "--single-transaction",
  "--routines",
  "--events",
  "--triggers",
  "--hex-blob",
  "--no-tablespaces",
  "--default-character-set=utf8mb4",
  "--set-gtid-purged=OFF",
  "--max-allowed-packet=1G",
];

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
/**
 * How many bytes at the end of a dump are searched for mysqldump's "Dump completed" line. The
 * number is large, because earlier operator releases appended an ALTER EVENT statement after that
 * line for each enabled event, and there may be thousands.
 */
const TAIL_BYTES = 1 << 20;
const QUOTED_IDENTIFIER = "`(?:[^`]|``)*`";
/**
 * Matches the ALTER EVENT ... ENABLE statements that earlier operator releases appended after
 * mysqldump's "Dump completed" line.
 */
const ENABLE_EVENT_STATEMENT = new RegExp(
  `^ALTER DEFINER = ${QUOTED_IDENTIFIER}@${QUOTED_IDENTIFIER} EVENT ${QUOTED_IDENTIFIER}\\.${QUOTED_IDENTIFIER} ENABLE;$`,
  "gm",
);

/**
 * Keeps the last bytes of a dump, to check that mysqldump ran to completion. Checking the gzip file
 * is not enough, because a truncated dump can still be valid gzip.
 */
export class DumpTailBuffer {
  #chunks: Buffer[] = [Buffer.from("\n")];
  #bytes = 1;

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    while (this.#bytes - (this.#chunks[0]?.length ?? 0) >= TAIL_BYTES) {
      this.#bytes -= this.#chunks.shift()?.length ?? 0;
    }
  }

  get isComplete(): boolean {
    const text = Buffer.concat(this.#chunks).toString("latin1");
    // Find the last "Dump completed" line, and check that it is not just text in the body of a
    // stored routine. Row data needs no such check, because line breaks in rows are escaped.
    const closing = text.lastIndexOf(`\n${DUMP_COMPLETED_LINE}`);
    if (closing < 0) return false;
    const delimiter = text.lastIndexOf("\nDELIMITER ", closing);
    const isInRoutine = delimiter >= 0 && !/^\nDELIMITER ;\r?\n/.test(text.slice(delimiter));
    const rest = text.slice(closing + 1).replace(/^.*/, "");
    return !isInRoutine && rest.replace(ENABLE_EVENT_STATEMENT, "").trim() === "";
  }
}

const NEWLINE = 10;
const SEMICOLON = 59;
/** How many bytes at the start of a line are needed to decide whether to drop the line. */
const LINE_PREFIX_BYTES = 40;

/**
 * Removes mysqldump's SET GTID_PURGED and SET SQL_LOG_BIN statements from a dump. GTID_PURGED
 * cannot be set on a group member. Turning SQL_LOG_BIN off would keep the loaded data from
 * replicating to the other members.
 *
 * The filter never removes user data. It matches only at the start of a line, and line breaks in
 * row data are escaped. It also skips routine bodies, which lie between DELIMITER lines.
 */
export class GtidPurgedLineFilter {
  /** The start of a line that is still too short to classify. */
  #buffered: Buffer = Buffer.alloc(0);
  #isWithinLine = false;
  #isDropping = false;
  #isRoutine = false;
  #lastDropped = 0;

  push(chunk: Buffer): Buffer {
    const data = Buffer.concat([this.#buffered, chunk]);
    const kept: Buffer[] = [];
    let at = 0;
    while (at < data.length) {
      const newline = data.indexOf(NEWLINE, at);
      const end = newline < 0 ? data.length : newline + 1;
      if (!this.#isWithinLine) {
        if (newline < 0 && end - at < LINE_PREFIX_BYTES) break;
        this.#begin(data.toString("latin1", at, Math.min(end, at + LINE_PREFIX_BYTES)));
      }
      if (!this.#isDropping) kept.push(data.subarray(at, end));
      else this.#drop(data.subarray(at, newline < 0 ? end : newline), newline >= 0);
      this.#isWithinLine = newline < 0;
      at = end;
    }
    this.#buffered = data.subarray(at);
    return Buffer.concat(kept);
  }

  /** Call this at the end of the input. Returns the bytes that are still buffered. */
  end(): Buffer {
    return this.#buffered;
  }

  #begin(head: string): void {
    if (this.#isDropping) return;
    if (head.startsWith("DELIMITER ")) this.#isRoutine = !/^DELIMITER ;\s*$/.test(head);
    this.#isDropping = !this.#isRoutine &&
      /^SET @@(GLOBAL\.GTID_PURGED|SESSION\.SQL_LOG_BIN)\b/.test(head);
  }

  /**
   * Discards one piece of the statement that is being removed. The statement may span many lines,
   * so discarding continues until a line ends with a semicolon.
   */
  #drop(part: Buffer, isLineOver: boolean): void {
    this.#lastDropped = part.at(-1) ?? this.#lastDropped;
    if (isLineOver && this.#lastDropped === SEMICOLON) this.#isDropping = false;
  }
}
