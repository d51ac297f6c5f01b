// Deletes saved relay logs that no longer hold the only local copy of a transaction. It runs on every
// member of a site, because a former primary keeps its saved logs.

import { readChannel, SOURCE_CHANNEL } from "../../mysql/replication/channel.ts";
import { subtractGtidSets } from "../../mysql/replication/gtid.ts";
import { deleteSavedRelayLogs, listSavedRelayLogs } from "../../mysql/standby/saved-relay-logs.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { isReplayable } from "./decide/facts.ts";
import type { ServerView, Task, TaskDeclaration } from "../tasks/task.ts";

type CleanerOptions = {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly dataDirectory: string;
};

export class SavedRelayLogCleaner implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "saved-relay-logs",
    runsOn: "online",
    whilePaused: "skip",
    writes: ["saved relay logs that are no longer needed"],
    intervalMs: 10_000,
    activity: "deleting saved relay logs",
    testedBy: "integration/agent-replica-faults.test.ts",
  };
  readonly #options: CleanerOptions;

  constructor(options: CleanerOptions) {
    this.#options = options;
  }

  isNeeded({ local }: ServerView): boolean {
    return local.data?.metadata?.site !== undefined;
  }

  async run({ local: { data } }: ServerView): Promise<void> {
    const record = data?.metadata?.site;
    if (data === undefined || record === undefined) return;
    let covered = data.executed;
    for (const saved of await listSavedRelayLogs(this.#options.dataDirectory)) {
      const channel = await this.#options.local.withSession((session) =>
        readChannel(session, SOURCE_CHANNEL)
      );
      const received = channel === undefined || channel.isReplay ? "" : channel.received;
      const isNeeded = isReplayable(saved, data.groupName, record) &&
        subtractGtidSets(saved.gtids, covered, received) !== "";
      if (isNeeded) covered += `,${saved.gtids}`;
      else await deleteSavedRelayLogs(saved);
    }
  }
}
