// Saves the user's mysqld settings on the data volume once the member is ONLINE with them (see
// init/previous-settings.ts).

import { isUnwritable } from "../../../base/errors.ts";
import { sameJson } from "../../../base/json.ts";
import { readPreviousSettings, writePreviousSettings } from "../../init/previous-settings.ts";
import type { PendingRestartChecker } from "./pending.ts";
import type { ServerView, Task, TaskDeclaration } from "../task.ts";

type SettingsSaverOptions = {
  readonly pending: Pick<PendingRestartChecker, "current">;
  readonly volumeDirectory: string;
};

export class SettingsSaver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "save-settings",
    runsOn: "online",
    whilePaused: "skip",
    writes: ["settings.json on the volume"],
    intervalMs: Infinity,
    retryMs: 5_000,
    activity: "saving the server settings",
    remedy: {
      when: isUnwritable,
      text: "Check that this member's volume is writable and has free space",
    },
    testedBy: "contract/previous-settings.test.ts",
  };
  readonly #options: SettingsSaverOptions;

  constructor(options: SettingsSaverOptions) {
    this.#options = options;
  }

  isNeeded(): boolean {
    return this.#options.pending.current?.names.length === 0;
  }

  rerunKey(): string | undefined {
    return this.#options.pending.current?.by;
  }

  async run({ local }: ServerView): Promise<void> {
    const { pending, volumeDirectory } = this.#options;
    const { mysqld = {}, userText = "" } = pending.current?.user ?? {};
    const settings = { version: local.member.version.replace(/[^\d.].*/, ""), userText, mysqld };
    if (!sameJson(settings, await readPreviousSettings(volumeDirectory))) {
      await writePreviousSettings(volumeDirectory, settings);
    }
  }
}
