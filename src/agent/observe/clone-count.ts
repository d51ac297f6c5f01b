// Counts the clones that have completed since the member was last ONLINE. The count limits further
// clones (decide/copy.ts), so it is kept on the volume, where it outlives the agent and the data.

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { replaceFile } from "../init/files.ts";

const recordSchema = z.object({ clonedAt: z.number(), count: z.number() });
type CloneCount = z.infer<typeof recordSchema>;

export class CloneCounter {
  readonly #file: string;
  #last: CloneCount | undefined;
  #stored: CloneCount | undefined;

  constructor(volumeDirectory: string) {
    this.#file = `${volumeDirectory}/clones.json`;
  }

  /** `clonedAt` identifies the server's latest completed clone, and is 0 if there is none. */
  async update(clonedAt: number, isOnline: boolean): Promise<number> {
    let last = this.#last ?? (this.#stored = await this.#read());
    if (clonedAt !== 0 && clonedAt !== last.clonedAt) {
      last = { clonedAt, count: last.count + 1 };
    }
    if (isOnline && last.count > 0) last = { ...last, count: 0 };
    this.#last = last;
    // A full disk must not stop the observation. The next one tries again.
    if (last !== this.#stored) await this.#store(last).catch(() => {});
    return last.count;
  }

  async #read(): Promise<CloneCount> {
    const text = existsSync(this.#file) ? await readFile(this.#file, "utf8") : "";
    return recordSchema.safeParse(parseJson(text)).data ??
      { clonedAt: 0, count: 0 };
  }

  async #store(record: CloneCount): Promise<void> {
    await replaceFile(this.#file, JSON.stringify(record), 0o644, { flush: true });
    this.#stored = record;
  }
}
