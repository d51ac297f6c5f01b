// Saves the user's mysqld settings on the data volume once the member is ONLINE with them (see
// init/previous-settings.ts).

import type { Finding } from "../../../api/agent/findings.ts";
import { sameJson } from "../../../base/json.ts";
import { isOnline } from "../../decide/facts.ts";
import {
  type PreviousSettings,
  readPreviousSettings,
  writePreviousSettings,
} from "../../init/previous-settings.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { PendingRestartChecker } from "../../observe/pending.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

type SettingsSaverOptions = {
  readonly pending: Pick<PendingRestartChecker, "poll">;
  readonly volumeDirectory: string;
};

export class SettingsSaver implements Task {
  readonly name = "save-settings";
  readonly #options: SettingsSaverOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "saving the server settings",
    "Check that this member's volume is writable and has free space",
  );
  #saved: PreviousSettings | undefined;

  constructor(options: SettingsSaverOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ local }: Pick<TaskInput, "local">, scheduler: TaskScheduler): void {
    const pending = this.#options.pending.poll();
    if (local.server !== "up" || !isOnline(local.member) || pending?.names.length !== 0) return;
    const { mysqld = {}, userText = "" } = pending.user ?? {};
    const settings = { version: local.member.version.replace(/[^\d.].*/, ""), userText, mysqld };
    if (sameJson(settings, this.#saved)) return this.#failure.succeeded();
    scheduler.startIfDue(() => this.#failure.track(this.#save(settings)));
  }

  async #save(settings: PreviousSettings): Promise<number> {
    const { volumeDirectory } = this.#options;
    if (!sameJson(settings, await readPreviousSettings(volumeDirectory))) {
      await writePreviousSettings(volumeDirectory, settings);
    }
    this.#saved = settings;
    return 0;
  }
}
