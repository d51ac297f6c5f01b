// spec.groupReplication at a member that runs: of the own server only, with nobody's agreement. What stands in its option
// file (the time without a majority) comes with a restart.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import {
  type GroupSettings,
  readOtherSettings,
  setGroupSettings,
} from "../../mysql/config/group-settings.ts";
import type { ClusterFacts } from "../decide/facts.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";

type Options = {
  readonly local: Pick<LocalObserver, "session" | "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

const EVERY_MS = 30_000;

export class GroupSettingsKeeper {
  readonly #options: Options;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "applying spec.groupReplication",
    "Correct that value, or see the log of this member's agent",
  );
  /** The settings at the last tick, as JSON; "" while none are applied. */
  #wanted = "";

  constructor(options: Options) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  /** Begins a look if it is time. Waits for nothing. */
  look(isOnline: boolean, cluster: ClusterFacts | undefined): void {
    const wanted = cluster?.groupReplication;
    if (!isOnline || wanted === undefined || cluster?.paused || cluster?.deleting) {
      this.#wanted = "";
      return this.#failure.succeeded();
    }
    // Also after a rejoin or a reboot, for which MySQL Shell sets the transaction size limit itself.
    const text = JSON.stringify(wanted);
    if (text !== this.#wanted) this.#rounds.hurry();
    this.#wanted = text;
    this.#rounds.begin(() => this.#set(wanted));
  }

  async #set(wanted: GroupSettings): Promise<number> {
    const { local, log } = this.#options;
    try {
      // A login costs more than ten statements. Only a write needs one: it may wait for the disk.
      const others = local.session && await readOtherSettings(local.session, wanted);
      const names = others?.length === 0
        ? []
        : await local.withSession((session) => setGroupSettings(session, wanted));
      this.#failure.succeeded();
      if (names.length > 0) log.info("settings of the group changed", { settings: names });
    } catch (error) {
      this.#failure.failed(error);
      log.warn("settings of the group not changed", { err: describeError(error) });
    }
    return EVERY_MS;
  }
}
