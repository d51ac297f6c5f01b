// Applies spec.groupReplication to the running local server. Each member does this on its own. The
// exception is unreachableMajorityTimeoutSeconds, which is in the option file and needs a restart.

import type { Finding } from "../../api/agent/findings.ts";
import type { Logger } from "../../base/log.ts";
import {
  type GroupSettings,
  readDifferingSettings,
  setGroupSettings,
} from "../../mysql/config/group-settings.ts";
import { isOnline } from "../decide/facts.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";
import type { LocalTaskView, Task, TaskRounds } from "./task.ts";

type Options = {
  readonly local: Pick<LocalObserver, "session" | "withSession">;
  readonly log: Logger;
};

const INTERVAL_MS = 30_000;

export class GroupSettingsSync implements Task<LocalTaskView> {
  readonly name = "group-settings";
  readonly retryMs = INTERVAL_MS;
  readonly #options: Options;
  readonly #failure = new RepeatedFailure(
    "applying spec.groupReplication",
    "Correct that value, or see the agent's log on this member",
  );
  /** The settings at the last tick, as JSON; "" while none are applied. */
  #wanted = "";

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ cluster, local }: Pick<LocalTaskView, "cluster" | "local">, rounds: TaskRounds): void {
    const isMember = local.server === "up" && isOnline(local.member);
    const wanted = cluster?.groupReplication;
    if (!isMember || wanted === undefined || cluster?.paused || cluster?.deleting) {
      this.#wanted = "";
      return this.#failure.succeeded();
    }
    // The settings are also reapplied after a rejoin or a reboot from complete outage, for which
    // MySQL Shell overwrites the transaction size limit.
    const text = JSON.stringify(wanted);
    if (text !== this.#wanted) rounds.hurry();
    this.#wanted = text;
    rounds.startIfDue(() => this.#apply(wanted));
  }

  async #apply(wanted: GroupSettings): Promise<number> {
    const { local, log } = this.#options;
    try {
      // Read on the shared session, because a login costs more than ten statements. A write gets
      // its own session, because it may block on the disk.
      const differing = local.session && await readDifferingSettings(local.session, wanted);
      const names = differing?.length === 0
        ? []
        : await local.withSession((session) => setGroupSettings(session, wanted));
      this.#failure.succeeded();
      if (names.length > 0) log.info("Group Replication settings changed", { settings: names });
    } catch (error) {
      this.#failure.failed(error);
      throw error;
    }
    return INTERVAL_MS;
  }
}
