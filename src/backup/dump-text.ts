// Pure: what is known of mysqldump's text and messages.

/**
 * One transaction and no lock. What it leaves out by default and an application may have: routines and events. No GTIDs:
 * a group refuses those of others, and to read them takes a global lock.
 */
export const DUMP_FLAGS = [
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

/** @throws when it is not whole */
export function assertWhole(
  { code, stderr }: { readonly code: number | null; readonly stderr: string },
  end: string,
): void {
  if (code === 0 && end.includes(CLOSING_LINE)) return;
  const lines = stderr.split("\n").filter((line) => line !== "" && !line.includes("[Warning]"));
  const why = lines.at(-1) ?? `it has ended with ${code ?? "a signal"}`;
  throw new Error(`the dump is not whole: ${why}`);
}

/** The start of the last line that mysqldump writes. */
export const CLOSING_LINE = "-- Dump completed";
/** Room for the closing line and for thousands of the statements that may follow it. */
const TAIL_BYTES = 1 << 20;
const NAME = "`(?:[^`]|``)*`";
/** Earlier versions of this operator put these after the closing line. */
const ENABLING = new RegExp(
  `^ALTER DEFINER = ${NAME}@${NAME} EVENT ${NAME}\\.${NAME} ENABLE;$`,
  "gm",
);

/** Keeps the end of a dump, to tell whether mysqldump finished it. A cut dump can still be a valid gzip file. */
export class DumpTail {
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
    // Line breaks in rows are escaped, so only the body of a routine can have such a line too.
    const closing = text.lastIndexOf(`\n${CLOSING_LINE}`);
    if (closing < 0) return false;
    const delimiter = text.lastIndexOf("\nDELIMITER ", closing);
    const isInRoutine = delimiter >= 0 && !/^\nDELIMITER ;\r?\n/.test(text.slice(delimiter));
    const rest = text.slice(closing + 1).replace(/^.*/, "");
    return !isInRoutine && rest.replace(ENABLING, "").trim() === "";
  }
}

const NEWLINE = 10;
const SEMICOLON = 59;
/** So much of a line tells what it is. */
const HEAD_BYTES = 40;

/**
 * Leaves out of a dump what concerns GTIDs: a group refuses those of another server, and without the binary log its other
 * members would get nothing. Only whole statements of mysqldump's own go. Text of users stands within a line, or between
 * lines that change the delimiter.
 */
export class GtidFilter {
  /** The beginning of a line that is too short to tell. */
  #held: Buffer = Buffer.alloc(0);
  #isWithinLine = false;
  #isDropping = false;
  #isRoutine = false;
  #lastDropped = 0;

  push(chunk: Buffer): Buffer {
    const data = Buffer.concat([this.#held, chunk]);
    const kept: Buffer[] = [];
    let at = 0;
    while (at < data.length) {
      const newline = data.indexOf(NEWLINE, at);
      const end = newline < 0 ? data.length : newline + 1;
      if (!this.#isWithinLine) {
        if (newline < 0 && end - at < HEAD_BYTES) break;
        this.#begin(data.toString("latin1", at, Math.min(end, at + HEAD_BYTES)));
      }
      if (!this.#isDropping) kept.push(data.subarray(at, end));
      else this.#drop(data.subarray(at, newline < 0 ? end : newline), newline >= 0);
      this.#isWithinLine = newline < 0;
      at = end;
    }
    this.#held = data.subarray(at);
    return Buffer.concat(kept);
  }

  /** What is left when nothing more comes. */
  end(): Buffer {
    return this.#held;
  }

  #begin(head: string): void {
    if (this.#isDropping) return;
    if (head.startsWith("DELIMITER ")) this.#isRoutine = !/^DELIMITER ;\s*$/.test(head);
    this.#isDropping = !this.#isRoutine &&
      /^SET @@(GLOBAL\.GTID_PURGED|SESSION\.SQL_LOG_BIN)\b/.test(head);
  }

  /** A set of GTIDs may have many lines. */
  #drop(part: Buffer, isLineOver: boolean): void {
    this.#lastDropped = part.at(-1) ?? this.#lastDropped;
    if (isLineOver && this.#lastDropped === SEMICOLON) this.#isDropping = false;
  }
}
