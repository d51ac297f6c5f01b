// Opens a dump on the user's machine: a file with the scripts that it includes, a pipe or a folder.

import { createReadStream } from "node:fs";
import { type FileHandle, mkdtemp, open, readdir, realpath, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, resolve, sep } from "node:path";
import process from "node:process";
import { buffer } from "node:stream/consumers";
import { DumpError } from "../error.ts";
import { classifyFormat, readItems } from "./decode.ts";
import { DialectTracker } from "./dialect-tracker.ts";
import { renderFolderScript } from "./folder.ts";
import { type DumpItem, StatementReader } from "./statement-reader.ts";
import { readZip } from "./zip.ts";

type OnProgress = (bytes: number, total: number) => void;

export type DumpFile = {
  readonly bytes: number;
  readonly isPipe: boolean;
  /** Yields the items in batches. Each call starts from the beginning. @throws DumpError */
  readonly read: (onProgress: OnProgress) => AsyncGenerator<DumpItem[]>;
  readonly close: () => Promise<void>;
};

type Script = {
  /** The real path of the only folder whose files may be included. A pipe has none. */
  readonly folder: string | undefined;
  /** The chain of `source` commands that leads to this script. */
  readonly names: readonly string[];
  readonly tracker: DialectTracker;
  readonly onProgress: OnProgress;
};

const CHUNK_BYTES = 2 ** 18;
const MAX_NESTING = 16;

/** The path "-" stands for the standard input. @throws DumpError */
export async function openDumpFile(path: string): Promise<DumpFile> {
  const { folder, handle } = await openPath(path).catch(explainFileError);
  return {
    bytes: (await handle.stat()).size,
    isPipe: folder === undefined,
    read: (onProgress) =>
      readScript(handle, { folder, names: [], tracker: new DialectTracker(), onProgress }),
    close: () => handle.close(),
  };
}

function explainFileError(error: Error): never {
  throw "syscall" in error ? new DumpError(`the file cannot be read: ${error.message}`) : error;
}

async function openPath(path: string): Promise<{ handle: FileHandle; folder?: string }> {
  if (path === "-") return { handle: await spool(process.stdin) };
  const stats = await stat(path);
  if (stats.isFile()) return { folder: await realpath(dirname(path)), handle: await open(path) };
  if (!stats.isDirectory()) return { handle: await spool(createReadStream(path)) };
  const script = Buffer.from(renderFolderScript(await readdir(path)));
  return { folder: await realpath(path), handle: await spool([script]) };
}

/** A dump is read twice, so a pipe is copied to a file. That has no name, and so is never left. */
async function spool(chunks: AsyncIterable<Buffer> | Buffer[]): Promise<FileHandle> {
  const folder = await mkdtemp(join(tmpdir(), "kubectl-mysql-"));
  const handle = await open(join(folder, "dump"), "wx+", 0o600);
  await rm(folder, { recursive: true });
  for await (const chunk of chunks) {
    await handle.writeFile(chunk).catch(async (error: Error) => {
      await handle.close();
      throw new DumpError(`cannot copy the input: ${error.message}; set TMPDIR to a larger disk`);
    });
  }
  return handle;
}

async function* readScript(handle: FileHandle, script: Script): AsyncGenerator<DumpItem[]> {
  const { size } = await handle.stat();
  async function* read(start: number, length: number): AsyncGenerator<Buffer> {
    for (let at = start; at < start + length;) {
      const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, start + length - at));
      const { bytesRead } = await handle.read(chunk, 0, chunk.length, at).catch(explainFileError);
      if (bytesRead === 0) return;
      yield chunk.subarray(0, bytesRead);
      script.onProgress(at += bytesRead, size);
    }
  }
  const isZip = classifyFormat(await buffer(read(0, 4))) === "zip";
  const reader = new StatementReader(script.names.at(-1), script.tracker);
  for await (const items of readItems(isZip ? readZip(read, size) : read(0, size), reader)) {
    let from = 0;
    for (const [at, item] of items.entries()) {
      if (item.kind !== "source") continue;
      yield items.slice(from, at);
      yield* include(item.text, item.place, script);
      from = at + 1;
    }
    yield items.slice(from);
  }
}

async function* include(name: string, place: string, script: Script): AsyncGenerator<DumpItem[]> {
  const { folder, names } = script;
  if (names.length === MAX_NESTING) {
    throw new DumpError(`"source" is nested more than ${MAX_NESTING} times`, place);
  }
  const path = await realpath(resolve(folder ?? "", name)).catch(() => realpath(name))
    .catch(() => "");
  if (folder === undefined || !path.startsWith(join(folder, sep))) {
    throw new DumpError(
      `"source" finds no ${name} in the folder of the imported file; put both files there`,
      place,
    );
  }
  await using handle = await open(path).catch(explainFileError);
  yield* readScript(handle, { ...script, names: [...names, name] });
}
