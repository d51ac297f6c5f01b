// Which settings have changed since the server's files were written. Kubernetes brings a changed ConfigMap to the agent
// within two minutes; the server reads its file when its Pod is made.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import { withoutRefusal } from "../../mysql/client-fencing.ts";
import type { UserSettings } from "../../mysql/config/my-cnf.ts";
import { parseOptionFile } from "../../mysql/config/option-file.ts";

export type ServerFile = {
  /** As the server has it, and as it would be written now. */
  readonly text: string;
  /** What that version sets by itself, whatever anybody asks for; Pods of early versions do not tell. */
  readonly own?: string | undefined;
};
export type ServerFiles = () => Promise<{
  readonly written: ServerFile;
  readonly wanted: ServerFile;
  /** Stands for what it is made from. */
  readonly by: string;
  /** The part of `wanted` that the user wrote. */
  readonly user?: UserSettings;
}>;

const EVERY_MS = 15_000;

export class PendingSettings {
  readonly #files: ServerFiles;
  readonly #log: Logger;
  readonly #rounds: Rounds;
  #names: readonly string[] = [];
  #by = "";

  constructor(
    { serverFiles, clock, log }: { serverFiles: ServerFiles; clock: Clock; log: Logger },
  ) {
    this.#files = serverFiles;
    this.#log = log;
    this.#rounds = new Rounds(clock);
  }

  /** What is known, and begins the next look if it is time. Names, never values: those may be secrets. */
  look(): readonly string[] {
    this.#rounds.begin(() => this.#read());
    return this.#names;
  }

  /** Stands for the texts by which that is known. */
  get by(): string {
    return this.#by;
  }

  async #read(): Promise<number> {
    try {
      const { by, written, wanted } = await this.#files();
      this.#names = changedSettings(written, wanted);
      this.#by = by;
    } catch (error) {
      // A file that is just being replaced; what was known counts.
      this.#log.debug("settings not compared", { err: describeError(error) });
    }
    return EVERY_MS;
  }
}

/**
 * Names of the settings in which two option files differ because somebody has changed them, sorted. What another version sets
 * otherwise by itself is no change: an upgrade of the operator would restart every server for it.
 */
export function changedSettings(written: ServerFile, wanted: ServerFile): string[] {
  if (written.text === wanted.text) return [];
  const [before, after] = [settingsOf(written.text), settingsOf(wanted.text)];
  const [ownBefore, ownAfter] = [settingsOf(written.own ?? ""), settingsOf(wanted.own ?? "")];
  const isOurs = (name: string) =>
    before.get(name) === ownBefore.get(name) && after.get(name) === ownAfter.get(name);
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name) && !isOurs(name)).sort();
}

/** By name, all values of those that may stand there several times. */
function settingsOf(text: string): Map<string, string> {
  const settings = new Map<string, string>();
  for (const { name, value = "" } of parseOptionFile(text, "").options) {
    const bare = name.replace(/^loose_/, "");
    // What the agent puts in front of it is nobody's wish.
    const wished = bare === "init_connect" ? withoutRefusal(value) : value;
    if (bare === "init_connect" && wished === "") continue;
    settings.set(bare, `${settings.get(bare) ?? ""}${wished}\n`);
  }
  return settings;
}
