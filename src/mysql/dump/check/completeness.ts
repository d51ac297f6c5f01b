// Pure: notices a dump that was cut between two statements, by the closing line that its tool
// always writes.

import { DumpError } from "../error.ts";
import type { DumpItem } from "../source/statement-reader.ts";

/** A stored Backup requires mysqldump's closing line. A file may come from any tool. */
export type ClosingLine = "required" | "expected" | "optional";

type Frame = { readonly opening: RegExp; readonly closing: RegExp; readonly missing: string };

const MYSQLDUMP: Frame = {
  // Before version 10.11, mysqldump wrote no closing line.
  opening: /^-- (MySQL|MariaDB) dump (?!\d\.|10\.(\d|10)\b)\d/,
  closing: /^-- Dump completed/,
  missing: 'the line "-- Dump completed"',
};
const FRAMES: readonly Frame[] = [
  MYSQLDUMP,
  {
    opening: /^-- Adminer [4-9]/,
    closing: /^-- \d{4}-\d\d-\d\d \d\d:\d\d:\d\d/,
    missing: "Adminer's closing comment with the time",
  },
  {
    opening: /^-- HeidiSQL /,
    closing: /^\/\*!400?1\d+ SET (CHARACTER_SET_CLIENT=@OLD_|FOREIGN_KEY_CHECKS=(1|@OLD_))/,
    missing: "the statement that restores CHARACTER_SET_CLIENT",
  },
  // phpMyAdmin, and mysqldump with --skip-comments.
  {
    opening: /^\/\*!40101 SET @OLD_COLLATION_CONNECTION=/,
    closing: /^\/\*!40101 SET COLLATION_CONNECTION=@OLD_/,
    missing: "the statement that restores COLLATION_CONNECTION",
  },
];
/** Stored data up to 0.2.0: those dumps may have these statements after the closing line. */
const ENABLE_EVENT = /^ALTER DEFINER = `_*`@`_*` EVENT `_*`\.`_*` ENABLE$/;

export class CompletenessCheck {
  /** Whether the format has a closing line. If not, a cut cannot be ruled out. */
  hasFrame = false;
  /** Whether mysqldump or this product wrote the file. No statement then reads a table. */
  isMysqldump = false;
  readonly #closingLine: ClosingLine;
  /** The place of each opening whose closing has not been seen yet. */
  readonly #open = new Map<Frame, string>();
  #hasStatement = false;
  #isAtClosingLine = false;

  constructor(closingLine: ClosingLine) {
    this.#closingLine = closingLine;
  }

  /** @throws DumpError if a dump starts before the previous one in the file has ended */
  push(item: DumpItem): void {
    const isStatement = item.kind === "statement";
    const text = isStatement ? item.sql.text : item.text;
    this.#hasStatement ||= isStatement;
    this.#isAtClosingLine = isStatement
      ? this.#isAtClosingLine && item.sql.has(ENABLE_EVENT)
      : MYSQLDUMP.closing.test(text);
    for (const frame of FRAMES) {
      if (frame.closing.test(text)) this.#open.delete(frame);
      if (!frame.opening.test(text)) continue;
      this.#assertClosed(frame);
      this.#open.set(frame, item.place);
      this.hasFrame = this.#closingLine !== "optional";
      this.isMysqldump ||= frame === MYSQLDUMP;
    }
  }

  /** @throws DumpError if the file is truncated or empty */
  end(): void {
    if (this.#closingLine === "required" && !this.#isAtClosingLine) {
      throw new DumpError(`the dump is incomplete: it does not end with ${MYSQLDUMP.missing}`);
    }
    for (const frame of FRAMES) this.#assertClosed(frame);
    if (!this.#hasStatement) throw new DumpError("the file contains no SQL statement");
  }

  #assertClosed(frame: Frame): void {
    const place = this.#open.get(frame);
    if (place === undefined || this.#closingLine === "optional") return;
    throw new DumpError(
      `the file is truncated: the dump that starts here lacks ${frame.missing}. If the file is ` +
        "complete, but old or edited, import it with --allow-incomplete",
      place,
    );
  }
}
