// Checks the pages of tablespace files, in a copy or under a running server.

import { open, stat } from "node:fs/promises";
import { ignoreNotFound } from "../../base/errors.ts";
import {
  classifyPage,
  parseTablespaceHeader,
  type Tablespace,
  TABLESPACE_HEADER_BYTES,
} from "./classify.ts";

export type PageLayout = {
  readonly innodbPageSize: number;
  /** The files of the system tablespace, in their order. */
  readonly systemFiles: readonly string[];
};

/** The files of the system tablespace continue each other's page numbers. */
export type TablespaceFile = Tablespace & {
  readonly path: string;
  readonly firstPage: number;
  /** False if the file is missing, or mysqld is still creating it. */
  readonly hasHeader: boolean;
};

export type PageResults = {
  readonly unchecked: number;
  /** The first bad page. */
  readonly bad?: { readonly damage: string; readonly page: Buffer };
};

/** Returns the part of `buffer` that was filled, which is empty if the file is missing. */
export async function readRange(path: string, position: number, buffer: Buffer): Promise<Buffer> {
  await using file = await open(path).catch(ignoreNotFound);
  const read = await file?.read(buffer, 0, buffer.length, position);
  return buffer.subarray(0, read?.bytesRead ?? 0);
}

/** All paths are relative to `directory`. */
export async function readTablespaceFile(
  directory: string,
  path: string,
  { innodbPageSize, systemFiles }: PageLayout,
): Promise<TablespaceFile> {
  const earlier = systemFiles.slice(0, Math.max(0, systemFiles.indexOf(path)));
  const header = Buffer.alloc(TABLESPACE_HEADER_BYTES);
  await readRange(`${directory}/${earlier[0] ?? path}`, 0, header);
  const space = parseTablespaceHeader(header, innodbPageSize);
  let firstPage = 0;
  for (const one of earlier) {
    firstPage += Math.floor((await stat(`${directory}/${one}`)).size / space.pageBytes);
  }
  return { ...space, path, firstPage, hasHeader: header.some(Boolean) };
}

/** Checks the pages in `bytes`, which were read at `position` of the file. */
export function checkPages(bytes: Buffer, position: number, file: TablespaceFile): PageResults {
  const { firstPage, pageBytes, path } = file;
  // A page is split between two chunks only if its file does not end with a whole page.
  const splitBytes = (pageBytes - position % pageBytes) % pageBytes;
  let unchecked = splitBytes > 0 ? 1 : 0;
  for (let at = splitBytes; at + pageBytes <= bytes.length; at += pageBytes) {
    const number = (position + at) / pageBytes;
    const page = bytes.subarray(at, at + pageBytes);
    const verdict = classifyPage(page, firstPage + number, file);
    if (verdict === "unchecked") unchecked++;
    else if (verdict !== "intact") {
      return { unchecked, bad: { damage: `page ${number} of ${path} ${verdict}`, page } };
    }
  }
  return { unchecked };
}
