// Which transactions form a run, and how runs are ranked and printed.

import t from "tap";
import { ChangeRanking } from "../../../../src/backup/archive/change-ranking.ts";
import {
  type ArchivedChange,
  RunFinder,
  type RunOptions,
} from "../../../../src/backup/archive/change-runs.ts";
import {
  formatChanges,
  formatChangesForPodLog,
} from "../../../../src/backup/archive/change-table.ts";
import type { ChangeSearch } from "../../../../src/backup/archive/changes.ts";
import { countTransactions, unionGtidSets } from "../../../../src/mysql/replication/gtid.ts";
import { Chance } from "../../../model/random.ts";

const UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
type Write = { at: number; session?: string; table?: string; rows?: number };

const repeat = (count: number, everyMs: number, first: Write): Write[] =>
  Array.from({ length: count }, (_, n) => ({ ...first, at: first.at + n * everyMs }));
const reconnecting = (writes: Write[]): Write[] =>
  writes.map((one) => ({ ...one, session: `${one.at}` }));

/** Numbers the writes in the order of their times. */
function search(groups: Write[][], options: Partial<RunOptions> = {}, all = true): ChangeSearch {
  const ranking = new ChangeRanking(all);
  const onChange = (change: ArchivedChange) => ranking.add(change, true);
  const runs = new RunFinder({
    from: 0,
    to: Infinity,
    each: false,
    maxRanges: 1_000,
    onChange,
    ...options,
  });
  groups.flat().sort((a, b) => a.at - b.at).forEach((
    { at, rows = 1, session = "", table = "db.t" },
    n,
  ) =>
    runs.add({
      gtid: { source: UUID, number: BigInt(n + 1) },
      committedAt: at,
      session,
      shape: table,
      change: {
        kind: "DELETE",
        tables: [table],
        bytes: 1,
        rows,
        counts: [{ table, kind: "DELETE", rows }],
      },
    })
  );
  runs.end();
  return { ...ranking.result, since: "", until: undefined, problems: [] };
}

const BURST = repeat(200, 4, { at: 1_000_000 });
const CASES: Record<string, [sets: string, ...Write[][]]> = {
  "another table in between": ["1-2:4-201 3", BURST, [{ at: 1_000_005, table: "db.u" }]],
  "another session in between": ["1-2:4-201 3", BURST, [{ at: 1_000_005, session: "app" }]],
  "a similar write some seconds before": ["1 2-201", [{ at: 994_000 }], BURST],
  "routine work of the same session around a burst": [
    "1-1000 1001-1200 1201-1220",
    repeat(1_000, 1_000, { at: 0 }),
    BURST,
    repeat(20, 1_000, { at: 1_002_000 }),
  ],
  "a stall": ["1-250", BURST, repeat(50, 4, { at: 1_004_000 })],
  "a slow script": ["1-50", repeat(50, 10_000, { at: 0 })],
  "a job that runs every minute": ["1 2 3 4", repeat(4, 60_000, { at: 0 })],
  "two transactions": ["1 2", repeat(2, 4, { at: 0 })],
  "a much larger transaction": ["1-2:4-201 3", BURST, [{ at: 1_000_005, rows: 50 }]],
  "a script that reconnects": ["1-200", reconnecting(repeat(200, 700, { at: 0 }))],
  "an application that reconnects too": [
    "1-500 501-700",
    reconnecting([...repeat(500, 2_000, { at: 0 }), ...BURST]),
  ],
};

t.test("a run has one session, shape and pace", async (t) => {
  for (const [name, [sets, ...writes]] of Object.entries(CASES)) {
    t.equal(search(writes).changes.map(({ gtids }) => gtids?.slice(37)).join(" "), sets, name);
  }
});

t.test("every transaction is on one line, and a burst has its own", async (t) => {
  for (let seed = 0; seed < 20; seed++) {
    const chance = new Chance(seed);
    const others = Array.from({ length: 500 }, () => ({
      at: 1_000_000 + (chance.next() - 0.5) * 10 ** (3 + seed % 4),
      session: `${chance.below(1 + seed ** 2)}`,
      rows: chance.is(0.02) ? 100 : 2,
    }));
    const { changes } = search([others, BURST]);
    const sets = changes.map(({ gtids }) => gtids ?? "");
    t.strictSame(
      [
        unionGtidSets(...sets),
        countTransactions(sets.join()),
        changes.filter(({ rows, transactions }) => rows === transactions).map(({ rows }) => rows),
      ],
      [`${UUID}:1-700`, 700, [200]],
      `seed ${seed}`,
    );
  }
});

t.test("a set is printed whole, or the line says why not", async (t) => {
  const writes = [BURST, repeat(200, 4, { at: 1_000_001, session: "app" })];
  t.match(
    formatChanges(search(writes)),
    "(below)  db.t    DELETE, 200 rows in 200 transactions over 1s\n" +
      `  GTIDS: ${UUID}:${BURST.map((_, n) => 2 * n + 1).join(":")}\n`,
  );
  const table = `db.${"t".repeat(60)}`;
  t.match(
    formatChanges(search([[{ at: 0, table }]])),
    RegExp(`:1 +\\(below\\) +DELETE.*\n  TABLES: ${table}\n`),
  );
  const scattered = formatChanges(search(writes, { maxRanges: 199 }));
  t.match(scattered, /\(too scattered\) +db.t +DELETE, 200 rows[^]*Add --all/);
  t.notMatch(scattered, UUID);
  t.match(formatChanges(search([BURST], { from: 1_000_760 })), /:191-200 .* \(partial\)/);
  const huge = search([[{ at: 0, table: "t".repeat(4 << 20) }]]);
  t.throws(() => formatChangesForPodLog(huge, true), { message: /too long/ });
});

t.test("routine work does not displace a mistake", async (t) => {
  const pool = (table: string, rows: number) =>
    Array.from(
      { length: 30 },
      (_, n) => repeat(100, 10_000, { at: 0, session: `${n}`, table, rows }),
    );
  const found = search([...pool("db.carts", 1_000), ...pool("db.t", 5), BURST], {}, false);
  t.match(
    formatChanges(found),
    /200 rows in 200 transactions[^]*41 smaller .* in db.carts, db.t\./,
  );
});
