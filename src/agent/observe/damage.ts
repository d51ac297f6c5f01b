// What the volume records about the member's pages: the damage mark, which mysqld.sh or the page
// check writes, and the clone that has passed a check. Both are in the data directory, so a Restore
// removes them. CLONE does not copy them, so no backup has them.

import { existsSync } from "node:fs";
import { readFile, rm, stat } from "node:fs/promises";
import { z } from "zod";
import { ignoreNotFound } from "../../base/errors.ts";
import { UNLOCATED_DAMAGE } from "../../mysql/pages/state.ts";
import { replaceFile } from "../init/files.ts";
import { StateFile } from "../init/state-file.ts";
import { DAMAGE_MARK_FILE } from "../init/wrapper-script.ts";

export type DamageMark = { readonly damage: string; readonly at: number };

export class PageRecords {
  readonly #mark: string;
  /** The time at which the checked clone ended. */
  readonly checkedClone: StateFile<number>;

  constructor(dataDirectory: string) {
    this.#mark = `${dataDirectory}/${DAMAGE_MARK_FILE}`;
    this.checkedClone = new StateFile(`${dataDirectory}/pages-checked`, z.number());
  }

  /** A mark from before the last clone is void, whether or not it has been removed yet. */
  async readMark(clonedAt: number): Promise<DamageMark | undefined> {
    if (!existsSync(this.#mark)) return undefined;
    const at = (await stat(this.#mark).catch(ignoreNotFound))?.mtimeMs ?? -1;
    if (at < clonedAt) {
      // A read-only volume must not stop the observation.
      if (at >= 0) await this.removeMark().catch(() => {});
      return undefined;
    }
    const text = await readFile(this.#mark, "utf8").catch(ignoreNotFound);
    return { damage: text || UNLOCATED_DAMAGE, at };
  }

  writeMark(damage: string): Promise<void> {
    return replaceFile(this.#mark, damage, 0o644, { flush: true });
  }

  removeMark(): Promise<void> {
    return rm(this.#mark, { force: true });
  }
}
