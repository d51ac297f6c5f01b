// `kubectl mysql import`: checks a dump, loads it on the primary, and waits until every member
// has applied it.

import { describeRenameProblem } from "../../api/backup/restore.ts";
import { PREEMPTIVE_COLLECTION_SQL } from "../../mysql/config/garbage-collection.ts";
import { checkDump, type CheckedDump, type CheckOptions } from "../../mysql/dump/check/check.ts";
import { readLosses } from "../../mysql/dump/check/discards.ts";
import { DumpError } from "../../mysql/dump/error.ts";
import { confirmLoad, loadCheckedDump } from "../../mysql/dump/load.ts";
import { withDumpSession } from "../../mysql/dump/session.ts";
import type { DumpFile } from "../../mysql/dump/source/file.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import { type Confirm, findLackOfConsent } from "../cli/terminal.ts";
import type { Members } from "./members.ts";
import type { Progress } from "./progress.ts";

export type ImportFlags = {
  readonly database?: readonly string[] | undefined;
  /** Each is `OLD=NEW`. */
  readonly rename?: readonly string[] | undefined;
  /** `USER` or `USER@HOST`. */
  readonly definer?: string | undefined;
  readonly strict?: boolean | undefined;
  readonly "allow-inexact"?: boolean | undefined;
  readonly "allow-incomplete"?: boolean | undefined;
  readonly yes?: boolean | undefined;
};

export type ImportOptions = CheckOptions & { readonly isStrict: boolean; readonly yes: boolean };
type Import = ImportOptions & {
  readonly file: DumpFile;
  readonly progress: Progress;
  readonly confirm?: Confirm | undefined;
};

/** A compressed dump of this size can hold a million rows. */
const LARGE_DUMP_BYTES = 8 * 2 ** 20;
const MEMORY_WARNING = "Warning: without spec.groupReplication.preemptiveGarbageCollection, " +
  "millions of rows can take 700 MiB of memory on each member. If the memory limit is below " +
  "4Gi, raise it first";

/** @throws DumpError */
export function parseImportFlags(flags: ImportFlags): ImportOptions {
  const { database: databases = [], definer, rename = [] } = flags;
  if (databases.length > 1) throw new DumpError("import takes --database only once");
  const pairs = rename.map((pair) => {
    const [, from, to] = /^([^=]+)=([^=]+)$/.exec(pair) ?? [];
    if (!from || !to) throw new DumpError(`--rename needs OLD=NEW, not "${pair}"`);
    return { from, to };
  });
  const named = { rename: pairs, database: databases.map((to) => ({ from: "", to })) };
  for (const [flag, names] of Object.entries(named)) {
    const problem = describeRenameProblem(names);
    if (problem !== undefined) throw new DumpError(`--${flag} ${problem}`);
  }
  const renames = new Map(pairs.map(({ from, to }) => [from, to]));
  const replacement = definer?.includes("@") === false ? `${definer}@%` : definer;
  return {
    database: databases[0] && (renames.get(databases[0]) ?? databases[0]),
    renames,
    missingDefiner: replacement === undefined ? "refuse" : { replacement },
    closingLine: flags["allow-incomplete"] ? "optional" : "expected",
    isStrict: flags.strict === true || !flags["allow-inexact"],
    yes: flags.yes ?? false,
  };
}

/** Returns the report for the user. @throws DumpError */
export async function importDump(
  members: Members,
  options: Import,
  signal: AbortSignal,
): Promise<string> {
  const { file, progress } = options;
  const absent = members.all.find(({ isOnline }) => !isOnline);
  if (absent !== undefined) {
    throw new DumpError(
      `${absent.name} is not ONLINE, so nothing was imported; check kubectl mysql status`,
    );
  }
  /** Adds the state of the Cluster's data to the message of an expected failure. */
  const explain = (...consequence: string[]) => (error: unknown): never => {
    const isExpected = error instanceof DumpError || error instanceof SqlError;
    const cause = signal.aborted && !(error instanceof DumpError)
      ? "Interrupted."
      : isExpected && error.message;
    throw cause ? new DumpError([cause, ...consequence].join("\n")) : error;
  };
  const read = (activity: string): ReturnType<DumpFile["read"]> =>
    file.read((bytes, total) => {
      signal.throwIfAborted();
      progress(activity, bytes, total);
    });
  const checked = await withDumpSession(
    members.openPrimary,
    (session) => check(session, read("Checking"), options),
    signal,
  )
    .catch(explain("Nothing was imported."));
  const findLosses = (): Promise<Map<string, string>> =>
    withDumpSession(members.openPrimary, (session) => readLosses(session, checked.discards), signal)
      .catch(explain("Nothing was imported."));
  const agreed = checked.discards.size === 0
    ? new Set<string>()
    : await obtainConsent(findLosses, options);
  const { failures, gtids, notes, statements, verified } = await loadCheckedDump(
    members.openPrimary,
    read("Loading"),
    { ...options, ...checked, mayDiscard: options.yes ? undefined : agreed },
    signal,
  )
    .catch(explain(...checked.notes, "The import failed. What it has committed remains applied."));
  if (failures.length > 0) {
    const edited = verified < checked.checksummed.size
      ? ' If you have edited the file, delete its lines that start with "-- Checksum".'
      : "";
    throw new DumpError(
      [...notes, ...failures, `The import failed, although it ran to the end.${edited}`].join("\n"),
    );
  }
  const names = members.all.map(({ name }) => name).join(", ");
  progress(`Waiting for ${names}`);
  // `gtids` comes from the primary.
  await confirmLoad(members.all.filter(({ name }) => !members.isPrimary(name)), gtids, signal)
    .catch(
      explain(...notes, "The primary has the whole dump, but not every member has confirmed it."),
    );
  const checksums = verified === 0 ? "" : ` Tables that match their checksums: ${verified}.`;
  return [...notes, `Imported ${statements} statements, confirmed on ${names}.${checksums}\n`].join(
    "\n",
  );
}

/** Returns the tables that may lose their rows. @throws DumpError */
async function obtainConsent(
  findLosses: () => Promise<Map<string, string>>,
  { confirm, progress, yes }: Import,
): Promise<Set<string>> {
  const agreed = new Set<string>();
  // More tables can get rows while the question waits.
  do {
    const losses = [...await findLosses()].filter(([key]) => !agreed.has(key));
    if (losses.length === 0) break;
    const list = losses.map(([, description]) => `\n  ${description}`).join("");
    progress(`The import can delete or overwrite the rows of these tables:${list}`);
    const refusal = await findLackOfConsent(yes, confirm, "Import the dump?");
    if (refusal !== undefined) throw new DumpError(refusal);
    for (const [key] of losses) agreed.add(key);
  } while (!yes);
  return agreed;
}

async function check(
  session: Session,
  items: ReturnType<DumpFile["read"]>,
  options: Import,
): Promise<CheckedDump> {
  const { file, missingDefiner: definer, progress } = options;
  const [row] = await session.query(`SELECT ${PREEMPTIVE_COLLECTION_SQL} preemptive`);
  if (file.bytes > LARGE_DUMP_BYTES && row?.preemptive !== "ON") progress(MEMORY_WARNING);
  const checked = await checkDump(session, items, options);
  if (typeof definer === "object" && !checked.target.accounts.has(definer.replacement)) {
    throw new DumpError(`--definer must name an existing account, not "${definer.replacement}"`);
  }
  if (checked.obstacles.length > 0) throw new DumpError(checked.obstacles.join("\n"));
  return checked;
}
