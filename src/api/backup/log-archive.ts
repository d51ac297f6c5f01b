// The layout and records of a Cluster's binary log archive. The primary's agent writes it, and
// point-in-time recovery reads it. See src/backup/FORMAT.md.
//
//   PREFIX/NAMESPACE.CLUSTER.UID/
//     catalog/BACKUP                the epoch, time and GTID set of one stored backup
//     archive-closed                exists while the Cluster archives elsewhere or not at all
//     holds/POD-TIME                the backup that a running Job needs, and until when
//     logs/EPOCH/
//       alive                       the time and GTID set up to which the archive is complete
//       gaps/HASH                   one gap in the logs; no restore can replay across it
//       choices                     the times at which the user chose a member's data
//       check                       which backups reached the present at the last check
//       pruned                      the GTID set up to which retention has removed logs
//       backup                      the newest backup's time
//       TIME-SERVER.NUMBER/         one binary log of one server, named by when its upload began
//         begin.json                the GTID set before the log, and a copy of "alive" at its start
//         000000000000-000000004711 a byte range of the log, encrypted if a key is set
//         end.json                  the GTID set after the log; written once the log is closed
//
// EPOCH identifies one unbroken transaction history. A Restore or a recovery plan starts a new
// epoch, because both can discard transactions, and MySQL then reuses the discarded GTIDs.
//
// Stored data up to 0.2.0: positions lack `gtids`, and begin.json lacks `log` and `checkpoint`.
// Stored data up to 0.3.0: the records lack `key` and `storedBytes`.
// Stored data up to 0.5.0: the catalog lacks `manifestBytes`.
// Stored data up to 0.6.0: an epoch may also have "gap" and "unreplayable", which sum up its gaps.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";

const FORMAT = 1;

/** The storage path under which all backups and archived binary logs of a Cluster are stored. */
export function clusterStorageRoot(
  prefix: string,
  cluster: {
    readonly namespace?: string | undefined;
    readonly name: string;
    readonly uid?: string | undefined;
  },
): string {
  return `${prefix}${cluster.namespace}.${cluster.name}.${cluster.uid?.slice(0, 8)}`;
}

/** True for a result of clusterStorageRoot(). The name of a backup's folder has no dots. */
export const isClusterFolder = (path: string): boolean =>
  /(^|\/)[a-z\d-]+\.[a-z\d-]+\.[\da-f]{8}$/.test(path);

/** The fields of Cluster.status from which transactionHistoryId() is computed. */
export type TransactionHistoryIdInputs = {
  readonly bootstrap?:
    | { readonly at?: string | undefined; readonly groupName?: string | undefined }
    | undefined;
  readonly restarts?: readonly unknown[] | undefined;
};

/**
 * Returns the ID of the Cluster's current transaction history, also called its epoch. A Restore or
 * a reboot under a recovery plan can discard transactions, so each starts a new history. Returns
 * undefined until the group exists.
 */
export function transactionHistoryId(
  { bootstrap, restarts = [] }: TransactionHistoryIdInputs = {},
): string | undefined {
  const group = bootstrap?.at && bootstrap.groupName?.slice(0, 8);
  return group ? `${group}-${restarts.length}` : undefined;
}

/**
 * Returns the Cluster's folder in the backup storage. `path` is the path of a physical backup, in
 * the form FOLDER/backups/NAME. Only the last "/backups/NAME" is removed, because FOLDER itself may
 * contain "backups".
 */
export const storageRootOfBackup = (path: string): string =>
  isClusterFolder(path) ? path : path.replace(/\/backups\/[^/]*$/, "");

export const binlogArchiveFolder = (root: string, epoch: string): string => `${root}/logs/${epoch}`;

export const archiveClosedKey = (root: string): string => `${root}/archive-closed`;

export const manifestObjectKey = (folder: string): string => `${folder}/manifest.json`;

/** The folder of another backup of the same Cluster, under whichever prefix `folder` has. */
export const siblingFolder = (folder: string, name: string): string =>
  folder.slice(0, folder.lastIndexOf("/") + 1) + name;

export const backupCatalogFolder = (root: string): string => `${root}/catalog`;

/**
 * The object key of the catalog entry for the backup in `folder`. The catalog has one small JSON
 * object for each backup of a Cluster.
 */
export const backupCatalogKey = (folder: string): string =>
  folder.replace(/\/backups\/([^/]+)$/, "/catalog/$1");

/** Returns a backup's folder, given the object key of its entry in the backup catalog. */
export const backupFolderOfCatalogKey = (key: string): string =>
  key.replace(/\/catalog\/([^/]+)$/, "/backups/$1");

/**
 * The ID of an archived binary log: the last two segments of its folder's path. The ID is also
 * stored in the log's JSON records, so that readers detect a record that is in the wrong folder.
 */
export const archivedLogId = (folder: string): string => folder.split("/").slice(-2).join("/");

const time = z.iso.datetime();
const gtids = z.string().regex(/^[\w:,-]*$/);

const markerSchema = z.object({
  until: time,
  gtids: gtids.optional(),
  cause: z.string().optional(),
});
const stopSchema = z.object({ until: time, gtids });
const gapSchema = markerSchema.extend({ gtids, stops: z.array(stopSchema) });
const checkpointSchema = z.object({
  until: time,
  gtids,
  log: z.string(),
  bytes: z.int().nonnegative(),
  /**
   * Set if several servers write, so that the log is not in the order of its commit times. It replaces
   * `until` as the time up to which `gtids` has the writes of all primaries, or of a standby's source.
   */
  completeUntil: time.optional(),
});
const beginSchema = z.object({
  format: z.literal(FORMAT),
  previous: gtids,
  log: z.string().optional(),
  checkpoint: checkpointSchema.optional(),
  /** The ID of the key of all the log's chunks, or "" without encryption. */
  key: z.string().optional(),
});
const endSchema = z.object({ after: gtids, bytes: z.int().nonnegative() });
const catalogSchema = z.object({
  epoch: z.string(),
  until: time,
  gtids,
  key: z.string().optional(),
  storedBytes: z.int().optional(),
  manifestBytes: z.int().optional(),
});
const checkSchema = z.object({
  /** The check is repeated at this time, or as soon as the hash `inputs` changes. */
  next: time,
  inputs: z.string(),
  /** The GTIDs of the record "gap" at the time of the check. */
  gap: gtids.optional(),
  /** The folders of the backups that reach the present. */
  usable: z.array(z.string()),
  /** The backups that lack objects or a key, by folder and oldest first. */
  damaged: z.record(z.string(), z.object({ until: time, cause: z.string() })),
  /** The catalog's backups without a manifest. They are lost, or were deleted by hand. */
  absent: z.array(z.string()).optional(),
  /** The logs reach the set `reached`, and go on from the set `needed` in the log that began at `until`. */
  hole: z.object({ reached: gtids, needed: gtids, until: time }).optional(),
});
export type ArchiveCheck = z.infer<typeof checkSchema>;

/**
 * A position in the binary log archive: a time and an optional GTID set. The archive stores such
 * positions in small JSON files: "gap" (the newest gap in the logs), "pruned" (how far logs were
 * deleted) and "backup" (the newest backup).
 * Stored data up to 0.2.0: "alive" (how far the archive is complete) is also a position.
 */
export type ArchivePosition = z.infer<typeof markerSchema>;
/**
 * A checkpoint records the point up to which the binary log archive is complete. `gtids` is the
 * server's gtid_executed. That set includes every transaction acknowledged up to the time `until`.
 * `log` and `bytes` are the binary log position at which `gtids` was read. The agent stores a
 * checkpoint only after it has uploaded the log up to that position.
 */
export type ArchiveCheckpoint = z.infer<typeof checkpointSchema>;
/** The content of begin.json, which holds the GTID set before one archived binary log file. */
export type BinlogFileStartRecord = z.infer<typeof beginSchema>;
/** The content of end.json: the GTID set after one archived binary log file, and the file's size. */
export type BinlogFileEndRecord = z.infer<typeof endSchema>;
/** Transactions that a replay cannot apply. `until` is no later than the first one's commit. */
export type ReplayStop = z.infer<typeof stopSchema>;
export type GapRecord = z.infer<typeof gapSchema>;
export type BackupCatalogEntry = z.infer<typeof catalogSchema>;
export type BinlogArchiveJsonRecord =
  | ArchivePosition
  | ArchiveCheckpoint
  | BinlogFileStartRecord
  | BinlogFileEndRecord
  | BackupCatalogEntry;

export const buildBinlogFileStartRecord = (
  fields: Omit<BinlogFileStartRecord, "format">,
): BinlogFileStartRecord => (
  { format: FORMAT, ...fields }
);

/**
 * Creates a parser for one kind of JSON record in the binary log archive. The parser returns
 * undefined if the record is missing or damaged.
 */
const parser = <T>(schema: z.ZodType<T>) => (text: string | undefined): T | undefined =>
  schema.safeParse(parseJson(text ?? "")).data;

export const parseArchivePosition = parser(markerSchema);
export const parseArchiveCheckpoint = parser(checkpointSchema);
export const parseBinlogFileEndRecord = parser(endSchema);
export const parseArchiveCheck = parser(checkSchema);
export const parseReplayStops = parser(z.array(stopSchema));
export const parseGapRecord = parser(gapSchema);
export const parseBackupCatalogEntry = parser(catalogSchema);

/** Parses the file begin.json of an archived log. @throws if it has a newer format */
export function parseBinlogFileStartRecord(
  text: string | undefined,
): BinlogFileStartRecord | undefined {
  const { format = FORMAT } = parser(z.object({ format: z.int() }))(text) ?? {};
  if (format <= FORMAT) return parser(beginSchema)(text);
  throw new Error(
    `the binary log archive has format ${format}, but this operator reads only format ${FORMAT}: use a newer operator`,
  );
}

/** Identifies an archived log. `time` is RFC 3339, and `number` is the binary log file's number. */
export type ArchivedLogNameParts = {
  readonly time: string;
  readonly server: string;
  readonly number: number;
};

const digits = (value: number, length: number): string => String(value).padStart(length, "0");

/** The folder name of an archived log. Names sort by the time at which the upload started. */
export function archivedLogFolderName({ time, server, number }: ArchivedLogNameParts): string {
  return `${time.replace(/\D/g, "")}-${server.slice(0, 8)}.${digits(number, 6)}`;
}

/** When the upload of a log began. */
export function archivedLogTime({ folder }: ArchivedLog): string {
  return folder.replace(/.*\/(\d{4})(..)(..)(..)(..)(..)-[^/]*$/, "$1-$2-$3T$4:$5:$6Z");
}

export const binlogChunkName = (from: number, to: number): string =>
  `${digits(from, 12)}-${digits(to, 12)}`;

export type ArchivedLog = {
  readonly folder: string;
  /** The first eight characters of the server_uuid of the server that wrote the log. */
  readonly server: string;
  readonly number: number;
};

/** Returns the logs among an epoch's folders, oldest first. */
export function parseArchivedLogFolders(folders: readonly string[]): ArchivedLog[] {
  return folders.toSorted().flatMap((folder) => {
    const [, server, number] = /\/\d+-([\da-f]+)\.(\d+)$/.exec(folder) ?? [];
    return server === undefined ? [] : [{ folder, server, number: Number(number) }];
  });
}

/** Sorts after the logs in `epochFolder` whose upload started before `time`, and before the rest. */
export const archivedLogFolderBound = (epochFolder: string, time: string): string =>
  `${epochFolder}/${time.replace(/\D/g, "")}`;

/** One uploaded byte range of a log. */
export type BinlogChunk = { readonly from: number; readonly to: number };

/** Returns undefined for a key that is not a chunk's. */
export function parseBinlogChunkKey(key: string): BinlogChunk | undefined {
  const [, from, to] = /\/(\d+)-(\d+)$/.exec(key) ?? [];
  return from === undefined ? undefined : { from: Number(from), to: Number(to) };
}

export const byChunkOffset = (a: BinlogChunk, b: BinlogChunk): number =>
  a.from - b.from || a.to - b.to;

/** The offset at which the sorted chunks first leave out a byte, counted from `start`. */
export function contiguousBytes(chunks: readonly BinlogChunk[], start = 0): number {
  return chunks.reduce((end, { from, to }) => from <= end ? Math.max(end, to) : end, start);
}
