// Reads and replaces the files in a Pod's volumes.

import { chmod, readFile, rename, writeFile } from "node:fs/promises";
import { decodeText } from "../../base/text.ts";

/** Reads a file, or returns "" if it does not exist. @throws on any other error */
export async function readOptionalFile(file: string): Promise<string> {
  try {
    return decodeText(await readFile(file));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}

/** Replaces a file atomically. With `flush`, the content reaches the disk before the rename. */
export async function replaceFile(
  file: string,
  text: string | Buffer,
  mode: number,
  { flush = false }: { readonly flush?: boolean } = {},
): Promise<void> {
  const temporary = `${file}.new`;
  await writeFile(temporary, text, { flush, mode });
  await chmod(temporary, mode); // writeFile does not change the mode of an existing file
  await rename(temporary, file);
}
