// Generates passwords from the system's secure random source. This is the only randomness in the
// controllers; the planner receives the passwords as values, so it stays pure.

import { randomInt } from "node:crypto";
import { Secret } from "../../base/secret.ts";

/** Letters and digits only: a password must pass through option files and URIs without quoting. */
const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const LENGTH = 24; // 142 bits

export function generatePassword(): Secret {
  const letters = Array.from({ length: LENGTH }, () => ALPHABET[randomInt(ALPHABET.length)]);
  return new Secret(letters.join(""));
}
