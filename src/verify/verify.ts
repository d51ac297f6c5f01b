// Compares a Cluster's members with each other, and then a standby with its source. Nothing is
// written to any server. Whatever cannot be proven equal or different is reported as undecided.

import { coversAllTables, type Scope, SOURCE_SERVER } from "../api/cluster/verification.ts";
import { SOURCE_CHANNEL } from "../mysql/replication/channel.ts";
import { schemaObjectKey } from "../mysql/schemas.ts";
import { Comparison, type ComparisonOptions } from "./comparison.ts";
import { DefinitionComparison } from "./definitions.ts";
import { noProgress } from "./findings.ts";
import { TableComparison } from "./rows.ts";
import { Obstacle, onEach, Server, type ServerAccess, synchronize } from "./server.ts";
import { type ListedTable, listTables } from "./tables.ts";

export type VerifyOptions = ComparisonOptions & {
  /** By the names of their Pods. */
  readonly members: ReadonlyMap<string, ServerAccess>;
  readonly scope?: Scope | undefined;
  readonly source?: ServerAccess & { readonly isPeer: boolean; readonly isDelayed: boolean };
};

/** Each undecided table has used up the patience, and the cause is usually the same for all. */
const MAX_UNDECIDED_TABLES = 10;
const CHANNEL_SQL = `SELECT SOURCE_UUID uuid FROM performance_schema.replication_connection_status
  WHERE CHANNEL_NAME = '${SOURCE_CHANNEL}'`;

/** Fills `options.findings`. @throws only if aborted */
export async function verifyData(options: VerifyOptions): Promise<void> {
  const { clock, findings, signal, source } = options;
  const members = [...options.members].map(([name, access]) => new Server(name, access, clock));
  const sourceServer = source && new Server(SOURCE_SERVER, source, clock);
  const close = (): void => [...members, sourceServer].forEach((server) => server?.close());
  signal.addEventListener("abort", close);
  try {
    const group = new Comparison(members, options);
    if (members.length > 1) await compare(group, false, options.scope);
    findings.equal.push(...group.equal.map(({ name }) => name));
    if (source?.isDelayed) {
      findings.addUndecided(
        "A delayed standby cannot be compared with its source. Set spec.replica.delaySeconds to " +
          "0 for the comparison",
      );
    } else if (sourceServer !== undefined) {
      await compareWithSource(options, group, sourceServer);
    } else if (members.length === 1) {
      findings.addUndecided("A single member without a source has nothing to be compared with");
    }
    findings.isComplete = true;
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

/** One member stands for the standby. It wins every tie, so that the source is the one listed. */
async function compareWithSource(
  options: VerifyOptions,
  group: Comparison,
  source: Server,
): Promise<void> {
  const { findings } = options;
  findings.progress = noProgress("source");
  const assertFollowing = async (): Promise<void> => {
    for (const member of group.servers) {
      const [channel] = await member.query(CHANNEL_SQL).catch(() => []); // another may have it
      if (channel?.uuid === source.uuid) return;
    }
    throw new Obstacle("the standby does not replicate from the server at spec.replica.source");
  };
  const [member] = [...group.unblamed, ...group.servers];
  const comparison = new Comparison([...member ? [member] : [], source], options, assertFollowing);
  await compare(comparison, options.source?.isPeer ?? false);
  if (comparison.equal.includes(source)) findings.equal.push(source.name);
}

async function compare(comparison: Comparison, isPeer: boolean, scope?: Scope): Promise<void> {
  try {
    // From here on, every server has each change that was made before the comparison.
    await comparison.persist(async () => {
      await onEach(comparison.servers, (server) => server.query("DO 0"));
      await comparison.assertReplicating();
      await synchronize(comparison.servers, comparison.lagSeconds);
    });
    if (!comparison.servers.some(({ isSource }) => isSource)) {
      comparison.servers = comparison.servers.toSorted((a, b) => +b.isPrimary - +a.isPrimary);
    }
    const tables = await listTablesOfAll(comparison);
    const isTable = (key: string): boolean => tables.has(key);
    const definitions = new DefinitionComparison(comparison, { isPeer, isTable });
    await definitions.checkPrivileges();
    const redefined = await orUndecided(comparison, "Definitions", definitions.run()) ?? new Map();
    if (!coversAllTables({ scope })) {
      return await compareTables(comparison, await listTablesOfAll(comparison, scope), redefined);
    }
    await compareTables(comparison, tables, redefined);
    // A table that was renamed meanwhile has not been read under its old name.
    const added = [...await listTablesOfAll(comparison)].filter(([key]) => !tables.has(key));
    await compareTables(comparison, new Map(added), redefined);
  } catch (error) {
    if (!(error instanceof Obstacle)) throw error;
    const what = comparison.options.findings.progress.phase;
    comparison.leaveUndecided(`The comparison of the ${what} has stopped: ${error.message}`);
  }
}

async function listTablesOfAll(
  comparison: Comparison,
  scope?: Scope,
): Promise<Map<string, ListedTable>> {
  const list = (server: Server) => server.use((session) => listTables(session, scope));
  const lists = await comparison.persist(() =>
    comparison.paced(() => onEach(comparison.servers, list))
  );
  const all = [...lists.values()].flat();
  return new Map(all.map((table) => [schemaObjectKey({ ...table, kind: "table" }), table]));
}

async function compareTables(
  comparison: Comparison,
  tables: ReadonlyMap<string, ListedTable>,
  redefined: ReadonlyMap<string, ReadonlySet<Server>>,
): Promise<void> {
  const { progress } = comparison.options.findings;
  progress.tables += tables.size;
  progress.rows += [...tables.values()].reduce((sum, { rows }) => sum + rows, 0);
  let undecided = 0;
  for (const [key, table] of tables) {
    const rows = new TableComparison(comparison, table, redefined.get(key) ?? new Set());
    const name = `Table ${table.schema}.${table.name}`;
    if (await orUndecided(comparison, name, rows.run().then(() => true))) progress.comparedTables++;
    else if (++undecided === MAX_UNDECIDED_TABLES) {
      throw new Obstacle("too many tables are undecided");
    }
  }
}

/** @throws Obstacle if a server is unavailable, because nothing else can be compared then */
async function orUndecided<T>(
  comparison: Comparison,
  what: string,
  work: Promise<T>,
): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof Obstacle) || error.unavailable !== undefined) throw error;
    comparison.leaveUndecided(`${what}: ${error.message}`);
    return undefined;
  }
}
