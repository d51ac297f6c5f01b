// What would keep the group from being started again after a complete outage, and what stands in the way of the next series of
// servers. The primary looks, now and then and beside the loop, with a session of its own: many tables take a while.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import { readRestartObstacles } from "../../mysql/shell/reboot-check.ts";
import { readUpgradeObstacles } from "../../mysql/upgrade-check.ts";
import type { LocalObserver } from "./local.ts";

type ObstacleOptions = {
  readonly local: Pick<LocalObserver, "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

export type Obstacles = {
  readonly restart: readonly string[];
  readonly upgrade: readonly string[];
};

const NONE: Obstacles = { restart: [], upgrade: [] };
const EVERY_MS = 60_000;
/** Of the server's time, at most one part in so many. */
const SHARE = 100;

export class ObstacleObserver {
  readonly #options: ObstacleOptions;
  readonly #rounds: Rounds;
  #known: Obstacles = NONE;

  constructor(options: ObstacleOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  /** What is known, and begins the next look if it is time; nothing unless this is the primary. */
  look(isPrimary: boolean): Obstacles {
    if (isPrimary) this.#rounds.begin(() => this.#read());
    else {
      this.#known = NONE;
      this.#rounds.hurry();
    }
    return this.#known;
  }

  async #read(): Promise<number> {
    const { clock, local, log } = this.#options;
    const began = clock.monotonic();
    try {
      this.#known = await local.withSession(async (session) => ({
        restart: await readRestartObstacles(session),
        upgrade: await readUpgradeObstacles(session),
      }));
    } catch (error) {
      log.debug("tables not looked at", { err: describeError(error) });
    }
    return Math.max(EVERY_MS, SHARE * (clock.monotonic() - began));
  }
}
