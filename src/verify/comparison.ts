// What the steps of one comparison share: the servers, the limit on the load, the retries, and the
// verdict on each server. A comparison covers either the members, or one member and the source.

import type { Difference } from "../api/cluster/verification.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Findings } from "./findings.ts";
import { type Readings, splitByMajority } from "./majority.ts";
import { Obstacle, type Server } from "./server.ts";

export type ComparisonOptions = {
  readonly findings: Findings;
  readonly loadPercent: number;
  /** The members that are known to stay unavailable, each with the reason. */
  readonly absent?: Readonly<Record<string, string>> | undefined;
  /** How long a step is retried before it counts as undecided. */
  readonly patienceMs: number;
  readonly clock: Clock;
  readonly log: Logger;
  readonly signal: AbortSignal;
};

const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 3_000;
/** Shorter pauses add up, because timers are not that precise. */
const MIN_PAUSE_MS = 20;

export class Comparison {
  readonly options: ComparisonOptions;
  /** The servers that still take part. In a tie, the others are listed as differing from the first. */
  servers: readonly Server[];
  /** Throws an Obstacle unless the servers still share one stream of transactions. */
  readonly assertReplicating: () => Promise<void>;
  readonly #expected: number;
  readonly #blamed = new Set<Server>();
  #hasGap = false;
  #owedPauseMs = 0;

  constructor(
    servers: readonly Server[],
    options: ComparisonOptions,
    assertReplicating: () => Promise<void> = () => Promise.resolve(),
  ) {
    const { absent = {}, findings } = options;
    for (const why of Object.values(absent)) findings.addUndecided(why);
    this.servers = servers.filter(({ name }) => absent[name] === undefined);
    this.options = options;
    this.assertReplicating = assertReplicating;
    this.#expected = servers.length;
  }

  /** How long a server may take to catch up, while no lock is held. */
  get lagSeconds(): number {
    return Math.ceil(this.options.patienceMs / 2_000);
  }

  /** The servers in which no difference was found. */
  get unblamed(): Server[] {
    return this.servers.filter((server) => !this.#blamed.has(server));
  }

  /** The servers that are proven equal, once everything is compared. */
  get equal(): Server[] {
    return !this.#hasGap && this.#mayJudge(this.unblamed) ? this.unblamed : [];
  }

  /** Runs queries, and then pauses for as long as the limit on the load requires. */
  async paced<T>(work: () => Promise<T>): Promise<T> {
    const { clock, loadPercent, signal } = this.options;
    const startedAt = clock.monotonic();
    const result = await work();
    this.#owedPauseMs += (clock.monotonic() - startedAt) * (100 / loadPercent - 1);
    if (this.#owedPauseMs >= MIN_PAUSE_MS) {
      await clock.sleep(this.#owedPauseMs, signal);
      this.#owedPauseMs = 0;
    }
    return result;
  }

  /**
   * Retries `step` on new connections, which also find a new primary. A member that stays
   * unavailable is left out, if two others remain.
   * @throws Obstacle
   */
  async persist<T>(step: (isRetry: boolean) => Promise<T>): Promise<T> {
    const { clock, findings, log, patienceMs, signal } = this.options;
    let failedAt: number | undefined;
    for (let delayMs = FIRST_RETRY_MS;; delayMs = Math.min(2 * delayMs, MAX_RETRY_MS)) {
      signal.throwIfAborted();
      try {
        return await step(failedAt !== undefined);
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof Obstacle)) throw error;
        for (const server of this.servers) server.close();
        failedAt ??= clock.monotonic();
        if (clock.monotonic() - failedAt >= patienceMs) {
          if (error.unavailable === undefined || this.servers.length <= 2) throw error;
          this.servers = this.servers.filter((server) => server !== error.unavailable);
          findings.addUndecided(error.message);
        }
        log.info("retrying", { why: error.message });
        await clock.sleep(delayMs, signal);
      }
    }
  }

  /** Records that something was not compared, so that no server counts as equal. */
  leaveUndecided(message: string): void {
    this.#hasGap = true;
    this.options.findings.addUndecided(message);
  }

  /** Records that `server` is proven to be in the minority of `readings`. */
  blame(
    server: Server,
    readings: Readings<Server>,
    found: Pick<Difference, "object" | "detail" | "keys"> & { part: "definition" | "rows" },
  ): void {
    const { part, ...difference } = found;
    const { right } = splitByMajority(readings);
    const differFrom = right.map(({ name }) => name).sort();
    if (!this.#mayJudge(right)) {
      const others = differFrom.join(", ");
      return this.leaveUndecided(
        `${found.object} differs between ${server.name} and ${others}, and without the ` +
          "unavailable members there is no majority. Compare again when all are ONLINE",
      );
    }
    this.#blamed.add(server);
    if (!this.servers.some(({ isSource }) => isSource)) {
      this.options.findings.splitSides(new Map([...readings].map(([one, is]) => [one.name, is])));
    }
    this.options.findings.addDifference(part, { ...difference, server: server.name, differFrom });
  }

  /** False if the unavailable members could outvote these servers. */
  #mayJudge(agreeing: readonly Server[]): boolean {
    return this.servers.length === this.#expected || 2 * agreeing.length > this.#expected;
  }
}
