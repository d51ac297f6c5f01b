// The layout and records of a Cluster's binary log archive. The primary's agent writes it, and
// point-in-time recovery reads it. See deploy/docs/reference/backup-format.md.
//
//   PREFIX/NAMESPACE.CLUSTER.UID/
//     catalog/BACKUP                the epoch, time and GTID set of one stored backup
//     logs/EPOCH/
//       alive                       the newest checkpoint; rewritten as the archive grows
//       gap                         the newest gap; replaying past it needs a backup with its GTIDs
//       pruned                      the GTID set up to which retention has removed logs
//       backup                      the newest backup's time, for agents that ignore the catalog
//       TIME-SERVER.NUMBER/         one binary log of one server, named by when its upload began
//         begin.json                the GTID set before it, and the newest checkpoint at that time
//         000000000000-000000004711 a range of its bytes, sealed
//         end.json                  the GTID set after it; only for a closed log
//
// EPOCH identifies one unbroken transaction history. It changes with a Restore, and with a recovery
// plan that discards transactions, whose GTIDs are then reused. Optional fields are absent from
// archives written by release 696730c.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";

const FORMAT = 1;

/** The storage path under which all backups and archived binary logs of a Cluster are stored. */
export function archiveRoot(
  prefix: string,
  cluster: {
    readonly namespace?: string | undefined;
    readonly name: string;
    readonly uid?: string | undefined;
  },
): string {
  return `${prefix}${cluster.namespace}.${cluster.name}.${cluster.uid?.slice(0, 8)}`;
}

/** The status fields that identify a Cluster's current transaction history; see epochOf(). */
export type History = {
  readonly bootstrap?:
    | { readonly at?: string | undefined; readonly groupName?: string | undefined }
    | undefined;
  readonly restarts?: readonly unknown[] | undefined;
};

/**
 * Returns the Cluster's epoch: the ID of its current, unbroken transaction history. A Restore or a
 * reboot under a recovery plan starts a new epoch. Returns undefined until the group exists.
 */
export function epochOf({ bootstrap, restarts = [] }: History = {}): string | undefined {
  const group = bootstrap?.at && bootstrap.groupName?.slice(0, 8);
  return group ? `${group}-${restarts.length}` : undefined;
}

/**
 * Removes the final "/backups/NAME" from a physical backup's path, which leaves the Cluster's
 * folder in the storage. Earlier segments named "backups" belong to the user's prefix and stay.
 */
export const archiveRootOfBackup = (path: string): string => path.replace(/\/backups\/[^/]*$/, "");

export const logsFolder = (root: string, epoch: string): string => `${root}/logs/${epoch}`;

export const catalogFolder = (root: string): string => `${root}/catalog`;

/** The object key of the catalog entry that describes the backup stored in `folder`. */
export const catalogKey = (folder: string): string =>
  folder.replace(/\/backups\/([^/]+)$/, "/catalog/$1");

/** The folder of the backup that a catalog entry describes. */
export const backupFolderOf = (key: string): string =>
  key.replace(/\/catalog\/([^/]+)$/, "/backups/$1");

/**
 * The ID of an archived binary log: the last two segments of its folder's path. The log's JSON
 * records contain this ID, so that a record in the wrong folder is detected.
 */
export const logId = (folder: string): string => folder.split("/").slice(-2).join("/");

const time = z.iso.datetime();
const gtids = z.string().regex(/^[\w:,-]*$/);

const markerSchema = z.object({ until: time, gtids: gtids.optional() });
const checkpointSchema = z.object({
  until: time,
  gtids,
  log: z.string(),
  bytes: z.int().nonnegative(),
});
const beginSchema = z.object({
  format: z.literal(FORMAT),
  previous: gtids,
  log: z.string().optional(),
  checkpoint: checkpointSchema.optional(),
});
const endSchema = z.object({ after: gtids, bytes: z.int().nonnegative() });
const catalogSchema = z.object({ epoch: z.string(), until: time, gtids });

/**
 * The content of the archive's files "gap", "pruned" and "backup". Release 696730c also wrote the
 * file "alive" in this form.
 */
export type Marker = z.infer<typeof markerSchema>;
/**
 * Records how far the archive is complete. `gtids` holds every transaction that was acknowledged up
 * to the time `until`. It is the archiving server's gtid_executed at the moment when the binary log
 * `log` was `bytes` long. A checkpoint is stored only after those bytes are uploaded.
 */
export type Checkpoint = z.infer<typeof checkpointSchema>;
export type LogBegin = z.infer<typeof beginSchema>;
export type LogEnd = z.infer<typeof endSchema>;
export type CatalogEntry = z.infer<typeof catalogSchema>;
export type ArchiveRecord = Marker | Checkpoint | LogBegin | LogEnd | CatalogEntry;

export const buildLogBegin = (fields: Omit<LogBegin, "format">): LogBegin => (
  { format: FORMAT, ...fields }
);

/** The parsers return undefined for a record that is missing or damaged. */
const parser = <T>(schema: z.ZodType<T>) => (text: string | undefined): T | undefined =>
  schema.safeParse(parseJson(text ?? "")).data;

export const parseMarker = parser(markerSchema);
export const parseCheckpoint = parser(checkpointSchema);
export const parseLogEnd = parser(endSchema);
export const parseCatalogEntry = parser(catalogSchema);

/** Parses the file begin.json of an archived log. @throws if it has a newer format */
export function parseLogBegin(text: string | undefined): LogBegin | undefined {
  const { format = FORMAT } = parser(z.object({ format: z.int() }))(text) ?? {};
  if (format <= FORMAT) return parser(beginSchema)(text);
  throw new Error(
    `the archive has format ${format}, and this operator reads format ${FORMAT}: use a newer operator`,
  );
}

/** Identifies an archived log. `time` is RFC 3339, and `number` is the binary log file's number. */
export type LogName = { readonly time: string; readonly server: string; readonly number: number };

const digits = (value: number, length: number): string => String(value).padStart(length, "0");

/** The folder name of an archived log. Names sort by the time at which the upload started. */
export function logName({ time, server, number }: LogName): string {
  return `${time.replace(/\D/g, "")}-${server.slice(0, 8)}.${digits(number, 6)}`;
}

export const chunkName = (from: number, to: number): string =>
  `${digits(from, 12)}-${digits(to, 12)}`;

export type ArchivedLog = {
  readonly folder: string;
  /** The first eight characters of the server_uuid of the server that wrote the log. */
  readonly server: string;
  readonly number: number;
  /** The uploaded byte ranges of the log, sorted by offset. */
  readonly chunks: readonly { readonly from: number; readonly to: number; readonly key: string }[];
  readonly isClosed: boolean;
};

/**
 * Groups the object keys under `folder` by the binary log that they belong to, oldest log first.
 */
export function groupKeysIntoLogs(folder: string, keys: readonly string[]): ArchivedLog[] {
  const logs = new Map<string, { chunks: ArchivedLog["chunks"][number][]; isClosed: boolean }>();
  for (const key of keys.toSorted()) {
    const [name = "", file = ""] = key.slice(folder.length + 1).split("/");
    if (file === "") continue;
    const log = logs.get(name) ?? { chunks: [], isClosed: false };
    logs.set(name, log);
    if (file === "end.json") log.isClosed = true;
    const [, from, to] = /^(\d+)-(\d+)$/.exec(file) ?? [];
    if (from !== undefined) log.chunks.push({ from: Number(from), to: Number(to), key });
  }
  return [...logs].flatMap(([name, log]) => {
    const [, server, number] = /^\d+-([\da-f]+)\.(\d+)$/.exec(name) ?? [];
    if (server === undefined) return [];
    return [{ folder: `${folder}/${name}`, server, number: Number(number), ...log }];
  });
}
