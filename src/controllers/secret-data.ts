// Converts between text and the base64 values of a Secret's `data`.

import type { Secret } from "../api/kinds.ts";

export type SecretTexts = Readonly<Record<string, string | undefined>>;

export function decodeSecret(secret: Secret | undefined): SecretTexts {
  return Object.fromEntries(
    Object.entries(secret?.data ?? {}).map((
      [key, value],
    ) => [key, Buffer.from(value, "base64").toString()]),
  );
}

/** For a merge patch. An undefined text removes its key. */
export function encodeSecretPatch(texts: SecretTexts): Record<string, string | null> {
  return Object.fromEntries(
    Object.entries(texts).map((
      [key, text],
    ) => [key, text === undefined ? null : Buffer.from(text).toString("base64")]),
  );
}
