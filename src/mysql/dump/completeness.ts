// Pure: notices a dump that was cut between two statements, by the closing line that its tool
// always writes.

import { DumpError, type DumpItem } from "./statement-reader.ts";

type Frame = {
  readonly kind: DumpItem["kind"];
  readonly opening: RegExp;
  readonly closing: RegExp;
  readonly missing: string;
};

const FRAMES: readonly Frame[] = [
  {
    kind: "comment",
    opening: /^-- (MySQL|MariaDB) dump \d/,
    closing: /^-- Dump completed/,
    missing: 'the line "-- Dump completed"',
  },
  {
    kind: "comment",
    opening: /^-- Adminer \d/,
    closing: /^-- \d{4}-\d\d-\d\d \d\d:\d\d:\d\d/,
    missing: "Adminer's closing comment with the time",
  },
  // phpMyAdmin, and mysqldump with --skip-comments.
  {
    kind: "statement",
    opening: /^\/\*!40101 SET @OLD_COLLATION_CONNECTION=/,
    closing: /^\/\*!40101 SET COLLATION_CONNECTION=@OLD_/,
    missing: "the statement that restores COLLATION_CONNECTION",
  },
];

export class CompletenessCheck {
  /** The line of each opening whose closing has not been seen yet. */
  readonly #open = new Map<Frame, number>();
  #hasFrame = false;
  #hasStatement = false;

  /** @throws DumpError if a dump starts before the previous one in the file has ended */
  push({ kind, line, text }: DumpItem): void {
    this.#hasStatement ||= kind === "statement";
    for (const frame of FRAMES) {
      if (frame.kind !== kind) continue;
      if (frame.closing.test(text)) this.#open.delete(frame);
      if (!frame.opening.test(text)) continue;
      this.#assertClosed(frame);
      this.#open.set(frame, line);
      this.#hasFrame = true;
    }
  }

  /**
   * Returns false if the file has no known closing line, so that a cut cannot be ruled out.
   * @throws DumpError if the file is truncated or empty
   */
  end(): boolean {
    for (const frame of FRAMES) this.#assertClosed(frame);
    if (!this.#hasStatement) throw new DumpError("the file contains no SQL statement");
    return this.#hasFrame;
  }

  #assertClosed(frame: Frame): void {
    const line = this.#open.get(frame);
    if (line === undefined) return;
    throw new DumpError(
      `the file is truncated: the dump that starts here lacks ${frame.missing}`,
      line,
    );
  }
}
