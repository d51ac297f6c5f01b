// `kubectl mysql import`: checks a dump, loads it on the primary, and waits until every member
// has applied it.

import { statSync } from "node:fs";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import { PREEMPTIVE_COLLECTION_SQL } from "../../mysql/config/garbage-collection.ts";
import { DumpError } from "../../mysql/dump/statement-reader.ts";
import { KubectlError } from "../kubectl.ts";
import { ClientOutput, describeClientError } from "./client-output.ts";
import { readDumpFile, type ReadListener } from "./dump-file.ts";
import { CLIENT_FLAGS, type Members, queryLines, type TransferOptions } from "./members.ts";
import { ImportScript, type ScriptOptions } from "./script.ts";

const APPLY_TIMEOUT_SECONDS = 1800;
const UTF_16_NOTE = "Converted the file from UTF-16. Check non-ASCII text and binary columns, " +
  "because PowerShell's > can damage them; mysqldump --result-file does not.";
const SERVER_SQL = `SELECT @@max_allowed_packet, ${PREEMPTIVE_COLLECTION_SQL}; ` +
  "SELECT CONCAT(user, '@', host) FROM mysql.user";
/** A compressed dump of this size can hold a million rows. */
const LARGE_DUMP_BYTES = 8 * 2 ** 20;
const MEMORY_WARNING = "Warning: without spec.groupReplication.preemptiveGarbageCollection, " +
  "millions of rows can take 700 MiB of memory on each member. If the memory limit is below " +
  "4Gi, raise it first";

type ImportOptions = TransferOptions & ScriptOptions;

/** Returns the report for the user. @throws DumpError, KubectlError */
export async function importDump(members: Members, given: TransferOptions): Promise<string> {
  const names = requireAllOnline(members);
  const [server = "", ...accounts] = await queryLines(members, SERVER_SQL);
  const [packet, preemptive] = server.split("\t");
  const isLarge = (statSync(given.file, { throwIfNoEntry: false })?.size ?? 0) > LARGE_DUMP_BYTES;
  if (isLarge && preemptive !== "ON") given.progress(MEMORY_WARNING);
  const options = { ...given, accounts, maxAllowedPacket: Number(packet) };
  // A dump drops each table before refilling it, so a damaged dump must not be started.
  const changes = await explain(checkDump(options), "Nothing was imported.");
  const { adjustments, gtids, statements } = await explain(
    load(members, options),
    "The import failed. The statements that have run remain applied.",
  );
  const report = [...changes, ...adjustments];
  await explain(
    confirm(members, { names, gtids }, options),
    [...report, "The primary has the whole dump, but not every member has confirmed it."].join(
      "\n",
    ),
  );
  const result = `Imported ${statements} statements, confirmed on ${names.join(", ")}.`;
  return [...report, result, ""].join("\n");
}

/** Returns the names of the members. @throws DumpError if one could not confirm the import */
function requireAllOnline(members: Members): string[] {
  const all = members.list();
  const absent = all.find(({ isOnline }) => !isOnline);
  if (absent === undefined) return all.map(({ name }) => name);
  throw new DumpError(
    `${absent.name} is not ONLINE, so nothing was imported; check kubectl mysql status`,
  );
}

/** Adds the state of the Cluster's data to the message of an expected failure. */
async function explain<T>(step: Promise<T>, consequence: string): Promise<T> {
  try {
    return await step;
  } catch (error) {
    const isExpected = error instanceof DumpError || error instanceof KubectlError;
    throw isExpected ? new DumpError(`${error.message}\n${consequence}`) : error;
  }
}

async function* translate(
  file: string,
  script: ImportScript,
  listener: ReadListener,
): AsyncGenerator<Buffer> {
  yield script.start();
  for await (const items of readDumpFile(file, listener)) {
    if (items.length > 0) yield script.push(items);
  }
  yield script.end();
}

/** Reads the whole file without a server, and returns what an import changes. @throws DumpError */
export async function checkDump(options: ImportOptions): Promise<string[]> {
  const { file, progress } = options;
  const script = new ImportScript(options);
  const notes: string[] = [];
  const chunks = translate(file, script, {
    onProgress: (bytes, total) => progress("Checking", bytes, total),
    onUtf16: () => notes.push(UTF_16_NOTE),
  });
  for await (const _ of chunks) continue;
  return [...notes, ...script.describeChanges()];
}

async function load(
  members: Members,
  options: ImportOptions,
): Promise<{ adjustments: string[]; gtids: string; statements: number }> {
  const { file, progress } = options;
  const script = new ImportScript(options);
  const client = members.startClient([...CLIENT_FLAGS, "--show-warnings"]);
  const output = new ClientOutput();
  createInterface({ input: client.stdout }).on("line", (line) => output.push(line));
  let readError: unknown;
  // A read error is kept, to tell it from the broken pipe below.
  async function* input(): AsyncGenerator<Buffer> {
    try {
      yield* translate(file, script, {
        onProgress: (bytes, total) => progress("Loading", bytes, total),
      });
    } catch (error) {
      readError = error;
    }
  }
  // The client exits at its first error, which breaks the pipe. Its own message gives the cause.
  await pipeline(input(), client.stdin).catch(() => {});
  const exit = await client.end;
  if (readError !== undefined) throw readError;
  const { gtids } = output;
  // The last row is required, because a broken `kubectl exec` can look like the end of the input.
  if (exit.code !== 0 || gtids === undefined) throw new DumpError(describeClientError(exit));
  const failure = output.describeFailure();
  if (failure !== undefined) throw new DumpError(failure);
  return { adjustments: output.describeChanges(), gtids, statements: script.statements };
}

/** Waits until each member has applied `gtids`. @throws DumpError, KubectlError */
async function confirm(
  members: Members,
  { gtids, names }: { readonly gtids: string; readonly names: readonly string[] },
  { progress }: TransferOptions,
): Promise<void> {
  for (const name of names) {
    progress(`Waiting for ${name}`);
    const sql = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', ${APPLY_TIMEOUT_SECONDS})`;
    const [result] = await queryLines(members, sql, name);
    if (result !== "0") {
      throw new DumpError(`${name} has not applied the dump after ${APPLY_TIMEOUT_SECONDS} s`);
    }
  }
}
