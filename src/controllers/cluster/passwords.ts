// Generates passwords from the system's secure random source. This is the only randomness in the
// controllers; the planner receives the passwords as values, so it stays pure.

import { randomInt } from "node:crypto";
import { Secret } from "../../base/secret.ts";

/** Letters and digits only: a password must pass through option files and URIs without quoting. */
const PASSWORD_ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const PASSWORD_LENGTH = 24; // 142 bits of entropy

export function generatePassword(): Secret {
  const letters = Array.from(
    { length: PASSWORD_LENGTH },
    () => PASSWORD_ALPHABET[randomInt(PASSWORD_ALPHABET.length)],
  );
  return new Secret(letters.join(""));
}
