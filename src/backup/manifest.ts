// The manifest describes a physical backup. It is written last, so a backup without one is
// incomplete. A restore needs only the manifest, the chunks that it lists, and a differential's base.
//
//   PREFIX/NAMESPACE.CLUSTER.UID/backups/TIME-UID-TRY/
//     begun             the time at which this attempt started
//     data/000000 …     the data directory's files, concatenated and split into chunks;
//                       each chunk is compressed, and encrypted if there is a key
//     hashes/000000 …   the block hashes of a full backup that may become a base; sealed like chunks
//     base              in a differential: the name of its base's folder
//     donor             for a volume snapshot: what its member had before; sealed like chunks
//     manifest.json     the manifest; also encrypted if there is a key

import { z } from "zod";
import { fullBackupCauseSchema } from "../api/backup/backup.ts";
import { backupFolderNameSchema } from "../archive/bases.ts";
import { parseJson } from "../base/json.ts";
import { compressAndEncrypt, decryptAndDecompress, type EncryptionKey } from "../base/seal.ts";

/**
 * The newest stored format; a backup with a newer one is rejected. A full backup has format 1. A
 * differential has format 2 and a volume snapshot 3, so that releases that would misread them refuse.
 */
export const FORMAT_VERSION = 3;
export const DIFFERENTIAL_FORMAT = 2;
export const SNAPSHOT_FORMAT = 3;
/** Only the folder of a volume snapshot has this object, so a listing tells it from an upload. */
export const DONOR_RECORD_NAME = "donor";
const formatSchema = z.literal([1, DIFFERENTIAL_FORMAT, SNAPSHOT_FORMAT]);

/** The size and hash of an object as stored, after compression and encryption. */
const sealedObjectSchema = z.object({ bytes: z.int().nonnegative(), sha256: z.string() });
export type SealedObject = z.infer<typeof sealedObjectSchema>;

/** A relative path that cannot escape the data directory. */
const filePath = z.string().regex(
  /^(?!\/)(?!(.*\/)?\.\.?(\/|$))[^\0]+$/,
  "must be a path inside the data directory",
);

const manifestSchema = z.object({
  format: formatSchema,
  /** The version of the operator that made the backup. */
  madeBy: z.string(),
  cluster: z.string(),
  backup: z.string(),
  /** The Pod that was cloned. */
  instance: z.string(),
  /**
   * True if that member's GTID numbering was compared with a peer's.
   * Stored data up to 0.3.0: absent.
   */
  donorChecked: z.boolean().optional(),
  serverVersion: z.string(),
  /**
   * lower_case_table_names and innodb_page_size are fixed when a data directory is initialised. A
   * server with other values cannot open the directory.
   * Stored data up to 0.2.0: both fields are absent.
   */
  lowerCaseTableNames: z.int().optional(),
  innodbPageSize: z.int().optional(),
  /**
   * The rules of the primary's system time zone (see mysql/backup/time-zones.ts).
   * Stored data up to 0.3.0: absent.
   */
  systemZone: z.array(z.object({ since: z.int(), offset: z.int() })).optional(),
  gtidExecuted: z.string(),
  /** The subfolder of the binary log archive that holds the logs written after this backup. */
  epoch: z.string().optional(),
  /** When the clone ended. The backup contains no write made after this time. */
  copiedAt: z.string(),
  /**
   * The backup has every write that was acknowledged up to this time. It may have later ones too.
   */
  completeUntil: z.string().optional(),
  /** True if the Cluster was a standby, whose source may have had more at `completeUntil`. */
  standby: z.boolean().optional(),
  completedAt: z.string(),
  chunkBytes: z.int().positive(),
  folders: z.array(filePath),
  files: z.array(z.object({
    path: filePath,
    bytes: z.int().nonnegative(),
    /** In a backup with `hashes`: the ID of the file's tablespace. */
    space: z.int().optional(),
    /** In a differential: the index of the base's file that has the unchanged blocks. */
    from: z.int().optional(),
  })),
  chunks: z.array(sealedObjectSchema),
  hashes: z.array(sealedObjectSchema).optional(),
  /** In a differential: the name of the base's folder, and the hash of its stored manifest. */
  base: z.object({ name: backupFolderNameSchema, sha256: z.string() }).optional(),
  /** Why this is a full backup, although a differential was requested. */
  full: fullBackupCauseSchema.optional(),
  /** The number of pages without a usable checksum, and the file of one of them. */
  uncheckedPages: z.object({ count: z.int(), file: z.string() }).optional(),
  /** The data is in this VolumeSnapshot, so the manifest lists no files or chunks. */
  volumeSnapshot: z.object({
    name: z.string(),
    /** The UUID of the server whose data directory the snapshot has. */
    serverUuid: z.string(),
    bytes: z.number(),
    /** The status of the scheduled events, which a secondary's data lacks. */
    events: z.array(z.object({ schema: z.string(), name: z.string(), enabled: z.boolean() })),
    /** True if the pages and tables were checked. */
    isChecked: z.boolean(),
  }).optional(),
}).refine(({ base, format }) => (base !== undefined) === (format === DIFFERENTIAL_FORMAT))
  .refine(({ format, volumeSnapshot }) =>
    (volumeSnapshot !== undefined) === (format === SNAPSHOT_FORMAT)
  );

export type Manifest = z.infer<typeof manifestSchema>;

/**
 * Returns the point in time that a restore of this backup reaches if no binary logs are replayed.
 * Stored data up to 0.2.0: there is no `completeUntil`, so `copiedAt` is used.
 */
export function backupRecoveryPointTime(
  manifest: Pick<Manifest, "completeUntil" | "copiedAt">,
): string {
  return manifest.completeUntil ?? manifest.copiedAt;
}

const LONG_COPY_MS = 60_000;

export const STANDBY_WARNING =
  "the data is what a standby had applied at that time, so it may lack earlier writes of the source";

/** For a restore without a replay: the warning that the data may be older or newer than that time. */
export function deriveBackupTimeWarning(
  manifest: Pick<Manifest, "completeUntil" | "copiedAt" | "standby">,
): { readonly warning?: string } {
  const { copiedAt, standby } = manifest;
  if (standby) return { warning: STANDBY_WARNING };
  const copyMs = Date.parse(copiedAt) - Date.parse(backupRecoveryPointTime(manifest));
  if (copyMs <= LONG_COPY_MS) return {};
  return {
    warning: `the data can also include writes up to ${copiedAt}, when the backup's copy ended`,
  };
}

const encryptedManifestSchema = z.object({
  format: formatSchema,
  key: z.string(),
  sealed: z.string(),
});

/**
 * A chunk's object key, relative to the backup's folder. This name is also an input when the chunk
 * is encrypted, so the format must not change.
 */
export const chunkName = (number: number): string => `data/${String(number).padStart(6, "0")}`;
export const hashObjectName = (number: number): string =>
  `hashes/${String(number).padStart(6, "0")}`;

export const sumBytes = (parts: readonly { readonly bytes: number }[]): number =>
  parts.reduce((total, { bytes }) => total + bytes, 0);

export async function encodeManifest(manifest: Manifest, key?: EncryptionKey): Promise<Buffer> {
  const text = Buffer.from(JSON.stringify(manifest));
  if (key === undefined) return text;
  const sealed = (await compressAndEncrypt(text, "manifest", key)).toString("base64");
  return Buffer.from(JSON.stringify({ format: manifest.format, key: key.id, sealed }));
}

/** Parses a stored manifest, and decrypts it if it is encrypted. @throws if it is unusable */
export async function decodeManifest(data: Buffer, key?: EncryptionKey): Promise<Manifest> {
  const outer = parseJson(data.toString());
  const format = z.looseObject({ format: z.int() }).safeParse(outer).data?.format;
  if (format === undefined) throw damagedManifestError();
  if (format > FORMAT_VERSION) {
    throw new Error(
      `the backup was made by a newer version (its format is ${format}, this operator reads format ${FORMAT_VERSION}): use a newer operator`,
    );
  }
  const sealed = encryptedManifestSchema.safeParse(outer);
  if (!sealed.success) return parseManifest(outer);
  if (key === undefined) {
    throw new Error(
      "the backup is encrypted: in encryptionKeySecret, name the Secret that holds the encryption key",
    );
  }
  if (key.id !== sealed.data.key) {
    throw new Error(
      "the backup is encrypted with a key that encryptionKeySecret lacks: add the key to that Secret, under any name",
    );
  }
  const text = await decryptAndDecompress(
    Buffer.from(sealed.data.sealed, "base64"),
    "manifest",
    key,
  ).catch((cause: unknown) => Promise.reject(damagedManifestError(cause)));
  return parseManifest(parseJson(text.toString()));
}

function parseManifest(json: unknown): Manifest {
  const { data, error } = manifestSchema.safeParse(json);
  if (data === undefined) throw damagedManifestError(error);
  return data;
}

function damagedManifestError(cause?: unknown): Error {
  return new Error("its manifest.json is damaged", { cause });
}

/** Finds the key with which the stored manifest is encrypted. */
export function findManifestEncryptionKey(
  data: Buffer,
  keys: readonly EncryptionKey[],
): EncryptionKey | undefined {
  const outer: { key?: unknown } = Object(parseJson(data.toString()));
  return keys.find(({ id }) => id === outer.key);
}

export type FileRangeInChunk = {
  readonly path: string;
  /** The byte offset of this range in the file. */
  readonly position: number;
  /** The byte offset of this range in the uncompressed chunk. */
  readonly offset: number;
  readonly length: number;
  /** As in the manifest's `files`. */
  readonly from?: number;
};

/** Computes how many chunks the files fill, and which pieces of which files each chunk holds. */
export function computeChunkLayout({ files, chunkBytes }: Pick<Manifest, "files" | "chunkBytes">) {
  const starts: number[] = [];
  let total = 0;
  for (const { bytes } of files) {
    starts.push(total);
    total += bytes;
  }
  const lengthOf = (chunk: number) => Math.min(chunkBytes, total - chunk * chunkBytes);
  return {
    total,
    starts,
    count: Math.ceil(total / chunkBytes),
    lengthOf,
    *piecesOf(chunk: number): Generator<FileRangeInChunk> {
      const chunkStart = chunk * chunkBytes;
      const chunkEnd = chunkStart + lengthOf(chunk);
      for (let index = findLastAtOrBefore(starts, chunkStart); index < files.length; index++) {
        const { path = "", bytes = 0, from } = files[index] ?? {};
        const start = starts[index] ?? 0;
        if (start >= chunkEnd) return;
        const begin = Math.max(chunkStart, start);
        const length = Math.min(chunkEnd, start + bytes) - begin;
        const piece = { path, position: begin - start, offset: begin - chunkStart, length };
        if (length > 0) yield from === undefined ? piece : { ...piece, from };
      }
    },
  };
}

/**
 * Returns the index of the last element of `starts` that is at most `value`. Uses a binary search,
 * because a database may have a hundred thousand files.
 */
function findLastAtOrBefore(starts: readonly number[], value: number): number {
  let low = 0;
  let high = starts.length - 1;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((starts[middle] ?? 0) <= value) low = middle;
    else high = middle - 1;
  }
  return low;
}
