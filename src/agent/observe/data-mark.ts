// Reads a file in the data directory that says something about the data, until a clone replaces them.

import { existsSync } from "node:fs";
import { readFile, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { ignoreNotFound } from "../../base/errors.ts";

/** mysqld writes this file when a clone ends. */
const CLONE_STATUS_FILE = "#clone/#view_status";

export type DataMark = { readonly text: string; readonly at: number };

/**
 * Removes and ignores a mark from before the last clone. Both times are those of files, because a
 * file server's clock can differ from mysqld's.
 */
export async function readDataMark(
  file: string,
  wasCloned: boolean,
): Promise<DataMark | undefined> {
  if (!existsSync(file)) return undefined;
  const at = await readChangeTime(file);
  if (at === undefined) return undefined;
  const clonedAt = wasCloned ? await readChangeTime(`${dirname(file)}/${CLONE_STATUS_FILE}`) : 0;
  if (at >= (clonedAt ?? 0)) {
    return { text: await readFile(file, "utf8").catch(ignoreNotFound) ?? "", at };
  }
  // A read-only volume must not stop the observation.
  await rm(file).catch(() => {});
  return undefined;
}

async function readChangeTime(file: string): Promise<number | undefined> {
  return (await stat(file).catch(ignoreNotFound))?.mtimeMs;
}
