// Turns the bytes of a dump into its items. The compression and the encoding are recognised by the
// first bytes, never by the file's name.

import { pipeline, Readable, type Transform } from "node:stream";
import zlib from "node:zlib";
import { DumpError } from "../error.ts";
import { type DumpItem, StatementReader } from "./statement-reader.ts";
import { ZstdFrames } from "./zstd-frames.ts";

/**
 * Each signature matches the first bytes in hexadecimal. The first match wins. The formats that are
 * not read are listed too: parsed as SQL, their bytes would give an error that hides the cause.
 */
const FORMATS: readonly (readonly [name: string, signature: RegExp, unpack?: string])[] = [
  ["gzip", /^1f8b/, "gzip -dc < FILE"],
  ["zstd", /^(28b52ffd|5.2a4d18)/, "zstd -dc FILE"],
  ["zip", /^504b0304/, "unzip -p FILE"],
  ["bzip2", /^425a68/, "bzip2 -dc FILE"],
  ["xz", /^fd377a58/, "xz -dc FILE"],
  ["lz4", /^04224d18/, "lz4 -dc FILE"],
  ["7-Zip", /^377abcaf/, "7z x -so FILE"],
  ["RAR", /^52617221/, "unrar p -inul FILE"],
  ["tar", /^.{514}7573746172(00|20)/, "tar -xOf FILE"],
  ["utf-16le", /^(fffe|..00..00)/],
  ["utf-16be", /^(feff|00..00..)/],
];
const SIGNATURE_BYTES = 263;
const UTF_16_NOTE = "Converted the file from UTF-16. Check non-ASCII text and binary columns, " +
  "because PowerShell's > can damage them; mysqldump --result-file does not";

export function classifyFormat(head: Buffer): string {
  const hex = head.toString("hex", 0, SIGNATURE_BYTES);
  return FORMATS.find(([, signature]) => signature.test(hex))?.[0] ?? "plain";
}

/** Yields the items of a dump in batches. @throws DumpError, or the error of `bytes` */
export async function* readItems(
  bytes: AsyncGenerator<Buffer>,
  reader: StatementReader = new StatementReader(),
): AsyncGenerator<DumpItem[]> {
  const notes: DumpItem[] = [];
  const onUtf16 = (): void => void notes.push({ kind: "note", text: UTF_16_NOTE, place: "line 1" });
  for await (const chunk of decodeText(decompress(bytes), onUtf16)) yield reader.push(chunk);
  yield [...notes, ...reader.end()];
}

/** Returns the format of a stream, and the whole stream. */
async function peekFormat(
  source: AsyncGenerator<Buffer>,
): Promise<[string, AsyncGenerator<Buffer>]> {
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

/** @throws DumpError */
export async function* decompress(source: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  const [format, bytes] = await peekFormat(source);
  if (format === "gzip") yield* through(bytes, zlib.createGunzip({ chunkSize: 2 ** 16 }));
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

/** Passes bytes through a stream of node:zlib. @throws DumpError, or the error of `source` */
export async function* through(
  source: AsyncIterable<Buffer>,
  transform: Transform,
): AsyncGenerator<Buffer> {
  try {
    // The callback can ignore errors, because the reader of the stream gets them too.
    yield* pipeline(Readable.from(source, { objectMode: false }), transform, () => {});
  } catch (error) {
    const isDamage = error instanceof Error && "code" in error && /^Z(STD)?_/.test(`${error.code}`);
    throw isDamage ? new DumpError(`the file is truncated or damaged: ${error.message}`) : error;
  }
}

async function* decodeText(
  source: AsyncGenerator<Buffer>,
  onUtf16: () => void,
): AsyncGenerator<Buffer> {
  const [format, bytes] = await peekFormat(source);
  const decoder = format.startsWith("utf-16")
    ? new TextDecoder(format, { fatal: true })
    : undefined;
  if (decoder !== undefined) onUtf16();
  const unpack = FORMATS.find(([name]) => name === format)?.[2];
  for await (const chunk of bytes) {
    if (unpack !== undefined) {
      throw new DumpError(
        `the file holds ${format} data; run: ${unpack} | kubectl mysql import CLUSTER -`,
      );
    }
    yield decoder ? convertToUtf8(decoder, chunk) : chunk;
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
