// Stores a MySQL account's recent passwords on the data volume, so that they survive the
// replacement of the Pod. The new Pod's Secret may hold a password that MySQL does not know yet,
// for example if the Secret was changed while the Cluster was stopped. The agent then needs the
// previous password to log in and set the new one.
//
// The file is encrypted with the agents' password, so the volume alone does not reveal any
// password.

import { pbkdf2, randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import {
  compressAndEncrypt,
  decryptAndDecompress,
  type EncryptionKey,
} from "../../../base/seal.ts";
import { replaceFile } from "../../init/files.ts";
import type { PasswordHistory, SecretBackedAccount } from "./secret-login.ts";

type PasswordHistoryOptions = {
  /**
   * The MySQL account whose passwords are stored. `account.history` is an unencrypted copy of the
   * password history on this Pod's memory-backed volume.
   */
  readonly account: SecretBackedAccount;
  readonly agents: Pick<SecretBackedAccount, "login">;
  readonly file: string;
  readonly log: Logger;
};

const ENCRYPTION_LABEL = "passwords";
const SALT_BYTES = 16;
/**
 * The PBKDF2 iteration count for deriving the history file's encryption key from the agents'
 * password. The count is high enough that guessing the password from this file is harder than
 * guessing it from the hash in mysql.user, which is on the same volume.
 */
const PBKDF2_ITERATIONS = 50_000;

export class EncryptedPasswordHistory implements PasswordHistory {
  readonly #options: PasswordHistoryOptions;
  /** The last saved history and the password that encrypted it. Used to skip identical writes. */
  #lastWritten = "";
  #lastError = "";

  constructor(options: PasswordHistoryOptions) {
    this.#options = options;
  }

  async read(): Promise<readonly string[]> {
    const { history } = this.#options.account;
    let known = await history.read();
    if (known.length === 0) await history.write(known = await this.#load());
    if (known.length > 0) await this.#save(known); // re-encrypt if the agents' password has changed
    return known;
  }

  async write(passwords: readonly string[]): Promise<void> {
    await this.#options.account.history.write(passwords);
    await this.#save(passwords);
  }

  async #load(): Promise<readonly string[]> {
    const { account, agents, file } = this.#options;
    const secret = (await agents.login()).password.reveal();
    try {
      const bytes = await readFile(file);
      const key = await deriveKey(secret, bytes.subarray(0, SALT_BYTES));
      return JSON.parse(
        String(await decryptAndDecompress(bytes.subarray(SALT_BYTES), ENCRYPTION_LABEL, key)),
      );
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
      // The file is encrypted with the agents' password, so a decryption failure means that this
      // password has changed. The old history is lost. Return the account's current password twice:
      // a duplicate entry tells the primary's agent to set that password in MySQL again (see
      // PasswordHistory in secret-login.ts).
      const password = (await account.login()).password.reveal();
      return [password, password];
    }
  }

  // Writes the encrypted history file. An error is only logged, so that a full disk does not
  // prevent logins. The next call of read() retries the write.
  async #save(passwords: readonly string[]): Promise<void> {
    const { agents, file, log } = this.#options;
    const secret = (await agents.login()).password.reveal();
    const text = JSON.stringify(passwords);
    if (text + secret === this.#lastWritten) return;
    try {
      const salt = randomBytes(SALT_BYTES);
      const sealed = await compressAndEncrypt(
        Buffer.from(text),
        ENCRYPTION_LABEL,
        await deriveKey(secret, salt),
      );
      await replaceFile(file, Buffer.concat([salt, sealed]), 0o600);
      this.#lastWritten = text + secret;
      this.#lastError = "";
    } catch (error) {
      const err = describeError(error);
      if (err !== this.#lastError) log.warn("cannot save the password history", { file, err });
      this.#lastError = err;
    }
  }
}

async function deriveKey(password: string, salt: Buffer): Promise<EncryptionKey> {
  return {
    bytes: await promisify(pbkdf2)(password, salt, PBKDF2_ITERATIONS, 32, "sha256"),
    id: ENCRYPTION_LABEL,
  };
}
