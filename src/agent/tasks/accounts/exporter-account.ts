// The account of a metrics exporter (spec.metrics): the primary's agent makes it, by the password in the exporter's own Secret,
// and removes it when there is no exporter any more. It sees the server's state and no table of the users'.

import type { Finding } from "../../../api/agent/findings.ts";
import { EXPORTER_USER } from "../../../api/names.ts";
import type { Clock } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { Rounds } from "../../../base/rounds.ts";
import type { Secret } from "../../../base/secret.ts";
import { dropExporter, makeExporter } from "../../../mysql/accounts/exporter-account.ts";
import { ACCESS_DENIED, ACCOUNT_LOCKED, type Session, sqlErrno } from "../../../mysql/session.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { LocalObserver } from "../../observe/local.ts";

type Options = {
  readonly local: Pick<LocalObserver, "open" | "withSession">;
  /** Undefined: there is no exporter. */
  readonly readExporterPassword: () => Promise<Secret | undefined>;
  readonly clock: Clock;
  readonly log: Logger;
};

const EVERY_MS = 10_000;
const drop = (session: Session) => dropExporter(session, EXPORTER_USER);

export class ExporterAccount {
  readonly #options: Options;
  readonly #rounds: Rounds;
  /** The password for which there is nothing left to do; "" for none. */
  #settled: string | undefined;
  #failed = "";
  readonly #failure = new RepeatedFailure(
    "setting up the metrics exporter's account",
    "If a password policy refuses it, put a password that meets the policy into the exporter's Secret",
  );

  constructor(options: Options) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  /** The Secret's password, once the account has been set up with it. account-keeper.ts then watches it. */
  async settledPassword(): Promise<Secret | undefined> {
    const password = await this.#options.readExporterPassword();
    return password?.reveal() === this.#settled ? password : undefined;
  }

  /** Begins a look if it is time and the own server speaks for the group. Waits for nothing. */
  look(speaks: boolean): void {
    if (!speaks) return this.#failure.succeeded();
    this.#rounds.begin(async () => {
      const why = await this.#keep().then(() => "", describeError);
      if (why !== "" && why !== this.#failed) {
        this.#options.log.warn("the metrics exporter has no account yet", { err: why });
      }
      this.#failed = why;
      if (why === "") this.#failure.succeeded();
      else this.#failure.failed(why);
      return EVERY_MS;
    });
  }

  async #keep(): Promise<void> {
    const { local, log, readExporterPassword } = this.#options;
    const password = await readExporterPassword();
    const state = password?.reveal() ?? "";
    if (state === this.#settled) return;
    if (password === undefined) {
      if (await local.withSession(drop)) log.info("the metrics exporter's account is gone");
    } else if (!await this.#isLetIn(password)) {
      await local.withSession((session) => makeExporter(session, EXPORTER_USER, password));
      log.info("the metrics exporter has an account", { user: EXPORTER_USER });
    }
    this.#settled = state;
  }

  async #isLetIn(password: Secret): Promise<boolean> {
    try {
      const session = await this.#options.local.open(() =>
        Promise.resolve({ user: EXPORTER_USER, password })
      );
      session.close();
      return true;
    } catch (error) {
      if ([ACCESS_DENIED, ACCOUNT_LOCKED].includes(sqlErrno(error) ?? 0)) return false;
      throw error;
    }
  }
}
