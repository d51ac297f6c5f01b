// Draws passwords from the system's source of randomness. The only chance in the controllers, and the
// only thing here that is not a function of what was observed; the plan gets the result as a value.

import { randomInt } from "node:crypto";
import { Secret } from "../../base/secret.ts";

/** Letters and digits only: a password must pass through option files and URIs without quoting. */
const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const LENGTH = 24; // 142 bits

export function drawPassword(): Secret {
  const letters = Array.from({ length: LENGTH }, () => ALPHABET[randomInt(ALPHABET.length)]);
  return new Secret(letters.join(""));
}
