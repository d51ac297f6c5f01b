// `kubectl mysql export`: dumps the application's databases from the primary into a file. The file
// gets its name only after it has been read back.

import { existsSync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { PassThrough, type Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import zlib from "node:zlib";
import { CompletenessCheck } from "../../mysql/dump/completeness.ts";
import { LOSSY_COLUMNS_SQL } from "../../mysql/dump/lossy-columns.ts";
import { MYSQLDUMP_FLAGS } from "../../mysql/dump/mysqldump-flags.ts";
import { DumpError } from "../../mysql/dump/statement-reader.ts";
import { isSystemDatabase } from "./decide-statement.ts";
import { readDumpFile } from "./dump-file.ts";
import { type Members, queryLines, type TransferOptions } from "./members.ts";

/** Returns the report for the user. @throws DumpError, KubectlError */
export async function exportDump(members: Members, options: TransferOptions): Promise<string> {
  const { database, file } = options;
  if (existsSync(file)) {
    throw new DumpError(`${file} already exists; remove it or use another name`);
  }
  const databases = (await queryLines(members, "SHOW DATABASES"))
    .filter((name) => !isSystemDatabase(name) && name === (database ?? name));
  if (databases.length === 0) {
    throw new DumpError(`the Cluster has no application database ${database ?? "to export"}`);
  }
  const warnings = (await queryLines(members, LOSSY_COLUMNS_SQL))
    .filter((column) => databases.some((name) => column.startsWith(`${name}.`)))
    .map((column) =>
      `Warning: the definition of ${column} contains "?". If that stands for an emoji or another ` +
      "four-byte character, correct it in the file, or an import loses those values.\n"
    );
  const partial = `${file}.partial`;
  const handle = await open(partial, "wx", 0o600).catch((error: Error) => {
    throw new DumpError(`cannot write the file: ${error.message}`);
  });
  try {
    await writeDump(members, { databases, handle }, options);
    await readBack(partial, options);
    await rename(partial, file);
  } finally {
    await handle.close();
    await rm(partial, { force: true });
  }
  return warnings.join("") +
    `Exported ${databases.join(", ")} to ${file}. Accounts are not included.\n`;
}

function createCompressor(file: string): Transform {
  if (file.endsWith(".gz")) return zlib.createGzip();
  return file.endsWith(".zst") ? zlib.createZstdCompress() : new PassThrough();
}

async function writeDump(
  members: Members,
  { databases, handle }: { readonly databases: readonly string[]; readonly handle: FileHandle },
  { file, progress }: TransferOptions,
): Promise<void> {
  const program = members.startDump([...MYSQLDUMP_FLAGS, "--databases", "--", ...databases]);
  async function* count(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const chunk of chunks) {
      progress("Exporting", bytes += chunk.length);
      yield chunk;
    }
  }
  const output = handle.createWriteStream({ flush: true });
  await pipeline(program.stdout, count, createCompressor(file), output).catch((error: Error) => {
    throw new DumpError(`cannot write the file: ${error.message}`);
  });
  const { code, stderr } = await program.end;
  if (code !== 0) throw new DumpError(`the export failed: ${stderr.trim() || "it was killed"}`);
}

async function readBack(file: string, { progress }: TransferOptions): Promise<void> {
  const check = new CompletenessCheck();
  const onProgress = (bytes: number, total: number): void => progress("Checking", bytes, total);
  for await (const items of readDumpFile(file, { onProgress })) {
    for (const item of items) check.push(item);
  }
  if (!check.end()) throw new DumpError("the export failed: its output is not a dump");
}
