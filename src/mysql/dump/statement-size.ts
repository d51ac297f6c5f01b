// Pure: finds a statement that is too large for the server. A dump drops each table before refilling
// it, so such a statement must be found before the load starts.

import type { DumpItem } from "./statement-reader.ts";

/** The command byte and the header of the query attributes count towards max_allowed_packet. */
const PACKET_OVERHEAD_BYTES = 4;

export class StatementSizeCheck {
  #currentBytes = 0;
  #largest = { bytes: 0, line: 0 };

  push({ kind, line, text }: DumpItem): void {
    this.#currentBytes = text.length + (kind === "continuation" ? this.#currentBytes : 0);
    if (this.#currentBytes > this.#largest.bytes) {
      this.#largest = { bytes: this.#currentBytes, line };
    }
  }

  /** Returns undefined if the server accepts every statement. */
  describeProblem(maxAllowedPacket: number): string | undefined {
    const needed = this.#largest.bytes + PACKET_OVERHEAD_BYTES;
    if (needed <= maxAllowedPacket) return undefined;
    return `the statement on line ${this.#largest.line} is too large; ` +
      `set max_allowed_packet in spec.mysqld to at least ${Math.ceil(needed / 2 ** 20)}M`;
  }
}
