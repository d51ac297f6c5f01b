// Events of the users (CREATE EVENT). A server runs only those that were made or enabled on itself: whoever becomes the
// primary has them all, and runs none. So its agent enables those that ran on the one before. Of several primaries the
// first runs all of them.
//
// As root, by its Secret: the agents' account sees no events.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import { ACCESS_DENIED, type Session, sqlErrno } from "../../mysql/session.ts";
import { keepEvents } from "../../mysql/scheduled-events.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import { isRefusal } from "./accounts/account-keeper.ts";
import type { SecretLogin } from "./accounts/secret-login.ts";

type EventOptions = {
  readonly root: Pick<SecretLogin, "open" | "remember">;
  readonly clock: Clock;
  readonly log: Logger;
};

const EVERY_MS = 15_000;

export class EventKeeper {
  readonly #options: EventOptions;
  readonly #rounds: Rounds;
  #wasPrimary = false;
  #failed = "";
  #isLockedOut = false;
  readonly #failure = new RepeatedFailure(
    "enabling scheduled events on the primary",
    "Until that is fixed, enable them there with ALTER EVENT",
  );

  constructor(options: EventOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  /** Whether root's password in the Secret is another than the server's. */
  get isLockedOut(): boolean {
    return this.#isLockedOut;
  }

  /** Begins a look if it is time. Waits for nothing. */
  look(isPrimary: boolean): void {
    if (isPrimary && !this.#wasPrimary) this.#rounds.hurry();
    this.#wasPrimary = isPrimary;
    this.#rounds.begin(() => isPrimary ? this.#keep() : this.#wait());
  }

  async #wait(): Promise<number> {
    const { log, root } = this.#options;
    this.#isLockedOut = false;
    this.#failure.succeeded();
    await root.remember().catch((error: unknown) => {
      log.debug("root's password not read", { err: describeError(error) });
    });
    return EVERY_MS;
  }

  async #keep(): Promise<number> {
    const { log, root } = this.#options;
    let session: Session | undefined;
    try {
      ({ session } = await root.open());
      const enabled = await keepEvents(session);
      if (enabled.length > 0) log.info("events enabled at the new primary", { events: enabled });
      this.#failed = "";
      this.#isLockedOut = false;
      this.#failure.succeeded();
    } catch (error) {
      // accounts/account-keeper.ts reports what is wrong with root, with the remedy.
      if (isRefusal(error)) this.#failure.succeeded();
      else this.#failure.failed(error);
      this.#isLockedOut = sqlErrno(error) === ACCESS_DENIED;
      const why = describeError(error);
      if (why !== this.#failed) log.warn("events of the users may not run here", { err: error });
      this.#failed = why;
    } finally {
      session?.close();
    }
    return EVERY_MS;
  }
}
