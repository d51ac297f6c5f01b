// Logs in to the local server with the password from an account's Secret. If the Secret has
// changed, the primary's agent logs in with a previous password and sets the new one. The change
// then replicates to the group.
//
// Every agent records the Secret's passwords (see password-history.ts), because any member may be
// the primary when the Secret changes.

import type { Clock } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { Secret } from "../../../base/secret.ts";
import { changePassword, discardOldPassword } from "../../../mysql/accounts/password-change.ts";
import {
  ACCESS_DENIED,
  ignoreErrno,
  isRejection,
  type Login,
  type Session,
  sqlErrno,
} from "../../../mysql/session.ts";

/**
 * The passwords that a Secret has held, oldest first. The list is stored on the data volume.
 *
 * Listing the current password twice is a marker. It makes the primary's agent set that password
 * again, even if a login with it succeeds. This is needed in two cases:
 * 1. MySQL has the password only as the account's secondary password, which will be discarded.
 * 2. The password was set without binary logging, so a joining member would not receive it.
 */
export type PasswordHistory = {
  readonly read: () => Promise<readonly string[]>;
  readonly write: (passwords: readonly string[]) => Promise<void>;
};

/** An account whose password is in a Secret. */
export type SecretBackedAccount = {
  /** Returns the login with the Secret's current password, without fallback passwords. */
  readonly login: () => Promise<Login>;
  readonly history: PasswordHistory;
};

/** Returns the passwords in `known` other than `password`, newest first. */
export function previousPasswords(known: readonly string[], password: Secret): string[] {
  return withoutDuplicates(known).filter((one) => one !== password.reveal()).toReversed();
}

function withoutDuplicates(known: readonly string[]): string[] {
  return known.filter((one, at) => known.lastIndexOf(one) === at);
}

type PasswordRotatingConnectorOptions = SecretBackedAccount & {
  /** Opens a session on the local server. @throws SqlError */
  readonly open: (login: Login) => Promise<Session>;
  readonly clock: Clock;
  readonly log: Logger;
  /** The delay before a refused password is tried again. The default is ten minutes. */
  readonly retryMs?: number;
  /** Opens another account's session, which sets the password if the history was lost. */
  readonly openRescue?: () => Promise<Session>;
};

const MAX_HISTORY_LENGTH = 5;
/**
 * The delay before a refused password is tried again. It is long because repeated failed logins can
 * lock the account.
 */
const RETRY_AFTER_REFUSAL_MS = 10 * 60_000;

export class PasswordRotatingConnector {
  readonly #options: PasswordRotatingConnectorOptions;
  /** The last password that the server refused, and the earliest time to try it again. */
  #refused:
    | { readonly password: string; readonly until: number; readonly error: unknown }
    | undefined;

  constructor(options: PasswordRotatingConnectorOptions) {
    this.#options = options;
  }

  /** Lets the next login try a refused password again. Call this after an account repair. */
  forgetRefusal(): void {
    this.#refused = undefined;
  }

  /** Adds the Secret's current password to the history, for use in the next rotation. */
  async recordPassword(): Promise<Login> {
    const login = await this.#options.login();
    await this.#appendToHistory(login);
    return login;
  }

  /**
   * Opens a session on the local server, which must be the primary. If the Secret has a new
   * password, this method first sets it in MySQL. The previous password stays valid for a grace
   * period. It is then discarded, but only if `mayDiscardOld` is true. `hasOld` in the result says
   * whether the previous password is still valid.
   * @throws SqlError, with ACCESS_DENIED if neither the current nor a previous password works
   */
  async open(mayDiscardOld = true): Promise<{ session: Session; login: Login; hasOld: boolean }> {
    const { log, history } = this.#options;
    const login = await this.#options.login();
    const known = await this.#appendToHistory(login);
    const { isChanged, session } = await this.#logIn(login, known);
    try {
      const password = login.password.reveal();
      const isListedTwice = known.indexOf(password) < known.length - 1;
      if (isListedTwice) {
        if (!isChanged) await this.#setPassword(session, login, known.at(-2) !== password);
        await history.write(withoutDuplicates(known));
      }
      const old = await discardOldPassword(session, login.user, mayDiscardOld);
      if (old === "ended") log.info("discarded the previous password", logFields(login));
      return { session, login, hasOld: old === "kept" };
    } catch (error) {
      session.close();
      throw error;
    }
  }

  /** Appends the login's password to the history if it has changed, and returns the history. */
  async #appendToHistory(login: Login): Promise<readonly string[]> {
    const { history } = this.#options;
    const password = login.password.reveal();
    const known = await history.read();
    if (known.at(-1) === password) return known;
    const all = [...withoutDuplicates(known), password].slice(-MAX_HISTORY_LENGTH);
    await history.write(all);
    return all;
  }

  async #logIn(
    login: Login,
    known: readonly string[],
  ): Promise<{ session: Session; isChanged: boolean }> {
    const { clock, open, openRescue, retryMs = RETRY_AFTER_REFUSAL_MS } = this.#options;
    const password = login.password.reveal();
    const refused = this.#refused;
    if (refused?.password === password && clock.monotonic() < refused.until) throw refused.error;
    try {
      return { session: await open(login), isChanged: false };
    } catch (error) {
      if (sqlErrno(error) !== ACCESS_DENIED) throw error;
      const before = previousPasswords(known, login.password);
      for (const one of before) {
        if (
          await this.#logInAndSetPassword({ ...login, password: new Secret(one) }, login.password)
        ) {
          return { session: await open(login), isChanged: true };
        }
      }
      if (openRescue !== undefined && known.length > 1 && before.length === 0) {
        const rescue = await openRescue();
        const isSet = await this.#setPassword(rescue, login, true).finally(() => rescue.close());
        if (isSet) return { session: await open(login), isChanged: true };
      }
      this.#refused = { password, until: clock.monotonic() + retryMs, error };
      throw error;
    }
  }

  /**
   * Logs in with `login`, which holds a previous password, and changes the account's password to
   * `password`. Returns false if the server refuses the login or rejects the new password.
   */
  async #logInAndSetPassword(login: Login, password: Secret): Promise<boolean> {
    using session = await this.#options.open(login).catch(ignoreErrno(ACCESS_DENIED));
    if (session === undefined) return false;
    return await this.#setPassword(session, { ...login, password }, true);
  }

  /**
   * Sets the account's password. Returns false if the server rejects the new password.
   * @throws SqlError if the error is transient
   */
  async #setPassword(session: Session, login: Login, retain: boolean): Promise<boolean> {
    const { log } = this.#options;
    const user = logFields(login);
    try {
      await changePassword(session, login, retain);
      log.info("password rotated; the previous password stays valid for ten minutes", user);
      return true;
    } catch (error) {
      if (!isRejection(error)) throw error;
      const err = describeError(error);
      log.error("the server rejected the new password in the Secret", { ...user, err });
      return false;
    }
  }
}

const logFields = ({ user }: Login) => ({ user });
