// The record that this member numbers transactions differently from its group (see
// tasks/drift/gtid-numbering.ts). GTID sets do not show that: after a restart the member would
// rejoin and skip the transactions whose numbers it has already used. So the record is a file in the
// data directory, and it applies until a clone or a restore replaces the data.

import { existsSync } from "node:fs";
import { readFile, rm, stat, writeFile } from "node:fs/promises";
import type { Session } from "../../mysql/session.ts";

const LAST_CLONE_SQL = `
  SELECT MAX(UNIX_TIMESTAMP(END_TIME)) seconds FROM performance_schema.clone_status
   WHERE STATE = 'Completed'`;

export class MisnumberingRecord {
  readonly #file: string;

  constructor(dataDirectory: string) {
    this.#file = `${dataDirectory}/gtid-misnumbering`;
  }

  async write(evidence: string): Promise<void> {
    await writeFile(this.#file, evidence, { flush: true });
  }

  /** Returns the evidence, or "". Deletes a record that predates the last clone. @throws SqlError */
  async read(session: Session): Promise<string> {
    if (!existsSync(this.#file)) return "";
    const [clone] = await session.query(LAST_CLONE_SQL);
    const { mtimeMs } = await stat(this.#file);
    if (Number(clone?.seconds) * 1000 <= mtimeMs) return await readFile(this.#file, "utf8");
    await rm(this.#file);
    return "";
  }
}
