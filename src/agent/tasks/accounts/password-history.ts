// What an account's Secret had, kept on the volume for the member's next Pod. That one may find another password: the Secret
// was changed while the Cluster was stopped, or the spec names another Secret. Only the password before lets it tell the servers.
//
// The file is encrypted with the agents' password, so the volume alone gives nothing away.

import { pbkdf2, randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { seal, type SealKey, unseal } from "../../../objectstore/seal.ts";
import { replaceFile } from "../../init/init.ts";
import type { Account, PastPasswords } from "./secret-login.ts";

type Options = {
  /** With what this Pod remembers. */
  readonly account: Account;
  readonly agents: Pick<Account, "login">;
  readonly file: string;
  readonly log: Logger;
};

const NAME = "passwords";
const SALT_BYTES = 16;
/** A guess costs more than one at the hash in mysql.user, which is on the same volume. */
const ROUNDS = 50_000;

export class KeptPasswords implements PastPasswords {
  readonly #options: Options;
  /** Stands for what the file has. */
  #kept = "";
  #failed = "";

  constructor(options: Options) {
    this.#options = options;
  }

  async read(): Promise<readonly string[]> {
    const { past } = this.#options.account;
    let known = await past.read();
    if (known.length === 0) await past.write(known = await this.#load());
    if (known.length > 0) await this.#keep(known); // the agents' password may be another by now
    return known;
  }

  async write(passwords: readonly string[]): Promise<void> {
    await this.#options.account.past.write(passwords);
    await this.#keep(passwords);
  }

  async #load(): Promise<readonly string[]> {
    const { account, agents, file } = this.#options;
    const secret = (await agents.login()).password.reveal();
    try {
      const bytes = await readFile(file);
      const key = await keyOf(secret, bytes.subarray(0, SALT_BYTES));
      return JSON.parse(String(await unseal(bytes.subarray(SALT_BYTES), NAME, key)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
      // Passwords have changed since the last Pod, and the group may not have been told.
      const password = (await account.login()).password.reveal();
      return [password, password];
    }
  }

  // A full disk keeps nobody from logging in: the next look tries again.
  async #keep(passwords: readonly string[]): Promise<void> {
    const { agents, file, log } = this.#options;
    const [secret, text] = [(await agents.login()).password.reveal(), JSON.stringify(passwords)];
    if (text + secret === this.#kept) return;
    try {
      const salt = randomBytes(SALT_BYTES);
      const sealed = await seal(Buffer.from(text), NAME, await keyOf(secret, salt));
      await replaceFile(file, Buffer.concat([salt, sealed]), 0o600);
      [this.#kept, this.#failed] = [text + secret, ""];
    } catch (error) {
      const err = describeError(error);
      if (err !== this.#failed) log.warn("passwords not kept for the next Pod", { file, err });
      this.#failed = err;
    }
  }
}

async function keyOf(password: string, salt: Buffer): Promise<SealKey> {
  return { bytes: await promisify(pbkdf2)(password, salt, ROUNDS, 32, "sha256"), id: NAME };
}
