// Finds out whether an application may read the binary logs, as a replica or for change data capture.
// The position of such a reader is unknown, so its logs are kept for as long as there is room.

import { isApplicationAccount } from "../../../api/cluster/source-scope.ts";
import { describeError } from "../../../base/errors.ts";
import { readPrivilegeHolders } from "../../../mysql/accounts/holders.ts";
import { type BinlogRetentionInput, isVolumeSpaceLow } from "../../../mysql/binlog/retention.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";

export type ApplicationReaderOptions = ContextFields<"clock" | "log"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly volume: Pick<DataVolumeFiles, "contents">;
};

const MIN_INTERVAL_MS = 10_000;

export class ApplicationReaderObserver {
  readonly #options: ApplicationReaderOptions;
  /** A purge is final, so assume a reader until the accounts have been read. */
  #hasReader = true;
  #sizes: BinlogRetentionInput["forApplications"];
  #nextAt = -Infinity;

  constructor(options: ApplicationReaderOptions) {
    this.#options = options;
  }

  async read(facts: BinlogRetentionInput): Promise<BinlogRetentionInput["forApplications"]> {
    const { clock, local, log, volume } = this.#options;
    // Nothing may delay the purge on a volume that is filling up.
    if (isVolumeSpaceLow(facts)) return undefined;
    const at = clock.monotonic();
    if (at < this.#nextAt) return this.#sizes;
    this.#hasReader = await local
      .withSession((session) => readPrivilegeHolders(session, "Repl_slave_priv = 'Y'"))
      .then((holders) => holders.some(isApplicationAccount), (error: unknown) => {
        log.warn("cannot list the accounts that may read binary logs", {
          err: describeError(error),
        });
        return this.#hasReader;
      });
    const files = this.#hasReader ? await volume.contents() : undefined;
    this.#sizes = files &&
      { data: files.data, occupied: files.data + files.relayLogs + files.kept };
    // Spend at most a twentieth of the time on measuring.
    this.#nextAt = at + Math.max(MIN_INTERVAL_MS, 20 * (clock.monotonic() - at));
    return this.#sizes;
  }
}
