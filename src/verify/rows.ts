// Compares one table's rows while applications write.
//
// All servers checksum the same key range at once, and a match settles it. A range that does not
// match is split until its rows can be listed. Most rows that differ then are merely in transit,
// and match once the servers have caught up. Only the rest needs the lock in confirm.ts.
//
// Each step changes the state only after its queries have succeeded, so it can be retried.

import type { Difference } from "../api/cluster/verification.ts";
import { sameJson } from "../base/json.ts";
import type { Comparison } from "./comparison.ts";
import { checksumOf, readUnderLock } from "./confirm.ts";
import { agree, type Readings, splitByMajority } from "./majority.ts";
import { catchUp, Obstacle, onEach, type Server, splitOffWriter, synchronize } from "./server.ts";
import {
  boundSql,
  checksumSql,
  describeKeyRange,
  equalsSql,
  type Key,
  type KeyRange,
  parseKey,
  rangeSql,
  rowHashesSql,
  sortKeysSql,
  type Table,
} from "../mysql/verify/table-sql.ts";
import { readTable, type TableName } from "../mysql/verify/tables.ts";
import { KEY_SECRET_SQL, sealKeys } from "../mysql/verify/sealed-keys.ts";

/**
 * The rest of a range, to be read in pieces of `rows` rows. A split range has a `guide`, the server
 * with the most rows in it. The walk through the whole table has none.
 */
type Walk = { after?: Key | undefined; upTo?: Key | undefined; rows: number; guide?: Server };
/** The hash of each row, by its key as JSON. */
type RowHashes = Map<string, string>;
type Extent = { first: Key; last: Key; batches: number };

const FIRST_PIECE_ROWS = 100;
const MAX_PIECE_ROWS = 50_000;
/** A query holds a metadata lock and a snapshot, so it is kept short. */
const PIECE_MS = 200;
const MAX_LISTED_ROWS = 1_000;
const PIECES_PER_SPLIT = 8;
const MAX_SPLITS = 32;
const BATCH_ROWS = 500;
/** After this many batches with a difference, the table's other rows are only counted on that server. */
const MAX_DIFFERING_BATCHES = 20;
const MAX_RESTARTS = 5;
/** The empty key, which selects all rows of a table without a key. */
const WHOLE_TABLE = "[]";

/** The size of the next piece. The fastest piece so far stands for the network's round trips. */
export function planPieceRows(
  rows: number,
  { elapsedMs, fastestMs }: { readonly elapsedMs: number; readonly fastestMs: number },
): number {
  const growth = Math.min(4, (PIECE_MS + fastestMs) / elapsedMs);
  return Math.min(MAX_PIECE_ROWS, Math.ceil(rows * growth));
}

export class TableComparison {
  readonly #comparison: Comparison;
  readonly #name: TableName;
  /** The servers on which the table's definition is proven to differ. */
  readonly #redefined: ReadonlySet<Server>;
  #servers: readonly Server[] = [];
  #table: Table | undefined;
  #starts = 0;
  #pieces = 0;
  #fastestMs = Infinity;
  /** The last walk is the innermost, and has the lowest keys. */
  #walks: Walk[] = [];
  readonly #suspects = new Set<string>();
  readonly #extents = new Map<Server, Extent>();
  readonly #ignored = new Set<Server>();
  #rowCounts: Record<string, number> = {};

  constructor(comparison: Comparison, name: TableName, redefined: ReadonlySet<Server>) {
    this.#comparison = comparison;
    this.#name = name;
    this.#redefined = redefined;
  }

  /** @throws Obstacle if the table stays undecided */
  async run(): Promise<void> {
    const comparison = this.#comparison;
    do {
      await comparison.persist(async (isRetry) => {
        if (isRetry || this.#starts === 0) await this.#readDefinition(isRetry);
        if (this.#table === undefined || this.#isDone) return;
        await this.#step(this.#table);
        // Pieces in two different key orders might leave a gap.
        if (this.#isDone && this.#pieces > 1) await this.#readDefinition(false);
      });
      if (this.#starts > MAX_RESTARTS) throw new Obstacle("its key keeps changing");
      if (this.#walks.length > MAX_SPLITS) throw new Obstacle("its key cannot be split in ranges");
    } while (!this.#isDone);
    comparison.options.findings.addRowCounts(this.#object, this.#rowCounts);
  }

  get #object(): string {
    return `table ${this.#name.schema}.${this.#name.name}`;
  }

  get #isDone(): boolean {
    return this.#table === undefined || this.#servers.length < 2 ||
      this.#walks.length + this.#suspects.size === 0;
  }

  async #readDefinition(isRetry: boolean): Promise<void> {
    const comparison = this.#comparison;
    const { servers } = comparison;
    if (isRetry) await synchronize(servers, comparison.lagSeconds);
    const tables = await comparison.paced(() =>
      onEach(servers, (server) => server.use((session) => readTable(session, this.#name)))
    );
    const table = [...tables].find(([server]) => !this.#redefined.has(server))?.[1];
    const alike = servers.filter((server) => sameJson(tables.get(server), table));
    if (servers.some((server) => !alike.includes(server) && !this.#redefined.has(server))) {
      throw new Obstacle("its definition is changing");
    }
    const [whole] = this.#walks;
    if (this.#starts === 0 || !sameJson(table?.key, this.#table?.key)) {
      this.#starts++;
      this.#walks = [{ rows: FIRST_PIECE_ROWS }];
      this.#suspects.clear();
      this.#extents.clear();
      this.#rowCounts = {};
    } else if (isRetry && whole !== undefined) {
      whole.rows = Math.ceil(whole.rows / PIECES_PER_SPLIT); // the piece may have been too large
    }
    [this.#table, this.#servers] = [table, alike];
  }

  #step(table: Table): Promise<void> {
    const walk = this.#walks.at(-1);
    return walk === undefined || this.#suspects.size >= BATCH_ROWS
      ? this.#settleSuspects(table)
      : this.#comparison.paced(() => this.#comparePiece(table, walk));
  }

  async #comparePiece(table: Table, walk: Walk): Promise<void> {
    const { clock, findings } = this.#comparison.options;
    const servers = this.#servers;
    const guide = servers.find((one) => one === walk.guide) ?? splitOffWriter(servers)[0];
    const startedAt = clock.monotonic();
    const [last] = table.key.length > 0 ? await guide.query(boundSql(table, walk, walk.rows)) : [];
    const piece = { after: walk.after, upTo: last ? parseKey(table, last) : walk.upTo };
    const sql = checksumSql(table, rangeSql(table, piece));
    const sums = await onEach(servers, (server) => server.query(sql));
    const elapsedMs = Math.max(1, clock.monotonic() - startedAt);
    const countOn = (server: Server): number => Number(sums.get(server)?.[0]?.count);
    const fullest = servers.reduce((a, b) => countOn(b) > countOn(a) ? b : a, guide);
    const readings = new Map([...sums].map(([server, rows]) => [server, checksumOf(rows)]));
    const isSettled = agree(readings, this.#ignored) ||
      await this.#listSuspects(table, piece, countOn(fullest));

    this.#pieces++;
    if (walk.guide === undefined) {
      findings.progress.comparedRows += countOn(guide);
      this.#rowCounts = Object.fromEntries(
        servers.map((one) => [one.name, (this.#rowCounts[one.name] ?? 0) + countOn(one)]),
      );
      this.#fastestMs = Math.min(this.#fastestMs, elapsedMs);
      walk.rows = planPieceRows(walk.rows, { elapsedMs, fastestMs: this.#fastestMs });
    }
    walk.after = piece.upTo;
    if (last === undefined) this.#walks.pop();
    if (isSettled) return;
    const rows = Math.max(FIRST_PIECE_ROWS, Math.ceil(countOn(fullest) / PIECES_PER_SPLIT));
    this.#walks.push({ ...piece, rows: Math.min(rows, MAX_PIECE_ROWS), guide: fullest });
  }

  /** Returns false if the piece has too many rows to list. */
  async #listSuspects(table: Table, piece: KeyRange, rows: number): Promise<boolean> {
    if (table.key.length === 0) {
      this.#suspects.add(WHOLE_TABLE);
      return true;
    }
    if (rows > MAX_LISTED_ROWS) return false;
    const limit = 2 * MAX_LISTED_ROWS;
    const where = `${rangeSql(table, piece)} LIMIT ${limit}`;
    const lists = await onEach(this.#servers, (server) => readRowHashes(server, table, where));
    if ([...lists.values()].some(({ size }) => size === limit)) return false;
    for (const id of new Set([...lists.values()].flatMap((list) => [...list.keys()]))) {
      if (!agree(this.#readingsOf(id, lists), this.#ignored)) this.#suspects.add(id);
    }
    return true;
  }

  #readingsOf(id: string, lists: ReadonlyMap<Server, RowHashes>): Readings<Server> {
    return new Map(this.#servers.map((server) => [server, lists.get(server)?.get(id) ?? ""]));
  }

  async #settleSuspects(table: Table): Promise<void> {
    if (table.key.length === 0) {
      const readings = await this.#confirm(table, WHOLE_TABLE);
      for (const server of splitByMajority(readings).wrong) {
        this.#blame(server, readings);
      }
      return this.#suspects.clear();
    }
    await this.#rereadSuspects(table);
    const lists = await this.#rereadSuspects(table);
    if (this.#suspects.size === 0) return;
    const seal = await this.#prepareSealing();
    const ids = [...this.#suspects];
    const order = await splitOffWriter(this.#servers)[0].query(sortKeysSql(table, ids.map(keyOf)));
    const sorted = order.map(({ position }) => ids[Number(position)] ?? "");
    // Only the first and the last differing row of each server need a proof.
    const proven = new Map<string, Readings<Server>>();
    const findFirstOnEach = async (candidates: readonly string[]): Promise<Map<Server, string>> => {
      const found = new Map<Server, string>();
      for (const id of candidates) {
        const ignored = new Set([...this.#ignored, ...found.keys()]);
        if (!this.#suspects.has(id) || agree(this.#readingsOf(id, lists), ignored)) continue;
        const readings = proven.get(id) ?? await this.#confirm(table, id);
        if (agree(readings)) this.#suspects.delete(id);
        else proven.set(id, readings);
        for (const server of splitByMajority(readings).wrong) {
          if (ignored.has(server)) continue;
          found.set(server, id);
          // The proof counts even if a later row stays undecided.
          const range = describeKeyRange(table, keyOf(id), keyOf(id));
          if (!this.#extents.has(server)) this.#blame(server, readings, await seal(range));
        }
      }
      return found;
    };
    const firsts = await findFirstOnEach(sorted);
    const lasts = await findFirstOnEach(sorted.toReversed());
    for (const [server, id] of new Map([...firsts, ...lasts])) {
      const range = { first: keyOf(firsts.get(server) ?? id), last: keyOf(id) };
      const keys = await seal(this.#extend(table, server, range));
      this.#blame(server, proven.get(id) ?? new Map(), keys);
    }
    this.#suspects.clear();
  }

  /** Returns the function that encrypts a key range for the report. */
  async #prepareSealing(): Promise<(range: string) => Promise<Difference["keys"]>> {
    const [member] = splitOffWriter(this.#servers.filter(({ isSource }) => !isSource));
    const [row] = await member.query(KEY_SECRET_SQL);
    return async (range) => (
      { member: member.name, sealed: await sealKeys(range, String(row?.secret)) }
    );
  }

  /** Reads the suspects after the others have caught up, and drops those that now match. */
  async #rereadSuspects(table: Table): Promise<Map<Server, RowHashes>> {
    if (this.#suspects.size === 0) return new Map();
    const comparison = this.#comparison;
    const where = [...this.#suspects].map((id) => equalsSql(table, keyOf(id))).join(" OR ");
    const [writer, others] = splitOffWriter(this.#servers);
    const lists = new Map([[writer, await readRowHashes(writer, table, where)]]);
    await catchUp(others, [writer], comparison.lagSeconds);
    await comparison.paced(() =>
      onEach(others, async (one) => lists.set(one, await readRowHashes(one, table, where)))
    );
    for (const id of this.#suspects) {
      if (agree(this.#readingsOf(id, lists), this.#ignored)) this.#suspects.delete(id);
    }
    return lists;
  }

  async #confirm(table: Table, id: string): Promise<Readings<Server>> {
    const comparison = this.#comparison;
    const [writer, others] = splitOffWriter(this.#servers);
    await catchUp(others, [writer], comparison.lagSeconds); // shortens the wait under the lock
    return await comparison.paced(() =>
      readUnderLock(comparison, this.#servers, { table, key: keyOf(id) })
    );
  }

  /** Adds a batch's differing rows to the server's key range, and describes that range. */
  #extend(table: Table, server: Server, { first, last }: Omit<Extent, "batches">): string {
    const before = this.#extents.get(server);
    const extent = { first: before?.first ?? first, last, batches: (before?.batches ?? 0) + 1 };
    this.#extents.set(server, extent);
    const isLast = extent.batches >= MAX_DIFFERING_BATCHES;
    if (isLast) this.#ignored.add(server);
    const range = describeKeyRange(table, extent.first, last);
    return `${range}${isLast ? "; later rows were not compared" : ""}`;
  }

  #blame(server: Server, readings: Readings<Server>, keys?: Difference["keys"]): void {
    const found = { object: this.#object, detail: "rows differ", ...keys && { keys } };
    this.#comparison.blame(server, readings, { ...found, part: "rows" });
  }
}

const keyOf = (id: string): Key => JSON.parse(id);

function readRowHashes(server: Server, table: Table, where: string): Promise<RowHashes> {
  return server.use(async (session) => {
    const rows = await session.query(rowHashesSql(table, where));
    return new Map(rows.map((row) => [JSON.stringify(parseKey(table, row)), String(row.hash)]));
  });
}
