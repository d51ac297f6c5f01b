// Reads a dump file as a stream of statements. The compression and the encoding are recognised by
// the first bytes, never by the file's name.

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { pipeline, Readable, type Transform } from "node:stream";
import zlib from "node:zlib";
import { DumpError, type DumpItem, StatementReader } from "../../mysql/dump/statement-reader.ts";
import { ZstdFrames } from "./zstd-frames.ts";

type Format = "gzip" | "zstd" | "utf-16le" | "utf-16be" | "utf-8-bom" | "archive" | "plain";

/** Patterns for the first bytes in hexadecimal. The first match wins. */
const SIGNATURES: readonly (readonly [RegExp, Format])[] = [
  [/^1f8b/, "gzip"],
  [/^(28b52ffd|5.2a4d18)/, "zstd"],
  [/^(504b0304|425a68|fd377a58|377abcaf)/, "archive"],
  [/^.{514}7573746172(00|20)/, "archive"], // tar
  [/^efbbbf/, "utf-8-bom"],
  [/^(fffe|..00..00)/, "utf-16le"],
  [/^(feff|00..00..)/, "utf-16be"],
];
const SIGNATURE_BYTES = 263;

function classifyFormat(head: Buffer): Format {
  const hex = head.toString("hex", 0, SIGNATURE_BYTES);
  return SIGNATURES.find(([pattern]) => pattern.test(hex))?.[1] ?? "plain";
}

export type ReadListener = {
  readonly onProgress: (bytes: number, total: number) => void;
  readonly onUtf16?: () => void;
};

/** Yields the items of the file in batches. @throws DumpError */
export async function* readDumpFile(
  file: string,
  listener: ReadListener,
): AsyncGenerator<DumpItem[]> {
  const reader = new StatementReader();
  try {
    const text = decode(decompress(readBytes(file, listener)), listener);
    for await (const chunk of text) yield reader.push(chunk);
  } catch (error) {
    if (error instanceof DumpError || !(error instanceof Error && "code" in error)) throw error;
    const what = "syscall" in error ? "cannot be read" : "is truncated or damaged";
    throw new DumpError(`the file ${what}: ${error.message}`);
  }
  yield reader.end();
}

async function* readBytes(file: string, { onProgress }: ReadListener): AsyncGenerator<Buffer> {
  const stats = await stat(file);
  if (!stats.isFile()) {
    throw new DumpError(
      `${file} must be a regular file, because it is checked before it is loaded`,
    );
  }
  let bytes = 0;
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) {
    yield chunk;
    onProgress(bytes += chunk.length, stats.size);
  }
}

/** Returns the format of a stream, and the whole stream. */
async function peekFormat(
  source: AsyncGenerator<Buffer>,
): Promise<[Format, AsyncGenerator<Buffer>]> {
  let head = Buffer.alloc(0);
  while (head.length < SIGNATURE_BYTES) {
    const next = await source.next();
    if (next.done) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* whole(): AsyncGenerator<Buffer> {
    try {
      yield head;
      yield* source;
    } finally {
      await source.return(undefined);
    }
  }
  return [classifyFormat(head), whole()];
}

async function* decompress(source: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  const [format, bytes] = await peekFormat(source);
  if (format === "gzip") yield* through(bytes, zlib.createGunzip());
  else if (format !== "zstd") yield* bytes;
  else {
    const frames = new ZstdFrames(bytes);
    try {
      while (await frames.findNext()) yield* through(frames.read(), zlib.createZstdDecompress());
    } finally {
      await bytes.return(undefined);
    }
  }
}

function through(source: AsyncIterable<Buffer>, transform: Transform): AsyncIterable<Buffer> {
  // The callback can ignore errors, because the reader of the returned stream gets them too.
  return pipeline(Readable.from(source, { objectMode: false }), transform, () => {});
}

async function* decode(
  source: AsyncGenerator<Buffer>,
  { onUtf16 }: ReadListener,
): AsyncGenerator<Buffer> {
  const [format, bytes] = await peekFormat(source);
  const decoder = format === "utf-16le" || format === "utf-16be"
    ? new TextDecoder(format, { fatal: true })
    : undefined;
  if (decoder !== undefined) onUtf16?.();
  let skipped = format === "utf-8-bom" ? 3 : 0;
  for await (const chunk of bytes) {
    if (format === "archive" || format === "gzip" || format === "zstd") {
      throw new DumpError("the file is not plain SQL, gzip or zstd; unpack it first");
    }
    yield decoder ? convertToUtf8(decoder, chunk) : chunk.subarray(skipped);
    skipped = 0;
  }
  if (decoder !== undefined) yield convertToUtf8(decoder);
}

/** Without `chunk`, ends the input. @throws DumpError */
function convertToUtf8(decoder: InstanceType<typeof TextDecoder>, chunk?: Buffer): Buffer {
  try {
    return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
  } catch {
    throw new DumpError("the file is truncated or damaged: it is not valid UTF-16");
  }
}
