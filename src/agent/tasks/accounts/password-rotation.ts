// Rotates the MySQL root password when its Secret changes. The primary's agent logs in with a
// previous password and sets the new one, which replicates to the group. The other agents only
// remember the Secret's password. They will need it to log in if their member is the primary when
// the Secret next changes.
//
// secret-login.ts implements the rotation for both root and the agents' account.

import { describeError } from "../../../base/errors.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";
import type { PasswordRotatingConnector } from "./secret-login.ts";

type RotationOptions = ContextFields<"log"> & {
  readonly root: Pick<PasswordRotatingConnector, "open" | "recordPassword">;
  /** Opens a session on the local server, without trying fallback passwords. @throws SqlError */
  readonly openAs: (login: Login) => Promise<Session>;
};

const CHECK_INTERVAL_MS = 15_000;

export class RootPasswordRotation implements Task {
  readonly name = "root-password-rotation";
  readonly retryMs = CHECK_INTERVAL_MS;
  readonly #options: RotationOptions;
  #wasPrimary = false;
  #isLockedOut = false;
  /**
   * The result of the latest root password check on the primary. The promise resolves to the
   * working credentials, or rejects if the check failed.
   */
  #verifiedLogin: Promise<Login> | undefined;

  constructor(options: RotationOptions) {
    this.#options = options;
  }

  /** True if the server has refused the Secret's current password and all its previous ones. */
  get isLockedOut(): boolean {
    return this.#isLockedOut;
  }

  /** True once this task has started to check root's password since the member became primary. */
  get hasStartedRotation(): boolean {
    return this.#verifiedLogin !== undefined;
  }

  poll({ actsForGroup }: Pick<TaskInput, "actsForGroup">, scheduler: TaskScheduler): void {
    if (actsForGroup && !this.#wasPrimary) scheduler.hurry();
    this.#wasPrimary = actsForGroup;
    scheduler.startIfDue(async () => {
      this.#verifiedLogin = actsForGroup ? this.#rotate() : undefined;
      await (this.#verifiedLogin ?? this.#recordPassword());
      return CHECK_INTERVAL_MS;
    });
  }

  /**
   * Opens a root session for another task. Waits for a running password rotation to finish first.
   * If the latest rotation failed, this method rethrows the rotation's error and does not try to
   * log in, because repeated failed logins could lock the account.
   * @throws SqlError
   */
  async openSession(): Promise<Session> {
    const { openAs, root } = this.#options;
    return await openAs(await (this.#verifiedLogin ?? root.recordPassword()));
  }

  async #rotate(): Promise<Login> {
    try {
      // `open` changes root's password on the server if it differs from the password in the Secret.
      const { login, session } = await this.#options.root.open();
      session.close();
      this.#isLockedOut = false;
      return login;
    } catch (error) {
      this.#isLockedOut = sqlErrno(error) === ACCESS_DENIED;
      throw error;
    }
  }

  async #recordPassword(): Promise<void> {
    const { log, root } = this.#options;
    this.#isLockedOut = false;
    await root.recordPassword().catch((error: unknown) => {
      log.debug("cannot read root's password", { err: describeError(error) });
    });
  }
}
