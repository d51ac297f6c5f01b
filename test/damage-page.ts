// Damages a table file as a failing disk would. The table must have 16 KiB pages without compression.

import { open, readFile } from "node:fs/promises";

const PAGE_BYTES = 16_384;
const TYPE_AT = 24;
const LEVEL_AT = 64;
const INDEX_PAGE = 17_855;

/** The last leaf page of the file, and where in the file to change eight of its bytes. */
export function findLeafPage(content: Buffer): { page: number; position: number } {
  for (let page = Math.floor(content.length / PAGE_BYTES) - 1; page >= 0; page--) {
    const start = page * PAGE_BYTES;
    const isIndex = content.readUInt16BE(start + TYPE_AT) === INDEX_PAGE;
    const isLeaf = isIndex && content.readUInt16BE(start + LEVEL_AT) === 0;
    if (isLeaf) return { page, position: start + 200 };
  }
  throw new Error("the file has no leaf page: flush the table first");
}

/** Overwrites a leaf page with zeros, which mysqld takes for an unused page with a valid checksum. */
export async function zeroLeafPage(path: string): Promise<void> {
  const { page } = findLeafPage(await readFile(path));
  const file = await open(path, "r+");
  await file.write(Buffer.alloc(PAGE_BYTES), 0, PAGE_BYTES, page * PAGE_BYTES)
    .then(() => file.sync()).finally(() => file.close());
}

/**
 * Overwrites eight bytes of a leaf page, and returns its number. mysqld notices that only when it
 * reads the page from the disk, and repairs it if it writes the page from its buffer pool.
 */
export async function damageLeafPage(path: string): Promise<number> {
  const { page, position } = findLeafPage(await readFile(path));
  const file = await open(path, "r+");
  await file.write("DAMAGED!", position).then(() => file.sync()).finally(() => file.close());
  return page;
}
