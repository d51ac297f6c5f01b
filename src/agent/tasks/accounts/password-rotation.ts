// Rotates the MySQL root password when its Secret changes. The primary's agent logs in with a
// previous password and sets the new one, which replicates to the group. The other agents only
// remember the Secret's password. They will need it to log in if their member is the primary when
// the Secret next changes.
//
// secret-login.ts implements the rotation for both root and the agents' account.

import {
  ACCESS_DENIED,
  isMysqlAccessError,
  type Login,
  type Session,
  sqlErrno,
} from "../../../mysql/session.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "../task.ts";
import type { PasswordRotatingConnector } from "./secret-login.ts";

type RotationOptions = {
  readonly rootConnector: Pick<PasswordRotatingConnector, "open" | "recordPassword">;
  /** Opens a session on the local server, without trying fallback passwords. @throws SqlError */
  readonly openAs: (login: Login) => Promise<Session>;
};

export class RootPasswordRotation implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "root-password-rotation",
    runsOn: "any",
    whilePaused: "observe",
    writes: ["the rotation of root's password"],
    intervalMs: 15_000,
    activity: "rotating root's password",
    testedBy: "contract/mysql-root-password.test.ts",
  };
  readonly #options: RotationOptions;
  #mayRotate = false;
  #rotation: Promise<Login> | undefined;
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

  observe({ actsForGroup, mayWrite }: TaskView): void {
    this.#mayRotate = actsForGroup && mayWrite;
    if (!this.#mayRotate) this.#verifiedLogin = undefined;
  }

  rerunKey(): boolean {
    return this.#mayRotate;
  }

  async run(): Promise<void> {
    if (this.#mayRotate) return void await this.#verify();
    this.#isLockedOut = false;
    await this.#options.rootConnector.recordPassword();
  }

  /** account-keeper.ts reports a refused login. */
  isExpected(error: unknown): boolean {
    return isMysqlAccessError(error) || isLostConnection(error);
  }

  #verify(): Promise<Login> {
    this.#rotation ??= this.#rotate().finally(() => this.#rotation = undefined);
    return this.#verifiedLogin = this.#rotation;
  }

  /**
   * Opens a root session for another task. Waits for a running password rotation to finish first.
   * If the latest rotation failed, this method rethrows the rotation's error and does not try to
   * log in, because repeated failed logins could lock the account.
   * @throws SqlError
   */
  async openSession(): Promise<Session> {
    const { openAs, rootConnector } = this.#options;
    const login = this.#mayRotate
      ? this.#verifiedLogin ?? this.#verify()
      : rootConnector.recordPassword();
    return await openAs(await login);
  }

  async #rotate(): Promise<Login> {
    try {
      // `open` changes root's password on the server if it differs from the password in the Secret.
      const { login, session } = await this.#options.rootConnector.open();
      session.close();
      this.#isLockedOut = false;
      return login;
    } catch (error) {
      this.#isLockedOut = sqlErrno(error) === ACCESS_DENIED;
      throw error;
    }
  }
}
