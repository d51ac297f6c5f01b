// The sizing's files on the Pod's memory-backed volume. Two of them are read by mysqld.sh.

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { z } from "zod";
import { replaceFile } from "../../init/files.ts";
import { StateFile } from "../../init/state-file.ts";
import { DROP_PAGE_CACHE_FILE, START_OPTIONS_FILE } from "../../init/wrapper-script.ts";

export class StartOptionFiles {
  readonly #file: string;
  readonly #dropRequest: string;
  readonly #connections: StateFile<readonly number[]>;

  constructor(runDirectory: string) {
    this.#file = `${runDirectory}/${START_OPTIONS_FILE}`;
    this.#dropRequest = `${runDirectory}/${DROP_PAGE_CACHE_FILE}`;
    this.#connections = new StateFile<readonly number[]>(
      `${runDirectory}/sized-connections.json`,
      z.array(z.number()),
    );
  }

  /** The options for mysqld's next start. `agent init` writes an empty list. */
  read(): Map<string, number> {
    const lines = readFileSync(this.#file, "utf8").matchAll(/^(\w+) (\d+)$/gm);
    return new Map([...lines].map(([, name = "", value]) => [name, Number(value)]));
  }

  async write(options: ReadonlyMap<string, number>): Promise<void> {
    const text = [...options].map(([name, value]) => `${name} ${value}\n`).join("");
    if (readFileSync(this.#file, "utf8") === text) return;
    await replaceFile(this.#file, text, 0o644);
  }

  /** The values of max_connections that the agent may have given to the running server. */
  readOwnConnections(): number[] {
    const atStart = this.read().get("max_connections") ?? [];
    return [atStart, this.#connections.readSync() ?? []].flat();
  }

  /** Call before a change, with the old and the new value, because the agent may die in between. */
  async recordOwnConnections(values: readonly number[]): Promise<void> {
    if (this.#connections.readSync()?.join() !== values.join()) {
      await this.#connections.write(values);
    }
  }

  /** Asks mysqld.sh to keep releasing the page cache of mysqld's files, or to stop doing so. */
  setDroppingPageCache(isWanted: boolean): void {
    if (isWanted) writeFileSync(this.#dropRequest, "");
    else rmSync(this.#dropRequest, { force: true });
  }
}
