// Manages the metrics exporter's account (spec.metrics). The primary's agent creates it with the
// password in the exporter's Secret, and drops it when the exporter is removed. The account can
// read the server's status but no user tables.

import { EXPORTER_USER } from "../../../api/names.ts";
import type { Logger } from "../../../base/log.ts";
import type { Secret } from "../../../base/secret.ts";
import {
  dropExporterAccount,
  ensureExporterAccount,
} from "../../../mysql/accounts/exporter-account.ts";
import { ACCESS_DENIED, ACCOUNT_LOCKED, type Session, sqlErrno } from "../../../mysql/session.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { Task, TaskDeclaration } from "../task.ts";

type ExporterAccountSyncOptions = {
  readonly local: Pick<LocalServerObserver, "open" | "withSession">;
  /** Resolves to undefined if the Cluster has no metrics exporter. */
  readonly readExporterPassword: () => Promise<Secret | undefined>;
  readonly log: Logger;
};

const drop = (session: Session) => dropExporterAccount(session, EXPORTER_USER);

export class ExporterAccountSync implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "exporter-account",
    runsOn: "primary",
    whilePaused: "skip",
    writes: ["the exporter's account"],
    intervalMs: 10_000,
    activity: "setting up the metrics exporter's account",
    remedy:
      "If the password policy rejects the password, put a compliant password into the exporter's Secret",
    testedBy: "contract/mysql-exporter.test.ts",
  };
  readonly #options: ExporterAccountSyncOptions;
  /** The password that the account is known to have; "" once the account has been dropped. */
  #appliedPassword: string | undefined;

  constructor(options: ExporterAccountSyncOptions) {
    this.#options = options;
  }

  /**
   * Returns the password in the exporter's Secret once this task has set it in MySQL, and undefined
   * before that. account-keeper.ts skips the exporter's account while the result is undefined.
   */
  async readAppliedPassword(): Promise<Secret | undefined> {
    const password = await this.#options.readExporterPassword();
    return password?.reveal() === this.#appliedPassword ? password : undefined;
  }

  async run(): Promise<void> {
    const { local, log, readExporterPassword } = this.#options;
    const password = await readExporterPassword();
    const state = password?.reveal() ?? "";
    if (state === this.#appliedPassword) return;
    if (password === undefined) {
      if (await local.withSession(drop)) log.info("dropped the metrics exporter's account");
    } else if (!await this.#canLogIn(password)) {
      await local.withSession((session) => ensureExporterAccount(session, EXPORTER_USER, password));
      log.info("set up the metrics exporter's account", { user: EXPORTER_USER });
    }
    this.#appliedPassword = state;
  }

  async #canLogIn(password: Secret): Promise<boolean> {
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
