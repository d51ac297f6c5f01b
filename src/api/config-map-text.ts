// Reads one entry of a ConfigMap as text.

import type { ConfigMap } from "./kinds.ts";

export function configMapText(
  { data, binaryData }: Partial<ConfigMap>,
  key: string,
): string | undefined {
  const text = data?.[key];
  // Decode as the agents decode a mounted file, so that both give the same hash.
  if (text !== undefined) return new TextDecoder().decode(Buffer.from(text));
  const binary = binaryData?.[key];
  return binary && new TextDecoder().decode(Buffer.from(binary, "base64"));
}
