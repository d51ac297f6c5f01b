// Finds the changed mysqld settings that are not in effect yet. A change reaches the Pod through a
// mounted ConfigMap, so this file compares the Pod's my.cnf with the mounted configuration.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { PeriodicRunner } from "../../base/rounds.ts";
import { withoutFenceMarker } from "../../mysql/clients/fencing.ts";
import type { UserMysqldSettings } from "../../mysql/config/my-cnf.ts";
import { parseOptionFile } from "../../mysql/config/option-file.ts";

export type MyCnfFile = {
  /** The content of the option file. */
  readonly text: string;
  /**
   * The operator's built-in mysqld settings, without the user's, as they were when `text` was
   * generated. Undefined in Pods created by early operator versions, which did not record them.
   */
  readonly own?: string | undefined;
};
/**
 * Returns two versions of my.cnf. `written` is the file that the server runs with.
 * `wanted` is rendered from the current configuration.
 */
export type MyCnfFilesReader = () => Promise<{
  readonly written: MyCnfFile;
  readonly wanted: MyCnfFile;
  /** Hash of the inputs from which `wanted` was rendered. */
  readonly by: string;
  /** The part of `wanted` that the user wrote. */
  readonly user?: UserMysqldSettings;
}>;

export type PendingSettings = {
  /** The names of the changed settings. Only these are reported, because values may be secret. */
  readonly names: readonly string[];
  /** Hash of the configuration inputs that were compared. */
  readonly by: string;
  /** The texts of the two option files. */
  readonly written: string;
  readonly wanted: string;
  /** The part of `wanted` that the user wrote. */
  readonly user?: UserMysqldSettings;
};

const CHECK_INTERVAL_MS = 15_000;

export class PendingRestartChecker {
  readonly #files: MyCnfFilesReader;
  readonly #log: Logger;
  readonly #rounds: PeriodicRunner;
  #pending: PendingSettings | undefined;

  constructor(
    { serverFiles, clock, log }: { serverFiles: MyCnfFilesReader; clock: Clock; log: Logger },
  ) {
    this.#files = serverFiles;
    this.#log = log;
    this.#rounds = new PeriodicRunner(clock);
  }

  /** Returns the result of the last completed check, and starts a new check if one is due. */
  poll(): PendingSettings | undefined {
    this.#rounds.startIfDue(() => this.#read());
    return this.#pending;
  }

  /** Makes the next check due at once. */
  hurry(): void {
    this.#rounds.hurry();
  }

  async #read(): Promise<number> {
    try {
      const { written, wanted, ...inputs } = await this.#files();
      const names = changedSettingNames(written, wanted);
      this.#pending = { ...inputs, names, written: written.text, wanted: wanted.text };
    } catch (error) {
      // A mounted file may be in the middle of an update. Keep the last result.
      this.#log.debug("cannot check whether changed mysqld settings need a restart", {
        err: describeError(error),
      });
    }
    return CHECK_INTERVAL_MS;
  }
}

/**
 * Compares two option files, and returns the sorted names of the settings that the user has
 * changed. Changes in the operator's built-in settings are ignored. Otherwise every operator
 * upgrade would restart all servers.
 */
export function changedSettingNames(written: MyCnfFile, wanted: MyCnfFile): string[] {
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
    // Ignore the statement that the agent prepends to init_connect in order to refuse clients.
    const userValue = bare === "init_connect" ? withoutFenceMarker(value) : value;
    if (bare === "init_connect" && userValue === "") continue;
    settings.set(bare, `${settings.get(bare) ?? ""}${userValue}\n`);
  }
  return settings;
}
