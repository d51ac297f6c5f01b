// `kubectl mysql export`: dumps the application's databases from one member. A file gets its name
// only after it has been read back.

import { randomBytes } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import process from "node:process";
import { pipeline } from "node:stream/promises";
import zlib from "node:zlib";
import { dumpDatabases } from "../../mysql/dump/dump.ts";
import { DumpError } from "../../mysql/dump/error.ts";
import { type OpenSession, withDumpSession } from "../../mysql/dump/session.ts";
import { decompress, through } from "../../mysql/dump/source/decode.ts";
import { isSystemDatabase, listDatabases } from "../../mysql/dump/target.ts";
import type { TableSelection } from "../../mysql/dump/write/definitions.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import type { Progress } from "./progress.ts";

export type ExportOptions = {
  /** "-" stands for the standard output. */
  readonly file: string;
  readonly database?: readonly string[] | undefined;
  readonly table?: readonly string[] | undefined;
  readonly "allow-inexact"?: boolean | undefined;
  readonly progress: Progress;
};

const OTHER_FORMAT = /\.(xz|lzma|lz4?|bz2?|br|zip|7z|rar|t[gbx]z|tar(\.\w+)?|csv|json|xml)$/i;

/** Returns the report for the user. @throws DumpError */
export async function exportDump(
  connect: OpenSession,
  options: ExportOptions,
  signal: AbortSignal,
): Promise<string> {
  const { file, progress } = options;
  const format = OTHER_FORMAT.exec(file)?.[0];
  if (format !== undefined) {
    throw new DumpError(
      `export writes .sql, .gz or .zst, but not ${format}; for another compression, use a pipe: ` +
        "kubectl mysql export CLUSTER - | xz > FILE",
    );
  }
  if (file !== "-") assertUnused(file);
  try {
    const all = (await withDumpSession(connect, listDatabases, signal)).filter((name) =>
      !isSystemDatabase(name)
    );
    const unknown = options.database?.find((name) => !all.includes(name));
    if (all.length === 0 || unknown !== undefined) {
      throw new DumpError(`the Cluster has no application database ${unknown ?? "to export"}`);
    }
    const tables = options.table &&
      await withDumpSession(connect, (session) => findTables(session, all, options), signal);
    const named = [...options.database ?? [], ...tables?.keys() ?? []];
    const databases = named.length > 0 ? [...new Set(named)] : all;
    const contents = databases.flatMap((database) =>
      tables?.get(database)?.map((name) => `${database}.${name}`) ?? database
    );
    const { leftOut, warnings } = await dumpDatabases(connect, {
      databases,
      tables,
      allowsInexact: options["allow-inexact"] ?? false,
      store: (chunks) =>
        file === "-"
          ? pipeline(chunks, process.stdout, { end: false, signal })
          : writeFile(file, chunks, (...state) => {
            signal.throwIfAborted();
            progress(...state);
          }),
    }, signal);
    return [
      ...warnings.map((warning) => `Warning: ${warning}`),
      ...leftOut.map((view) =>
        `Warning: left out the view ${view}, whose tables or columns are gone.`
      ),
      `Exported ${contents.join(", ")} to ${
        file === "-" ? "the standard output" : file
      }. Accounts are not included.\n`,
    ].join("\n");
  } catch (error) {
    if (signal.aborted) throw new DumpError("the export was interrupted");
    const isExpected = error instanceof SqlError || error instanceof Error && "syscall" in error;
    throw isExpected ? new DumpError(`the export failed: ${error.message}`) : error;
  }
}

/** A name without its database must be unique in the databases of --database, or else in all. */
async function findTables(
  session: Session,
  all: readonly string[],
  { database: scope = all, table: wanted = [] }: ExportOptions,
): Promise<TableSelection> {
  const existing = await session.query(
    "SELECT TABLE_SCHEMA db, TABLE_NAME name FROM information_schema.TABLES ORDER BY 1",
  ) as { db: string; name: string }[];
  const tables = new Map<string, string[]>();
  for (const text of wanted) {
    const [found, other] = existing.filter(({ db, name }) =>
      name === text ? scope.includes(db) : `${db}.${name}` === text && all.includes(db)
    );
    if (found === undefined) {
      throw new DumpError(`there is no table ${text} in ${scope.join(", ")}`);
    }
    if (other !== undefined) {
      throw new DumpError(
        `both ${found.db} and ${other.db} have a table ${text}; use --table DATABASE.TABLE`,
      );
    }
    tables.set(found.db, [...new Set(tables.get(found.db)).add(found.name)]);
  }
  return tables;
}

function assertUnused(file: string): void {
  if (existsSync(file)) {
    throw new DumpError(`${file} already exists; remove it or use another name`);
  }
}

function compress(file: string, chunks: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  const options = { chunkSize: 2 ** 18 };
  if (/\.gz(ip)?$/i.test(file)) return through(chunks, zlib.createGzip(options));
  return /\.zstd?$/i.test(file) ? through(chunks, zlib.createZstdCompress(options)) : chunks;
}

async function writeFile(
  file: string,
  chunks: AsyncIterable<Buffer>,
  progress: Progress,
): Promise<void> {
  const checksums: number[] = [];
  async function* measure(activity: string, source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let [bytes, checksum] = [0, 0];
    for await (const chunk of source) {
      progress(activity, bytes += chunk.length);
      checksum = zlib.crc32(chunk, checksum);
      yield chunk;
    }
    checksums.push(checksum);
  }
  // With a name of its own, the leftover of a killed export does not block the next one.
  const partial = `${file}.${randomBytes(4).toString("hex")}.partial`;
  const handle = await open(partial, "wx", 0o600);
  try {
    await pipeline(
      compress(file, measure("Exporting", chunks)),
      handle.createWriteStream({ flush: true }),
    );
    const stored = createReadStream(partial, { highWaterMark: 2 ** 18 })
      .iterator() as AsyncGenerator<Buffer>;
    for await (const _ of measure("Checking", decompress(stored))) continue;
    if (checksums[0] !== checksums[1]) throw new DumpError("the disk has changed the file");
    assertUnused(file);
    await rename(partial, file);
  } finally {
    await handle.close();
    await rm(partial, { force: true });
  }
}
