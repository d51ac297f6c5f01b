// Finds what would block a reboot from complete outage, or an upgrade to the next MySQL series. The
// primary checks periodically in the background, on a separate session, because the queries are
// slow with many tables.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { PeriodicRunner } from "../../base/rounds.ts";
import { readGroupRebootBlockers } from "../../mysql/shell/reboot-check.ts";
import { readUpgradeObstacles } from "../../mysql/upgrade-check.ts";
import type { LocalObserver } from "./local.ts";

type ObstacleOptions = {
  readonly local: Pick<LocalObserver, "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

/** What would block a reboot from complete outage (`restart`) or a MySQL upgrade (`upgrade`). */
export type Obstacles = {
  readonly restart: readonly string[];
  readonly upgrade: readonly string[];
};

const NO_OBSTACLES: Obstacles = { restart: [], upgrade: [] };
const MIN_CHECK_INTERVAL_MS = 60_000;
/**
 * The delay between checks is at least this many times the duration of the last check, so checks
 * run at most 1 % of the time.
 */
const CHECK_DELAY_FACTOR = 100;

export class RebootAndUpgradeChecker {
  readonly #options: ObstacleOptions;
  readonly #rounds: PeriodicRunner;
  #lastResult: Obstacles = NO_OBSTACLES;

  constructor(options: ObstacleOptions) {
    this.#options = options;
    this.#rounds = new PeriodicRunner(options.clock);
  }

  /**
   * Returns the obstacles that the last check found, and starts a new check if one is due. Only the
   * primary checks; other members return empty lists.
   */
  poll(isPrimary: boolean): Obstacles {
    if (isPrimary) this.#rounds.startIfDue(() => this.#read());
    else {
      this.#lastResult = NO_OBSTACLES;
      this.#rounds.hurry();
    }
    return this.#lastResult;
  }

  async #read(): Promise<number> {
    const { clock, local, log } = this.#options;
    const startedAt = clock.monotonic();
    try {
      this.#lastResult = await local.withSession(async (session) => ({
        restart: await readGroupRebootBlockers(session),
        upgrade: await readUpgradeObstacles(session),
      }));
    } catch (error) {
      log.debug("cannot check the tables for reboot and upgrade obstacles", {
        err: describeError(error),
      });
    }
    return Math.max(MIN_CHECK_INTERVAL_MS, CHECK_DELAY_FACTOR * (clock.monotonic() - startedAt));
  }
}
