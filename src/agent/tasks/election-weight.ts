// Keeps a member whose disk takes no writes from being elected: as the primary it would let every commit wait. For a while
// after, too, because its server looks for room only once a minute. Of the own server only, with nobody's agreement.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import { weighAgain, weighLeast } from "../../mysql/statements.ts";
import type { DiskTrouble } from "../decide/facts.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";

type WeightOptions = {
  readonly local: Pick<LocalObserver, "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

const EVERY_MS = 5_000;
/** Until a server that waited for room has gone on. */
const RECOVERY_MS = 70_000;

export class ElectionWeight {
  readonly #options: WeightOptions;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "setting the member's weight in elections",
    "A member with a full disk can be elected meanwhile; see the log of its agent",
  );
  #troubledAt = -Infinity;
  /** The server has the weight that its settings say; an agent before this one may have left the other. */
  #isRestored = false;

  constructor(options: WeightOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  /** Begins a look if it is time. Waits for nothing. */
  look(isUp: boolean, disk: DiskTrouble | undefined): void {
    const now = this.#options.clock.monotonic();
    if (disk !== undefined) this.#troubledAt = now;
    const isTroubled = now - this.#troubledAt < RECOVERY_MS;
    if (isTroubled) this.#isRestored = false;
    if (!isUp) this.#failure.succeeded();
    if (isUp && !this.#isRestored) this.#rounds.begin(() => this.#weigh(isTroubled));
  }

  async #weigh(isTroubled: boolean): Promise<number> {
    const { local, log } = this.#options;
    try {
      await local.withSession(isTroubled ? weighLeast : weighAgain);
      this.#isRestored = !isTroubled;
      this.#failure.succeeded();
    } catch (error) {
      // Group Replication refuses its variables while it starts, which can take a minute.
      if (isTroubled) this.#failure.failed(error);
      log.warn("weight in elections not set", { err: describeError(error) });
    }
    return EVERY_MS;
  }
}
