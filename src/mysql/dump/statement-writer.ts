// Pure: turns the items of a dump back into input for the mysql client.
//
// Each item is written on the line that it names. The line number in an error of the client
// therefore identifies the line of the dump, without a table that grows with the file.

import type { DumpItem } from "./statement-reader.ts";

export class StatementWriter {
  #line = 1;
  #last: DumpItem["kind"] | undefined;

  /** Returns binary text. Lines are only added, so an item whose line has passed follows directly. */
  write({ kind, line, terminator = "", text }: DumpItem): string {
    const isCommand = kind === "delimiter";
    // A comment extends to the end of its line, and DELIMITER needs a line of its own.
    const needsBreak = this.#last === "comment" ||
      isCommand && this.#last !== undefined && this.#last !== "delimiter";
    const breaks = Math.max(line - this.#line, needsBreak ? 1 : 0);
    const output = "\n".repeat(breaks) + (isCommand ? `DELIMITER ${text}\n` : text + terminator);
    this.#line += countLineBreaks(output);
    this.#last = kind;
    return output;
  }
}

export function countLineBreaks(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count++;
  return count;
}
