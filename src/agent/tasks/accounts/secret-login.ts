// An account's login at the own server, by its Secret. When that has another password, the server gets it: the primary's agent
// logs in with one that the Secret had before, and changes it for the whole group.
//
// Every agent remembers what the Secret had (password-history.ts): whoever is the primary when it changes knows the one before.

import type { Clock } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { Secret } from "../../../base/secret.ts";
import {
  changePassword,
  endOldPassword,
  isRefusedPassword,
} from "../../../mysql/accounts/password-change.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";

/**
 * What the Secret had, the oldest first. While the last one is there twice, the group has to be given it even if it works: it
 * may be the second password of the account, which ends, or one that no binary log has, so that a member that joins loses it.
 */
export type PastPasswords = {
  readonly read: () => Promise<readonly string[]>;
  readonly write: (passwords: readonly string[]) => Promise<void>;
};

/** An account whose password is in a Secret. */
export type Account = {
  /** By what the Secret has now, and by nothing else. */
  readonly login: () => Promise<Login>;
  readonly past: PastPasswords;
};

/** Those before this one, the newest first. */
export function passwordsBefore(known: readonly string[], password: Secret): string[] {
  return lastOfEach(known).filter((one) => one !== password.reveal()).toReversed();
}

function lastOfEach(known: readonly string[]): string[] {
  return known.filter((one, at) => known.lastIndexOf(one) === at);
}

type SecretLoginOptions = Account & {
  /** A session at the own server. @throws SqlError */
  readonly open: (login: Login) => Promise<Session>;
  readonly clock: Clock;
  readonly log: Logger;
};

const REMEMBERED = 5;
/** Some accounts are locked after a few wrong passwords. */
const REFUSED_MS = 10 * 60_000;

export class SecretLogin {
  readonly #options: SecretLoginOptions;
  /** The last password that did not help, and until when it is not tried again. */
  #refused:
    | { readonly password: string; readonly until: number; readonly error: unknown }
    | undefined;

  constructor(options: SecretLoginOptions) {
    this.#options = options;
  }

  /** Looks at the Secret, for the time after the next change. */
  async remember(): Promise<Login> {
    const login = await this.#options.login();
    await this.#note(login);
    return login;
  }

  /**
   * A session at a primary, and whether the password before still works. `mayEnd`: it may end when its time is over.
   * @throws SqlError, with ACCESS_DENIED when the server has a password that nobody knows
   */
  async open(mayEnd = true): Promise<{ session: Session; hasOld: boolean }> {
    const { log, past } = this.#options;
    const login = await this.#options.login();
    const known = await this.#note(login);
    const { isChanged, session } = await this.#logIn(login, passwordsBefore(known, login.password));
    try {
      const password = login.password.reveal();
      if (known.indexOf(password) < known.length - 1) {
        if (!isChanged) await this.#give(session, login, known.at(-2) !== password);
        await past.write(lastOfEach(known));
      }
      const old = await endOldPassword(session, login.user, mayEnd);
      if (old === "ended") log.info("the password before does not count any more", userOf(login));
      return { session, hasOld: old === "kept" };
    } catch (error) {
      session.close();
      throw error;
    }
  }

  /** Returns what the Secret had, with what it has now. */
  async #note(login: Login): Promise<readonly string[]> {
    const { past } = this.#options;
    const password = login.password.reveal();
    const known = await past.read();
    if (known.at(-1) === password) return known;
    const all = [...lastOfEach(known), password].slice(-REMEMBERED);
    await past.write(all);
    return all;
  }

  async #logIn(
    login: Login,
    before: readonly string[],
  ): Promise<{ session: Session; isChanged: boolean }> {
    const { clock, open } = this.#options;
    const password = login.password.reveal();
    const refused = this.#refused;
    if (refused?.password === password && clock.monotonic() < refused.until) throw refused.error;
    try {
      return { session: await open(login), isChanged: false };
    } catch (error) {
      if (sqlErrno(error) !== ACCESS_DENIED) throw error;
      for (const one of before) {
        if (await this.#change({ ...login, password: new Secret(one) }, login.password)) {
          return { session: await open(login), isChanged: true };
        }
      }
      this.#refused = { password, until: clock.monotonic() + REFUSED_MS, error };
      throw error;
    }
  }

  /** Whether the server has taken it from somebody with this login. */
  async #change(login: Login, password: Secret): Promise<boolean> {
    const session = await this.#options.open(login).catch((error: unknown) => {
      if (sqlErrno(error) === ACCESS_DENIED) return undefined;
      throw error;
    });
    if (session === undefined) return false;
    return await this.#give(session, { ...login, password }, true).finally(() => session.close());
  }

  /** Whether the server has taken it. @throws SqlError when it may do so another time */
  async #give(session: Session, login: Login, retain: boolean): Promise<boolean> {
    const { log } = this.#options;
    const user = userOf(login);
    try {
      await changePassword(session, login, retain);
      log.info("changed to the Secret's password; the one before works for ten minutes more", user);
      return true;
    } catch (error) {
      if (!isRefusedPassword(error)) throw error;
      const err = describeError(error);
      log.error("the server refuses the password of the Secret", { ...user, err });
      return false;
    }
  }
}

const userOf = ({ user }: Login) => ({ user });
