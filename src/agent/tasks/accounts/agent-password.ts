// The agents' own password, when its Secret is changed. Kubernetes brings it to the Pods at different moments, so all agents
// also log in with what the Secret had before. The primary's agent gives it to the servers; each of the others goes
// over to it, with its MySQL Shell, once its own server knows it.
//
// The one before ends after ten minutes, and not while a member is away: its server has learnt of no other.

import type { Finding } from "../../../api/agent/findings.ts";
import type { Clock } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { Rounds } from "../../../base/rounds.ts";
import type { Secret } from "../../../base/secret.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { SecretLogin } from "./secret-login.ts";

type OwnPasswordOptions = {
  readonly account: Pick<SecretLogin, "open" | "remember">;
  /** A session at the own server, by this password and no other. @throws SqlError */
  readonly openAs: (login: Login) => Promise<Session>;
  /** The own server knows it: MySQL Shell may use it. */
  readonly adopt: (password: Secret) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
};

/** What the agent sees of its server and its group. */
export type OwnPlace = {
  readonly isUp: boolean;
  /** The one that speaks for the group. */
  readonly isPrimary: boolean;
  /** Everybody who ever joined is there. */
  readonly isWhole: boolean;
};

const EVERY_MS = 10_000;

export class OwnPassword {
  readonly #options: OwnPasswordOptions;
  readonly #rounds: Rounds;
  /** For which password, and in which role, there is nothing left to do. */
  #settled = "";
  #failed = "";
  readonly #failure = new RepeatedFailure(
    "giving the agents' account the password of its Secret",
    "If a password policy refuses it, put another password, or the previous one, into the Secret",
  );

  constructor(options: OwnPasswordOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  /** Begins a look if it is time. Waits for nothing. */
  look(place: OwnPlace): void {
    if (!place.isUp) return this.#failure.succeeded();
    this.#rounds.begin(async () => {
      let why = "";
      try {
        await this.#keep(place);
        this.#failure.succeeded();
      } catch (error) {
        why = describeError(error);
        // A secondary is refused until the Secret has reached the primary, which takes minutes.
        if (!place.isPrimary && sqlErrno(error) === ACCESS_DENIED) this.#failure.succeeded();
        else this.#failure.failed(error);
      }
      if (why !== "" && why !== this.#failed) {
        this.#options.log.warn("the agents' password is not yet that of its Secret", { err: why });
      }
      this.#failed = why;
      return EVERY_MS;
    });
  }

  async #keep({ isPrimary, isWhole }: OwnPlace): Promise<void> {
    const { account, adopt, openAs } = this.#options;
    const login = await account.remember();
    const state = `${isPrimary} ${login.password.reveal()}`;
    if (state === this.#settled) return;
    const { session, hasOld } = isPrimary
      ? await account.open(isWhole)
      : { session: await openAs(login), hasOld: false };
    session.close();
    await adopt(login.password);
    if (!hasOld) this.#settled = state;
  }
}
