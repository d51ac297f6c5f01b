// A marker file that says that this member is "misnumbered": it gives transactions different GTIDs
// than the rest of its group does (see tasks/drift/gtid-numbering.ts). Comparing GTID sets does not
// reveal this fault. Without the marker, the member would rejoin after a restart, and skip every
// transaction whose GTID it has already used. The marker is in the data directory, and is valid
// until a clone or a restore replaces the data.

import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { DATA_MARK_FILES } from "../../api/agent/pod-paths.ts";
import { readLastCloneTime } from "../../mysql/replication/last-clone.ts";
import type { Session } from "../../mysql/session.ts";
import { readDataMark } from "./data-mark.ts";

export class GtidMisnumberingMarkerFile {
  readonly #file: string;

  constructor(dataDirectory: string) {
    this.#file = `${dataDirectory}/${DATA_MARK_FILES.misnumbering}`;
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
    return (await readDataMark(this.#file, await readLastCloneTime(session) > 0))?.text ?? "";
  }
}
