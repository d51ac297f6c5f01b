// Reads the text files that a user gives to a command.

import { readFile } from "node:fs/promises";

/**
 * Drops a byte order mark. Do not use it for a mounted file, where a Latin-1 comment must not stop
 * the Pod.
 * @throws if the file is unreadable or not UTF-8
 */
export async function readUtf8File(path: string): Promise<string> {
  const bytes = await readFile(path);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`${path} is not UTF-8: save the file as UTF-8`);
  }
}
