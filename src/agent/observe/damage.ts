// What the volume records about the member's pages: the damage mark, which mysqld.sh or the page
// check writes, and the clone that has passed a check. Both are in the data directory, so a Restore
// removes them. CLONE does not copy them, so no backup has them.

import { rm } from "node:fs/promises";
import { z } from "zod";
import { UNLOCATED_DAMAGE } from "../../mysql/pages/state.ts";
import { replaceFile } from "../init/files.ts";
import { StateFile } from "../init/state-file.ts";
import { DAMAGE_MARK_FILE } from "../init/wrapper-script.ts";
import { readDataMark } from "./data-mark.ts";

export type DamageMark = { readonly damage: string; readonly at: number };

export class PageRecords {
  readonly #mark: string;
  /** The time at which the checked clone ended. */
  readonly checkedClone: StateFile<number>;

  constructor(dataDirectory: string) {
    this.#mark = `${dataDirectory}/${DAMAGE_MARK_FILE}`;
    this.checkedClone = new StateFile(`${dataDirectory}/pages-checked`, z.number());
  }

  async readMark(clonedAt: number): Promise<DamageMark | undefined> {
    const mark = await readDataMark(this.#mark, clonedAt > 0);
    return mark && { damage: mark.text || UNLOCATED_DAMAGE, at: mark.at };
  }

  writeMark(damage: string): Promise<void> {
    return replaceFile(this.#mark, damage, 0o644, { flush: true });
  }

  removeMark(): Promise<void> {
    return rm(this.#mark, { force: true });
  }
}
