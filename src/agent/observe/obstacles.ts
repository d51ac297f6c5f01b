// Finds problems that would block a reboot from complete outage, or an upgrade to the next MySQL
// series. The primary's agent runs the checks periodically. It does so in the background, on
// separate sessions, because the queries are slow on a server with many tables.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { PeriodicRunner } from "../../base/rounds.ts";
import { derivePauseMs, readPostponementMs, ScanTimer } from "../../mysql/dictionary/pace.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { readGroupRebootBlockers } from "../../mysql/shell/reboot-check.ts";
import { readUpgradeObstacles } from "../../mysql/upgrade-check.ts";
import { isCoordinatingPrimary, type LocalServerState } from "../decide/facts.ts";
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

export type CheckState = {
  /** The obstacles that the last finished check found; undefined if there is no current result. */
  readonly found?: readonly string[] | undefined;
  /** Why the latest checks did not finish. */
  readonly failure?: string | undefined;
};

const MIN_CHECK_INTERVAL_MS = 60_000;
const MIN_RETRY_INTERVAL_MS = 10_000;
/** One or two short failures are normal during a switchover. A timeout is reported at once. */
const FAILURE_THRESHOLD = 3;
const RETRY_REMEDY =
  "The agent repeats the check; see its log, and the primary's load and free connections";

/**
 * Pure: the obstacles to report. An unfinished upgrade check is itself an obstacle, so that every
 * release of the operator holds the upgrade back. Nothing waits for the reboot check, so only its
 * failure is reported.
 */
export function deriveObstacles(
  restart: CheckState,
  upgrade: CheckState,
): RebootAndUpgradeObstacles {
  const unknownUpgrade = upgrade.failure !== undefined
    ? [
      `whether a removed feature is in use is unknown, because the check ${upgrade.failure}. ${RETRY_REMEDY}`,
    ]
    : upgrade.found === undefined
    ? [
      "whether a removed feature is in use is unknown until the primary's agent has finished its check",
    ]
    : [];
  const unknownRestart = restart.failure === undefined ? [] : [
    `any table without a primary key. Whether there is one is unknown, because the check ${restart.failure}. ${RETRY_REMEDY}`,
  ];
  return {
    restart: [...restart.found ?? [], ...unknownRestart],
    upgrade: [...upgrade.found ?? [], ...unknownUpgrade],
  };
}

export class RebootAndUpgradeChecker {
  readonly #clock: Clock;
  readonly #restart: PeriodicCheck;
  readonly #upgrade: PeriodicCheck;
  #primarySince: number | undefined;

  constructor(options: ObstacleOptions) {
    this.#clock = options.clock;
    this.#restart = new PeriodicCheck(options, "a group reboot", readGroupRebootBlockers);
    this.#upgrade = new PeriodicCheck(options, "a MySQL upgrade", readUpgradeObstacles);
  }

  /**
   * Returns the known obstacles, and starts the checks that are due. Only the primary checks, while
   * it has no action to run; other members return empty lists.
   */
  poll(
    { actsForGroup, local }: { readonly actsForGroup: boolean; readonly local: LocalServerState },
  ): RebootAndUpgradeObstacles {
    const checks = [this.#restart, this.#upgrade];
    if (local.server !== "up" || !isCoordinatingPrimary(local.member)) {
      this.#primarySince = undefined;
      for (const check of checks) check.expire();
      return { restart: [], upgrade: [] };
    }
    this.#primarySince ??= this.#clock.monotonic();
    for (const check of checks) {
      if (actsForGroup) check.startIfDue(this.#primarySince);
      else check.hurry();
    }
    return deriveObstacles(this.#restart.state, this.#upgrade.state);
  }
}

class PeriodicCheck {
  state: CheckState = {};
  readonly #options: ObstacleOptions;
  readonly #subject: string;
  readonly #read: (session: Session) => Promise<string[]>;
  readonly #rounds: PeriodicRunner;
  #failures = 0;
  /** The end of the pause after a long check. Neither an action nor a switchover shortens it. */
  #pausedUntil = -Infinity;

  constructor(
    options: ObstacleOptions,
    subject: string,
    read: (session: Session) => Promise<string[]>,
  ) {
    this.#options = options;
    this.#subject = subject;
    this.#read = read;
    this.#rounds = new PeriodicRunner(options.clock);
  }

  startIfDue(primarySince: number): void {
    if (!this.#isPaused) this.#rounds.startIfDue(() => this.#run(primarySince));
  }

  hurry(): void {
    this.#rounds.hurry();
  }

  /** Forgets the result, unless it is too early to replace it. */
  expire(): void {
    if (this.#isPaused) return;
    this.state = {};
    this.#failures = 0;
    this.#rounds.hurry();
  }

  get #isPaused(): boolean {
    return this.#options.clock.monotonic() < this.#pausedUntil;
  }

  async #run(primarySince: number): Promise<number> {
    const { clock, local, log } = this.#options;
    const timer = new ScanTimer(clock);
    try {
      const postponedMs = await local.withSession((session) =>
        timer.time(async () => {
          const restMs = await readPostponementMs(session, clock.monotonic() - primarySince);
          if (restMs === 0) this.state = { found: await this.#read(session) };
          return restMs;
        })
      );
      if (postponedMs > 0) return postponedMs;
      this.#failures = 0;
    } catch (error) {
      if (++this.#failures >= FAILURE_THRESHOLD || timer.hasTimedOut) {
        const errno = sqlErrno(error);
        const failure = timer.hasTimedOut
          ? "timed out"
          : `fails with ${errno === undefined ? "a connection error" : `MySQL error ${errno}`}`;
        if (failure !== this.state.failure) {
          log.warn(`cannot check what would block ${this.#subject}`, { err: describeError(error) });
        }
        this.state = { ...this.state, failure };
      }
    }
    const hasFailed = this.#failures > 0;
    const minMs = hasFailed ? MIN_RETRY_INTERVAL_MS : MIN_CHECK_INTERVAL_MS;
    const pauseMs = derivePauseMs({ readMs: timer.readMs, hasFailed }, minMs);
    if (pauseMs > MIN_CHECK_INTERVAL_MS) this.#pausedUntil = clock.monotonic() + pauseMs;
    return pauseMs;
  }
}
