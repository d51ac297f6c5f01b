// The sizing's files on the Pod's memory-backed volume. Two of them are read by mysqld.sh.

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { replaceFile } from "../../init/files.ts";
import { DROP_PAGE_CACHE_FILE, START_OPTIONS_FILE } from "../../init/wrapper-script.ts";

export class StartOptionFiles {
  readonly #file: string;
  readonly #dropRequest: string;
  readonly #connections: string;

  constructor(runDirectory: string) {
    this.#file = `${runDirectory}/${START_OPTIONS_FILE}`;
    this.#dropRequest = `${runDirectory}/${DROP_PAGE_CACHE_FILE}`;
    this.#connections = `${runDirectory}/sized-connections.json`;
  }

  /**
   * The options for mysqld's next start. `agent init` writes an empty list. Undefined in a Pod that
   * an operator without automatic sizing created.
   */
  read(): Map<string, number> | undefined {
    if (!existsSync(this.#file)) return undefined;
    const lines = readFileSync(this.#file, "utf8").matchAll(/^(\w+) (\d+)$/gm);
    return new Map([...lines].map(([, name = "", value]) => [name, Number(value)]));
  }

  async write(options: ReadonlyMap<string, number>): Promise<void> {
    const text = [...options].map(([name, value]) => `${name} ${value}\n`).join("");
    await writeIfChanged(this.#file, text);
  }

  /** The values of max_connections that the agent may have given to the running server. */
  readOwnConnections(): number[] {
    const atStart = this.read()?.get("max_connections") ?? [];
    const isRecorded = existsSync(this.#connections);
    return [atStart, isRecorded ? JSON.parse(readFileSync(this.#connections, "utf8")) : []].flat();
  }

  /** Call before a change, with the old and the new value, because the agent may die in between. */
  async recordOwnConnections(values: readonly number[]): Promise<void> {
    await writeIfChanged(this.#connections, JSON.stringify(values));
  }

  /** Asks mysqld.sh to keep releasing the page cache of mysqld's files, or to stop doing so. */
  setDroppingPageCache(isWanted: boolean): void {
    if (isWanted) writeFileSync(this.#dropRequest, "");
    else rmSync(this.#dropRequest, { force: true });
  }
}

async function writeIfChanged(file: string, text: string): Promise<void> {
  if (existsSync(file) && readFileSync(file, "utf8") === text) return;
  await replaceFile(file, text, 0o644);
}
