// Finds the changed mysqld settings that are not in effect yet. A change reaches the Pod through a
// mounted ConfigMap, so this file compares the Pod's my.cnf with the mounted configuration.

import { withoutFenceMarker } from "../../../mysql/clients/fencing.ts";
import type { UserMysqldSettings } from "../../../mysql/config/my-cnf.ts";
import { parseOptionFile } from "../../../mysql/config/option-file.ts";
import type { ContextFields } from "../../context.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";

export type MyCnfFile = {
  /** The content of the option file. */
  readonly text: string;
  /**
   * The operator's built-in mysqld settings, without the user's, as they were when `text` was
   * generated.
   */
  readonly own: string;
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

/** For this long after a change of the settings, the agent looks for its next step once a second. */
const EAGER_MS = 120_000;
export const EAGER_INTERVAL_MS = 1_000;

type PendingOptions = ContextFields<"clock"> & { readonly serverFiles: MyCnfFilesReader };

export class PendingRestartChecker implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "mounted-settings",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 15_000,
    activity: "reading the mounted settings",
  };

  /** The result of the last successful read. */
  current: PendingSettings | undefined;
  readonly #options: PendingOptions;
  #specSettings: string | undefined;
  #changedAt = -Infinity;

  constructor(options: PendingOptions) {
    this.#options = options;
  }

  get hasChangedRecently(): boolean {
    return this.#options.clock.monotonic() - this.#changedAt < EAGER_MS;
  }

  rerunKey({ spec }: TaskView): string | undefined {
    const settings = spec && JSON.stringify(spec.mysqld ?? {});
    if (settings !== (this.#specSettings ?? settings)) {
      this.#changedAt = this.#options.clock.monotonic();
    }
    return this.#specSettings = settings;
  }

  async run(): Promise<number | undefined> {
    const { clock, serverFiles } = this.#options;
    const { written, wanted, ...inputs } = await serverFiles();
    const names = changedSettingNames(written, wanted);
    if (names.length > 0 && inputs.by !== this.current?.by) this.#changedAt = clock.monotonic();
    this.current = { ...inputs, names, written: written.text, wanted: wanted.text };
    return this.hasChangedRecently ? EAGER_INTERVAL_MS : undefined;
  }

  /** A mounted file may be in the middle of an update, and the operator reports an invalid one. */
  isExpected(): boolean {
    return true;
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
  const builtInBefore = settingsOf(written.own);
  const builtInAfter = settingsOf(wanted.own);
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
