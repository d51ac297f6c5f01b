// Encrypts the keys of differing rows for a Cluster's status. The encryption key comes from
// password hashes on a member, so a user who derives it can also read the rows. The agents' random
// password keeps a reader of the status from guessing root's.

import { compressAndEncrypt, decryptAndDecompress, deriveEncryptionKey } from "../../base/seal.ts";

/** Selects the `secret` of the functions below. It changes with either password. */
export const KEY_SECRET_SQL = `SELECT SHA2(GROUP_CONCAT(SHA2(authentication_string, 256)
  ORDER BY user, host), 256) secret FROM mysql.user WHERE user IN ('root', 'mysqlagent')`;

const NAME = "verify";

export async function sealKeys(keys: string, secret: string): Promise<string> {
  const sealed = await compressAndEncrypt(Buffer.from(keys), NAME, deriveEncryptionKey(secret));
  return sealed.toString("base64");
}

/** @throws if the secret has changed */
export async function unsealKeys(sealed: string, secret: string): Promise<string> {
  const data = Buffer.from(sealed, "base64");
  return String(await decryptAndDecompress(data, NAME, deriveEncryptionKey(secret)));
}
