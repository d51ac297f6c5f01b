// What is in a backup. It is written last: without it there is none. Whoever has it needs nothing else to restore.
//
//   PREFIX/NAMESPACE.CLUSTER.UID/backups/TIME-UID-TRY/
//     begun             since when somebody writes here
//     data/000000 …     the files of the data directory, one after the other, cut into chunks, each sealed
//     manifest.json     this; sealed too if there is a key

import { z } from "zod";
import { parseJson } from "../base/json.ts";
import { seal, type SealKey, unseal } from "../objectstore/seal.ts";

/** Of the whole layout. A newer one is refused. */
const FORMAT = 1;

/** Relative, and below the data directory whatever is done with it. */
const filePath = z.string().regex(
  /^(?!\/)(?!(.*\/)?\.\.?(\/|$))[^\0]+$/,
  "a path inside of the data",
);

const contentSchema = z.object({
  format: z.literal(FORMAT),
  /** Version of the operator. */
  madeBy: z.string(),
  cluster: z.string(),
  backup: z.string(),
  /** The Pod whose data it is. */
  instance: z.string(),
  serverVersion: z.string(),
  /** Fixed when a data directory is initialised: a server with other values cannot open it. Older manifests lack both. */
  lowerCaseTableNames: z.int().optional(),
  innodbPageSize: z.int().optional(),
  gtidExecuted: z.string(),
  /** Of the archive of binary logs that goes on from it. */
  epoch: z.string().optional(),
  /** When the copy had everything that is in it. */
  copiedAt: z.string(),
  /** The copy has every write that was acknowledged up to this time, and some later ones. */
  completeUntil: z.string().optional(),
  completedAt: z.string(),
  chunkBytes: z.int().positive(),
  folders: z.array(filePath),
  files: z.array(z.object({ path: filePath, bytes: z.int().nonnegative() })),
  /** As stored. */
  chunks: z.array(z.object({ bytes: z.int().nonnegative(), sha256: z.string() })),
});

export type Manifest = z.infer<typeof contentSchema>;

/** The time that a restore of the backup alone reaches. Release 696730c recorded only the end of the copy. */
export function timeOfBackup(manifest: Pick<Manifest, "completeUntil" | "copiedAt">): string {
  return manifest.completeUntil ?? manifest.copiedAt;
}

const sealedSchema = z.object({ format: z.literal(FORMAT), key: z.string(), sealed: z.string() });

export const manifestKey = (folder: string): string => `${folder}/manifest.json`;

/** By its place in the folder; a chunk is sealed under it. */
export const chunkName = (number: number): string => `data/${String(number).padStart(6, "0")}`;

export async function writeManifest(manifest: Manifest, key?: SealKey): Promise<Buffer> {
  const text = Buffer.from(JSON.stringify(manifest));
  if (key === undefined) return text;
  const sealed = (await seal(text, "manifest", key)).toString("base64");
  return Buffer.from(JSON.stringify({ format: FORMAT, key: key.id, sealed }));
}

/** @throws an error that says why this one cannot be used */
export async function readManifest(data: Buffer, key?: SealKey): Promise<Manifest> {
  const outer = JSON.parse(data.toString()) as unknown;
  const { format } = z.looseObject({ format: z.int() }).parse(outer);
  if (format > FORMAT) {
    throw new Error(
      `it was made by a newer version (its format is ${format}, this one reads ${FORMAT}): use a newer operator`,
    );
  }
  const sealed = sealedSchema.safeParse(outer);
  if (!sealed.success) return contentSchema.parse(outer);
  if (key === undefined) {
    throw new Error("it is encrypted: name the Secret with its key as encryptionKeySecret");
  }
  if (key.id !== sealed.data.key) {
    throw new Error(
      "it is encrypted with a key that encryptionKeySecret lacks: add it there, under any name",
    );
  }
  const text = await unseal(Buffer.from(sealed.data.sealed, "base64"), "manifest", key);
  return contentSchema.parse(JSON.parse(text.toString()));
}

/** The one of these keys with which the stored manifest is encrypted. */
export function keyOfManifest(data: Buffer, keys: readonly SealKey[]): SealKey | undefined {
  const outer: { key?: unknown } = Object(parseJson(data.toString()));
  return keys.find(({ id }) => id === outer.key);
}

export type Piece = {
  readonly path: string;
  /** In the file. */
  readonly position: number;
  /** In the chunk. */
  readonly offset: number;
  readonly length: number;
};

/** Of a manifest's files: how many chunks they fill, and which pieces of them are in a chunk. */
export function layOut({ files, chunkBytes }: Pick<Manifest, "files" | "chunkBytes">) {
  const starts: number[] = [];
  let total = 0;
  for (const { bytes } of files) {
    starts.push(total);
    total += bytes;
  }
  const lengthOf = (chunk: number) => Math.min(chunkBytes, total - chunk * chunkBytes);
  return {
    total,
    count: Math.ceil(total / chunkBytes),
    lengthOf,
    *piecesOf(chunk: number): Generator<Piece> {
      const from = chunk * chunkBytes;
      const to = from + lengthOf(chunk);
      for (let index = lastNotAfter(starts, from); index < files.length; index++) {
        const { path = "", bytes = 0 } = files[index] ?? {};
        const start = starts[index] ?? 0;
        if (start >= to) return;
        const begin = Math.max(from, start);
        const length = Math.min(to, start + bytes) - begin;
        if (length > 0) yield { path, position: begin - start, offset: begin - from, length };
      }
    },
  };
}

/** By halves: a database may have a hundred thousand files. */
function lastNotAfter(starts: readonly number[], value: number): number {
  let [low, high] = [0, starts.length - 1];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((starts[middle] ?? 0) <= value) low = middle;
    else high = middle - 1;
  }
  return low;
}
