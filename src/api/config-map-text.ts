// Reads one entry of a ConfigMap as text.

import { decodeText } from "../base/text.ts";
import type { ConfigMap } from "./kinds.ts";

export function configMapText(
  { data, binaryData }: Partial<ConfigMap>,
  key: string,
): string | undefined {
  const text = data?.[key];
  // Decode as the agents decode a mounted file, so that both give the same hash.
  if (text !== undefined) return decodeText(Buffer.from(text));
  const binary = binaryData?.[key];
  return binary && decodeText(Buffer.from(binary, "base64"));
}
