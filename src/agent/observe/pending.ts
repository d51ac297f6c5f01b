// Finds the mysqld settings that have changed since my.cnf was written, and so need a restart.
// Kubernetes updates a mounted ConfigMap within two minutes, but my.cnf is written only when the
// Pod is created.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import { withoutFenceMarker } from "../../mysql/client-fencing.ts";
import type { UserSettings } from "../../mysql/config/my-cnf.ts";
import { parseOptionFile } from "../../mysql/config/option-file.ts";

export type ServerFile = {
  /** The content of the option file. */
  readonly text: string;
  /**
   * The operator's built-in settings in that version. Pods of early versions do not record them.
   */
  readonly own?: string | undefined;
};
export type ServerFiles = () => Promise<{
  readonly written: ServerFile;
  readonly wanted: ServerFile;
  /** Hash of the inputs from which `wanted` was rendered. */
  readonly by: string;
  /** The part of `wanted` that the user wrote. */
  readonly user?: UserSettings;
}>;

const INTERVAL_MS = 15_000;

export class PendingSettings {
  readonly #files: ServerFiles;
  readonly #log: Logger;
  readonly #rounds: Rounds;
  #names: readonly string[] = [];
  #inputHash = "";

  constructor(
    { serverFiles, clock, log }: { serverFiles: ServerFiles; clock: Clock; log: Logger },
  ) {
    this.#files = serverFiles;
    this.#log = log;
    this.#rounds = new Rounds(clock);
  }

  /** Returns the last result and starts a check if one is due. Only names: values may be secret. */
  poll(): readonly string[] {
    this.#rounds.startIfDue(() => this.#read());
    return this.#names;
  }

  /** Hash of the inputs that the last result is based on. */
  get inputHash(): string {
    return this.#inputHash;
  }

  async #read(): Promise<number> {
    try {
      const { by, written, wanted } = await this.#files();
      this.#names = changedSettings(written, wanted);
      this.#inputHash = by;
    } catch (error) {
      // A mounted file may be in the middle of an update. Keep the last result.
      this.#log.debug("cannot compare the mysqld settings", { err: describeError(error) });
    }
    return INTERVAL_MS;
  }
}

/**
 * The sorted names of the settings that the user has changed between two option files. Changes in
 * the operator's built-in settings are ignored, or every operator upgrade would restart all
 * servers.
 */
export function changedSettings(written: ServerFile, wanted: ServerFile): string[] {
  if (written.text === wanted.text) return [];
  const before = settingsOf(written.text);
  const after = settingsOf(wanted.text);
  const builtInBefore = settingsOf(written.own ?? "");
  const builtInAfter = settingsOf(wanted.own ?? "");
  const isBuiltIn = (name: string) =>
    before.get(name) === builtInBefore.get(name) && after.get(name) === builtInAfter.get(name);
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name) && !isBuiltIn(name))
    .sort();
}

/** The settings by name. The values of a repeated option are concatenated. */
function settingsOf(text: string): Map<string, string> {
  const settings = new Map<string, string>();
  for (const { name, value = "" } of parseOptionFile(text, "").options) {
    const bare = name.replace(/^loose_/, "");
    // The agent's fencing prefix in init_connect is not a user setting.
    const userValue = bare === "init_connect" ? withoutFenceMarker(value) : value;
    if (bare === "init_connect" && userValue === "") continue;
    settings.set(bare, `${settings.get(bare) ?? ""}${userValue}\n`);
  }
  return settings;
}
