// Dumps databases of a Cluster for a later load. The output passes that load's check as it is written.

import type { Session } from "../session.ts";
import { DumpCheck } from "./check/check.ts";
import { DumpError } from "./error.ts";
import { type OpenSession, withDumpSession } from "./session.ts";
import { StatementReader } from "./source/statement-reader.ts";
import { type Definition, findMissingColumn, readBrokenViews } from "./write/definitions.ts";
import { CLOSING_LINE, type DumpRequest, openDump, writeDump } from "./write/dumper.ts";

export type DumpOptions = Pick<DumpRequest, "databases" | "tables" | "isEventEnabled"> & {
  /** Whether the dump may finish although a load would change values. */
  readonly allowsInexact: boolean;
  /** Stores the script. It must not keep the result if `chunks` throws. */
  readonly store: (chunks: AsyncGenerator<Buffer>) => Promise<void>;
};

export type DumpReport = {
  /** The views that refer to tables or columns that no longer exist. */
  readonly leftOut: readonly string[];
  /** What a load would change or refuse. */
  readonly warnings: readonly string[];
};

/** @throws DumpError, SqlError */
export async function dumpDatabases(
  open: OpenSession,
  options: DumpOptions,
  signal: AbortSignal,
): Promise<DumpReport> {
  const warnings: string[] = [];
  const leftOut: string[] = [];
  async function* write(
    reader: Session,
    inspector: Session,
    judge: Session,
  ): AsyncGenerator<Buffer> {
    const check = await DumpCheck.start(judge, { closingLine: "required", missingDefiner: "keep" });
    const names = await readTableNames(inspector, options.databases);
    const dump = await openDump({
      ...options,
      reader,
      inspector,
      onInexact: (name, reason) =>
        warnings.push(`A load changes values of ${name.join(".")}, because ${reason}.`),
      openSnapshot: async () => {
        await reader.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
        await reader.query("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY");
      },
      hasSwappedTables: async (isAtEnd) =>
        isAtEnd && [...await readTableNames(inspector, options.databases)]
          .some(([id, name]) => name !== (names.get(id) ?? name)),
    });
    for (const name of options.databases) {
      leftOut.push(...await readBrokenViews(inspector, name, options.tables));
    }
    const definitions: Definition[] = [];
    const omissions: string[] = [];
    for (const one of dump.definitions) {
      const column = one.kind === "TRIGGER" ? await findMissingColumn(inspector, one) : undefined;
      if (column === undefined) definitions.push(one);
      else {
        omissions.push(
          `The trigger ${one.schema}.${one.name} is left out, because its column ${column} is gone.`,
        );
      }
    }
    const statements = new StatementReader();
    for await (const text of writeDump({ ...dump, definitions })) {
      const chunk = Buffer.from(text, "latin1");
      await check.push(statements.push(chunk));
      yield chunk;
    }
    if (warnings.length > 0 && !options.allowsInexact) {
      throw new DumpError([...warnings, "To accept that, add --allow-inexact."].join("\n"));
    }
    await check.push([...statements.push(Buffer.from(CLOSING_LINE)), ...statements.end()]);
    warnings.push(
      ...omissions,
      ...check.end().obstacles.map((one) => `A load would be refused now. ${one}`),
    );
    yield Buffer.from(CLOSING_LINE);
  }
  const using = (work: (session: Session) => Promise<void>): Promise<void> =>
    withDumpSession(open, work, signal);
  await using((reader) =>
    using((inspector) => using((judge) => options.store(write(reader, inspector, judge))))
  );
  return { leftOut, warnings };
}

/** The names of the tables and partitions, by InnoDB's IDs. InnoDB encodes a name's signs with @. */
async function readTableNames(
  session: Session,
  databases: readonly string[],
): Promise<Map<unknown, unknown>> {
  const rows = await session.query(
    "SELECT TABLE_ID id, NAME name FROM information_schema.INNODB_TABLES",
  );
  const mayBeDumped = ([schema = ""]: string[]): boolean =>
    databases.includes(schema) || schema.includes("@");
  return new Map(
    rows.filter(({ name }) => mayBeDumped(String(name).split("/"))).map((
      { id, name },
    ) => [id, name]),
  );
}
