// Remembers the applier's last error until the server has the failed transaction. mysqld forgets
// the error when it restarts, and the member could then be cloned as if it were only behind.

import { z } from "zod";
import { DATA_MARK_FILES } from "../../api/agent/pod-paths.ts";
import type { DataFacts } from "../../mysql/queries.ts";
import { subtractGtidSets } from "../../mysql/replication/gtid.ts";
import type { RecordedApplierError } from "../decide/facts.ts";
import { StateFile } from "../init/state-file.ts";
import { withoutValues } from "../../mysql/error-text.ts";

const recordSchema = z.object({
  errno: z.number(),
  transaction: z.string(),
  // Stored data up to 0.6.0: the message quotes values.
  message: z.string().transform((message) => withoutValues(message)),
  at: z.number(),
  committedAt: z.number().optional(),
  isRepeated: z.boolean(),
});

export class ApplierErrorRecord {
  readonly #file: StateFile<RecordedApplierError>;
  #last: RecordedApplierError | undefined;
  #stored: RecordedApplierError | undefined;

  constructor(dataDirectory: string) {
    this.#file = new StateFile(`${dataDirectory}/${DATA_MARK_FILES.applierError}`, recordSchema);
  }

  /** Records what the server reports now, and returns the error that is still unresolved. */
  async update(data: DataFacts): Promise<RecordedApplierError | undefined> {
    if (this.#last === undefined) this.#last = this.#stored = await this.#file.read();
    this.#last = deriveRecord(this.#last, data);
    // A full disk must not stop the observation. The next one tries again.
    if (this.#last !== this.#stored) await this.#store().catch(() => {});
    return this.#last;
  }

  async #store(): Promise<void> {
    if (this.#last === undefined) await this.#file.remove();
    else await this.#file.write(this.#last);
    this.#stored = this.#last;
  }
}

function deriveRecord(
  last: RecordedApplierError | undefined,
  { applierError: now, executed }: DataFacts,
): RecordedApplierError | undefined {
  // The GTID set is empty once the server has been erased for a clone.
  if (now === undefined) {
    return last && executed && subtractGtidSets(last.transaction, executed) ? last : undefined;
  }
  const isSame = last?.transaction === now.transaction && last.errno === now.errno;
  return isSame && now.at <= last.at ? last : { ...now, isRepeated: isSame };
}
