// Copies a source into the temporary mysqld with SQL only, by loading a dump as it is written. The
// result holds exactly the transactions of one snapshot (snapshot.ts), and has its GTID set.

import { isApplicationSchemaSql } from "../api/cluster/source-scope.ts";
import { describeError, TerminalError } from "../base/errors.ts";
import { DumpError } from "../mysql/dump/error.ts";
import { runItems } from "../mysql/dump/load.ts";
import { readItems } from "../mysql/dump/source/decode.ts";
import { readTarget } from "../mysql/dump/target.ts";
import { type Definition, readDefinition } from "../mysql/dump/write/definitions.ts";
import {
  type OpenDump,
  openDump,
  SchemaChangedError,
  writeDump,
} from "../mysql/dump/write/dumper.ts";
import { writeRows } from "../mysql/dump/write/rows.ts";
import { UTC } from "../mysql/dump/write/zones.ts";
import { quoteIdentifier } from "../mysql/quote.ts";
import { type Session, setSessionVariables } from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { createAccounts, readAccounts } from "./accounts.ts";
import { assertNoObstacles } from "./check.ts";
import {
  accessToSource,
  type CopyContext,
  LONG_QUERY_TIMEOUT_MS,
  type ServerAccess,
  withCopySession,
} from "./context.ts";
import { firstColumnOf, qualifiedNameOf } from "./facts.ts";
import { classifyCompressedColumns } from "./schema-obstacles.ts";
import { openSnapshot } from "./snapshot.ts";

type DumpContext = CopyContext & {
  /** The source's default time zone, unless that is UTC. */
  readonly timeZone: string | undefined;
  /** The donor's time zone tables are filled. They then replace those of the temporary mysqld. */
  readonly hasZoneTables: boolean;
  readonly allowInexact: boolean;
};

type Copy = DumpContext & Pick<OpenDump, "reader" | "inspector"> & {
  readonly source: ServerAccess;
  readonly writer: Session;
};

/** With these settings, the temporary mysqld accepts whatever the source has stored. */
const LOAD_SETTINGS = [
  "group_concat_max_len = DEFAULT",
  "innodb_strict_mode = OFF",
  "restrict_fk_on_non_standard_key = OFF",
  "sql_generate_invisible_primary_key = OFF",
  "sql_require_primary_key = OFF",
];
const DATABASES_SQL = `SELECT SCHEMA_NAME FROM information_schema.SCHEMATA
  WHERE ${isApplicationSchemaSql("SCHEMA_NAME")} ORDER BY 1`;
const SIZES_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, TABLE_ROWS count, DATA_LENGTH bytes
  FROM information_schema.TABLES WHERE ${isApplicationSchemaSql("TABLE_SCHEMA")}`;
const ALTERATIONS_SQL =
  "SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_alter_table', 'Com_rename_table')";
const ZONE_TABLES = ["", "_name", "_transition", "_transition_type", "_leap_second"]
  .map((suffix) => `time_zone${suffix}`);
const SCHEMA_CHANGED = "the source's schema changed during the dump. Pause schema changes, " +
  "or name a stopped replica in spec.initFrom.source.host";

/** Returns the GTID set of the copy. */
export async function copyByDump(
  context: DumpContext,
  donor: Endpoint,
  signal: AbortSignal,
): Promise<string> {
  const source = accessToSource(context, donor);
  const using = <T>(access: ServerAccess, work: (session: Session) => Promise<T>): Promise<T> =>
    withCopySession({ ...access, isBinary: true }, work, signal);
  // The packet size applies to later sessions only.
  const globals = `SET GLOBAL max_allowed_packet = ${2 ** 30}, automatic_sp_privileges = OFF`;
  await using(context, (session) => session.query(globals));
  const copyTo = (writer: Session): Promise<string> =>
    using(
      source,
      (reader) =>
        using(
          source,
          (inspector) => runCopy({ ...context, source, reader, inspector, writer }, signal),
        ),
    );
  try {
    return await using({ ...context, queryTimeoutMs: LONG_QUERY_TIMEOUT_MS }, copyTo);
  } catch (cause) {
    if (cause instanceof SchemaChangedError) throw new Error(SCHEMA_CHANGED);
    if (!(cause instanceof DumpError) || cause.errno === undefined) throw cause;
    throw new TerminalError(
      "cannot load the dump; use the method Clone, or make the source valid for this MySQL version",
      { cause },
    );
  }
}

async function runCopy(copy: Copy, signal: AbortSignal): Promise<string> {
  const { inspector, warn, writer } = copy;
  const progress = await createProgress(copy);
  const { dump, gtids } = await openSourceDump(copy, signal);
  const accounts = await readAccounts(inspector);
  await createAccounts(writer, accounts, warn);
  // A view may need its definer's grants, and a grant may need a view.
  const refusedGrants = new Map<string, unknown>(
    accounts.flatMap(({ grants }) => grants).map((grant) => [grant, undefined]),
  );
  const applyGrants = (): Promise<void> =>
    withCopySession(copy, async (session) => {
      for (const grant of [...refusedGrants.keys()]) {
        await session.query(grant).then(() => refusedGrants.delete(grant), (error) => {
          if (session.broken) throw error;
          refusedGrants.set(grant, error);
        });
      }
    }, signal);

  await setSessionVariables(writer, LOAD_SETTINGS);
  const script = writeScript({ ...dump, onRows: progress.count }, copy.hasZoneTables);
  const { failures } = await runItems(writer, readItems(script), {
    target: await readTarget(writer),
    isVerbatim: true,
    missingDefiner: "keep",
    replaced: new Set(),
    checksummed: new Set(),
    onViewRefused: applyGrants,
  });
  if (failures.length > 0) {
    throw new TerminalError(
      `the dump is not exact: ${failures.join(" ")} For an ENUM or SET column, grant CREATE ` +
        "TEMPORARY TABLES to the source's account. Otherwise use the method Clone",
    );
  }
  await applyGrants();
  for (const [grant, error] of refusedGrants) {
    // Without its partial revoke, an account would have more privileges than at the source.
    if (grant.startsWith("REVOKE")) throw error;
    warn(`Not copied: ${grant} (${describeError(error)})`);
  }
  progress.finish();
  await writer.query("SET GLOBAL gtid_purged = ?", [gtids]);
  return gtids;
}

async function openSourceDump(
  copy: Copy,
  signal: AbortSignal,
): Promise<{ dump: OpenDump; gtids: string }> {
  const { inspector, log, reader, source } = copy;
  const listDatabases = async (): Promise<string[]> =>
    (await inspector.query(DATABASES_SQL)).map(firstColumnOf);
  // The source's account cannot read InnoDB's table IDs, so any such statement counts.
  const countAlterations = async (): Promise<string> =>
    JSON.stringify(await inspector.query(ALTERATIONS_SQL));
  const [alterations, databases] = [await countAlterations(), await listDatabases()];
  let gtids = "";
  const dump = await openDump({
    reader,
    inspector,
    databases,
    timeZone: copy.timeZone ?? UTC,
    hasSwappedTables: async () => await countAlterations() !== alterations,
    async openSnapshot(definitions) {
      assertNoObstacles(classifyCompressedColumns(definitions));
      const tables = definitions.filter(({ kind }) => kind === "TABLE").map(({ id }) => id);
      const snapshot = await openSnapshot(reader, { source, tables }, signal);
      log.info("snapshot opened", snapshot);
      gtids = snapshot.gtids;
      if (String(await listDatabases()) !== String(databases)) throw new SchemaChangedError();
    },
    onInexact(names, reason) {
      const column = quoteIdentifier(...names);
      const change = `dump changes the values of ${column}, because ${reason}`;
      if (copy.allowInexact) return copy.warn(`The ${change}.`, column);
      throw new TerminalError(
        `a ${change}: use the method Clone, or set initFrom.source.allowInexact`,
      );
    },
  });
  return { dump, gtids };
}

/** With the source's tables, a named zone exists here too and has the same rules, as in a clone. */
async function* writeScript(dump: OpenDump, hasZoneTables: boolean): AsyncGenerator<Buffer> {
  for (const name of hasZoneTables ? ZONE_TABLES : []) {
    yield Buffer.from(`${dump.header}USE mysql;\nTRUNCATE TABLE ${name};\n`);
    const table = await readDefinition(dump.inspector, { kind: "TABLE", schema: "mysql", name });
    for await (const text of writeRows(dump, table)) yield Buffer.from(text, "latin1");
  }
  for await (const text of writeDump(dump)) yield Buffer.from(text, "latin1");
}

/** Estimates the progress from the source's statistics. */
async function createProgress(
  { inspector, progress }: Copy,
): Promise<{ count: (table: Definition, rows: number) => void; finish: () => void }> {
  const sizes = new Map(
    (await inspector.query(SIZES_SQL)).map((row) => [qualifiedNameOf(row), row]),
  );
  const bytesOf = (id: string): number => Number(sizes.get(id)?.bytes ?? 0);
  const totalBytes = [...sizes.keys()].reduce((sum, id) => sum + bytesOf(id), 0);
  const report = (copiedBytes: number): void =>
    progress({ method: "Dump", copiedBytes, totalBytes });
  let [current, finishedBytes] = ["", 0];
  report(0);
  return {
    count({ id }, rows) {
      if (id !== current) [current, finishedBytes] = [id, finishedBytes + bytesOf(current)];
      const share = Math.min(1, rows / (Number(sizes.get(id)?.count) || 1));
      report(finishedBytes + Math.floor(bytesOf(id) * share));
    },
    finish: () => report(totalBytes),
  };
}
