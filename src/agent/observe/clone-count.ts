// Counts the clones that have completed since the member was last ONLINE. The count limits further
// clones (decide/copy.ts), so it is kept on the volume, where it outlives the agent and the data.

import { z } from "zod";
import { StateFile } from "../init/state-file.ts";

const recordSchema = z.object({ clonedAt: z.number(), count: z.number() });
type CloneCount = z.infer<typeof recordSchema>;

export class CloneCounter {
  readonly #file: StateFile<CloneCount>;
  #last: CloneCount | undefined;
  #stored: CloneCount | undefined;

  constructor(volumeDirectory: string) {
    this.#file = new StateFile(`${volumeDirectory}/clones.json`, recordSchema);
  }

  /** `clonedAt` identifies the server's latest completed clone, and is 0 if there is none. */
  async update(clonedAt: number, isOnline: boolean): Promise<number> {
    let last = this.#last ?? (this.#stored = await this.#file.read() ?? { clonedAt: 0, count: 0 });
    if (clonedAt !== 0 && clonedAt !== last.clonedAt) {
      last = { clonedAt, count: last.count + 1 };
    }
    if (isOnline && last.count > 0) last = { ...last, count: 0 };
    this.#last = last;
    // A full disk must not stop the observation. The next one tries again.
    if (last !== this.#stored) await this.#store(last).catch(() => {});
    return last.count;
  }

  async #store(record: CloneCount): Promise<void> {
    await this.#file.write(record);
    this.#stored = record;
  }
}
