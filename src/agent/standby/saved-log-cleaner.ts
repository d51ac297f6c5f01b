// Deletes saved relay logs that no longer hold the only local copy of a transaction. It runs on every
// member of a site, because a former primary keeps its saved logs.

import { subtractGtidSets } from "../../mysql/replication/gtid-set.ts";
import { readChannel } from "../../mysql/source/channel.ts";
import { deleteSavedRelayLogs, listSavedRelayLogs } from "../../mysql/source/saved-relay-logs.ts";
import { isOnline } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { isReplayable } from "./decide/facts.ts";
import type { Task, TaskInput, TaskScheduler } from "../tasks/task.ts";

type CleanerOptions = {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly dataDirectory: string;
};

const CHECK_INTERVAL_MS = 10_000;

export class SavedRelayLogCleaner implements Task {
  readonly name = "saved-relay-logs";
  readonly #options: CleanerOptions;

  constructor(options: CleanerOptions) {
    this.#options = options;
  }

  poll({ local }: TaskInput, scheduler: TaskScheduler): void {
    if (local.server !== "up" || !isOnline(local.member) || local.data === undefined) return;
    const { executed, groupName, metadata } = local.data;
    const record = metadata?.site;
    if (record === undefined) return;
    scheduler.startIfDue(async () => {
      let covered = executed;
      for (const saved of await listSavedRelayLogs(this.#options.dataDirectory)) {
        const channel = await this.#options.local.withSession(readChannel);
        const received = channel === undefined || channel.isReplay ? "" : channel.received;
        const isNeeded = isReplayable(saved, groupName, record) &&
          subtractGtidSets(saved.gtids, covered, received) !== "";
        if (isNeeded) covered += `,${saved.gtids}`;
        else await deleteSavedRelayLogs(saved);
      }
      return CHECK_INTERVAL_MS;
    });
  }
}
