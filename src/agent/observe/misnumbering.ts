// A marker file that says that this member is "misnumbered": it gives transactions different GTIDs
// than the rest of its group does (see tasks/drift/gtid-numbering.ts). Comparing GTID sets does not
// reveal this fault. Without the marker, the member would rejoin after a restart, and skip every
// transaction whose GTID it has already used. The marker is in the data directory, and is valid
// until a clone or a restore replaces the data.

import { existsSync } from "node:fs";
import { readFile, rm, stat, writeFile } from "node:fs/promises";
import { readLastCloneTime } from "../../mysql/replication/last-clone.ts";
import type { Session } from "../../mysql/session.ts";

export class GtidMisnumberingMarkerFile {
  readonly #file: string;

  constructor(dataDirectory: string) {
    this.#file = `${dataDirectory}/gtid-misnumbering`;
  }

  async write(evidence: string): Promise<void> {
    await writeFile(this.#file, evidence, { flush: true });
  }

  /**
   * Returns the marker file's text, which describes the GTID mismatch, or "" if there is no marker.
   * A marker that is older than the last clone is deleted and ignored.
   * @throws SqlError
   */
  async read(session: Session): Promise<string> {
    if (!existsSync(this.#file)) return "";
    const clonedAt = await readLastCloneTime(session);
    const { mtimeMs } = await stat(this.#file);
    if (clonedAt <= mtimeMs) return await readFile(this.#file, "utf8");
    await rm(this.#file);
    return "";
  }
}
