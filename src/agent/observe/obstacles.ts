// Finds problems that would block a reboot from complete outage, or an upgrade to the next MySQL
// series. The primary's agent runs the check periodically. It does so in the background, on a
// separate session, because the queries are slow on a server with many tables.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { PeriodicRunner } from "../../base/rounds.ts";
import { readGroupRebootBlockers } from "../../mysql/shell/reboot-check.ts";
import { readUpgradeObstacles } from "../../mysql/upgrade-check.ts";
import type { LocalServerObserver } from "./local.ts";

type ObstacleOptions = {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

/** What would block a reboot from complete outage (`restart`) or a MySQL upgrade (`upgrade`). */
export type RebootAndUpgradeObstacles = {
  readonly restart: readonly string[];
  readonly upgrade: readonly string[];
};

const NO_OBSTACLES: RebootAndUpgradeObstacles = { restart: [], upgrade: [] };
const MIN_CHECK_INTERVAL_MS = 60_000;
/**
 * The delay before the next check is at least the last check's duration multiplied by this factor.
 * So the checks run at most 1 % of the time.
 */
const CHECK_DELAY_FACTOR = 100;

export class RebootAndUpgradeChecker {
  readonly #options: ObstacleOptions;
  readonly #rounds: PeriodicRunner;
  #lastResult: RebootAndUpgradeObstacles = NO_OBSTACLES;

  constructor(options: ObstacleOptions) {
    this.#options = options;
    this.#rounds = new PeriodicRunner(options.clock);
  }

  /**
   * Returns the obstacles that the last check found, and starts a new check if one is due. Only the
   * primary checks; other members return empty lists.
   */
  poll(isPrimary: boolean): RebootAndUpgradeObstacles {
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
      log.debug("cannot check whether any table would block a group reboot or a MySQL upgrade", {
        err: describeError(error),
      });
    }
    return Math.max(MIN_CHECK_INTERVAL_MS, CHECK_DELAY_FACTOR * (clock.monotonic() - startedAt));
  }
}
