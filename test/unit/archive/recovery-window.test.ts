// The recovery window that `backup list` shows: a restore must reach every time in it. Transaction
// N is committed at second N, and the backup has 1 to 10.

import t from "tap";
import type { ArchiveCheckpoint } from "../../../src/api/backup/log-archive.ts";
import type {
  ArchivedLogWithChunks,
  BinaryLogArchiveIndex,
} from "../../../src/archive/archive-index.ts";
import { PointInTimeRecoveryPlanner } from "../../../src/backup/archive/recovery-chain.ts";
import { deriveRecoveryWindow } from "../../../src/archive/recovery-window.ts";
import { buildLog, UUID } from "../backup/binlog-builder.ts";

type Log = {
  from: number;
  to: number;
  closed?: boolean;
  /** Each transaction is one chunk. This one is not in the storage. */
  lost?: number | undefined;
  lacksBegin?: boolean;
  /** Written by release 0.2.0; "cloned": the server's sets lack what came before this log. */
  old?: "plain" | "cloned" | undefined;
};
type Archive = { logs: Log[]; alive?: number | undefined; isSuperseded?: boolean };

const iso = (second: number) => new Date(second * 1000).toISOString();
const range = (from: number, to: number) => to < from ? "" : `${UUID}:${from}-${to}`;
const BACKUP = { gtidExecuted: range(1, 10), copiedAt: iso(10) };

/** Each log ends with a checkpoint half a second after its last transaction, the last one at `alive`. */
function build({ alive, isSuperseded = false, logs }: Archive) {
  const checkpoints: ArchiveCheckpoint[] = [];
  const contents: Buffer[] = [];
  const indexed = logs.map(
    ({ closed = false, from, lacksBegin, lost, old, to }, number): ArchivedLogWithChunks => {
      const numbers = Array.from({ length: to - from + 1 }, (_, index) => from + index);
      const { bytes, ends } = buildLog(numbers.map((one) => ({ number: one, time: one * 1000 })));
      const id = `e/${number}`;
      const chunks = ends.map((end, index) => ({ from: ends[index - 1] ?? 0, to: end }));
      const [gone] = lost === undefined ? [] : chunks.splice(lost - from, 1);
      contents.push(bytes.subarray(0, gone?.from));
      const second = number === logs.length - 1 ? alive : to + 0.5;
      if (old === undefined && second !== undefined) {
        checkpoints.push({ until: iso(second), gtids: range(1, to), log: id, bytes: bytes.length });
      }
      const first = old === "cloned" ? from : 1;
      const begin = {
        format: 1 as const,
        previous: range(first, from - 1),
        ...(!old && { log: id }),
      };
      return {
        folder: `r/logs/${id}`,
        server: "a",
        number,
        chunks,
        isClosed: closed,
        begin: lacksBegin ? undefined : begin,
        end: closed ? { after: range(first, to), bytes: bytes.length } : undefined,
      };
    },
  );
  const newest = logs.at(-1)?.old ? { until: iso(alive ?? 0) } : checkpoints.at(-1);
  const head = alive === undefined ? undefined : newest;
  const index: BinaryLogArchiveIndex<ArchivedLogWithChunks> = {
    logs: indexed,
    checkpoints,
    head,
    isSuperseded,
  };
  return { index, contents };
}

/** The refusal of a restore to this time, if there is one. */
function refusalOf(
  { contents, index }: ReturnType<typeof build>,
  time: number,
): string | undefined {
  try {
    const chain = new PointInTimeRecoveryPlanner(index, BACKUP, { time });
    for (let next = chain.next(); next; next = chain.next()) {
      const bytes = contents[next.log.number]!;
      next.content.push(bytes, "key");
      const { chunks } = index.logs[next.log.number]!;
      if (chunks.some(({ to }) => to > bytes.length)) next.content.damage = "a hole";
      chain.extend(next.log, next.content);
    }
    chain.finish();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Checks the window against PointInTimeRecoveryPlanner, and describes the window in seconds. */
function judge(archive: Archive): { window: string; refusals: string[] } {
  const built = build(archive);
  const { earliest, latest, limit, unconfirmedLatest } = deriveRecoveryWindow(built.index, BACKUP);
  const [from, to] = [Date.parse(earliest), Date.parse(latest ?? "")];
  const times = latest === undefined ? [] : [from, Math.round((from + to) / 2), to];
  const unconfirmed = unconfirmedLatest && `perhaps ${Date.parse(unconfirmedLatest) / 1000}`;
  return {
    window: [latest ? `to ${to / 1000}` : "none", unconfirmed, limit].filter(Boolean).join(", "),
    refusals: times.flatMap((time) => refusalOf(built, time) ?? []),
  };
}

const first = { from: 1, to: 20, closed: true };
const second = { from: 21, to: 30 };
const oldFirst: Log = { ...first, old: "plain" };
const oldSecond: Log = { ...second, old: "plain" };
const CASES: [string, Archive, string][] = [
  ["no archive", { logs: [] }, "none, noArchive"],
  ["up to the newest checkpoint", { logs: [first, second], alive: 40 }, "to 40"],
  ["an archive that ends before the backup", { logs: [{ from: 1, to: 5 }], alive: 6 }, "none"],
  ["a superseded history", { logs: [first], alive: 40, isSuperseded: true }, "to 40, superseded"],
  ["a gap", { logs: [first, { from: 25, to: 30 }], alive: 40 }, "to 20.5, gap"],
  ["a gap right after the backup", { logs: [second], alive: 40 }, "none, gap"],
  [
    "a gap before the backup",
    { logs: [{ from: 1, to: 3 }, { from: 8, to: 30 }], alive: 40 },
    "to 40",
  ],
  ["a lost chunk", { logs: [first, { ...second, lost: 25 }], alive: 40 }, "to 20.5, gap"],
  ["a lost last chunk", { logs: [first, { ...second, lost: 30 }], alive: 40 }, "to 20.5, gap"],
  [
    "a lost begin.json",
    { logs: [first, { ...second, lacksBegin: true }], alive: 40 },
    "to 20.5, gap",
  ],
  ["a lost checkpoint", { logs: [first, second] }, "to 20.5, gap"],
  ["an overlap covers a lost chunk", {
    logs: [{ ...first, lost: 12 }, { from: 5, to: 30 }],
    alive: 40,
  }, "to 40"],
  ["logs out of order", { logs: [second, first, { from: 31, to: 35 }], alive: 40 }, "to 40"],
  ["0.2.0 archive: unbroken", { logs: [oldFirst, oldSecond], alive: 40 }, "to 40"],
  [
    "0.2.0 archive: a lost chunk",
    { logs: [oldFirst, { ...oldSecond, lost: 25 }], alive: 40 },
    "none, gap",
  ],
  [
    "0.2.0 archive: a gap",
    { logs: [oldFirst, { ...oldSecond, from: 25 }], alive: 40 },
    "none, gap",
  ],
  [
    "0.2.0 archive: only an open first log",
    { logs: [{ ...oldFirst, closed: false }], alive: 40 },
    "none, perhaps 40",
  ],
  ["0.2.0 archive: a clone that overlaps", {
    logs: [oldFirst, { from: 18, to: 30, closed: true, old: "cloned" }],
    alive: 40,
  }, "to 40"],
  ["0.2.0 archive: a clone that hides a gap", {
    logs: [oldFirst, { from: 25, to: 30, closed: true, old: "cloned" }],
    alive: 40,
  }, "none, perhaps 40"],
  ["0.2.0 archive, continued by this version", { logs: [oldFirst, second], alive: 40 }, "to 40"],
];

for (const [name, archive, window] of CASES) {
  t.test(`recovery window: ${name}`, async (t) =>
    t.strictSame(judge(archive), { window, refusals: [] }));
}

t.test("no time in the window of a random archive is refused", async (t) => {
  let seed = 1;
  const below = (limit: number) => (seed = seed * 48_271 % 2_147_483_647) % limit;
  const results = Array.from({ length: 400 }, () => {
    const oldLogs = below(2) * below(6);
    let end = 0;
    const logs = Array.from({ length: 1 + below(4) }, (_, number): Log => {
      const from = Math.max(1, end + 1 + [0, 0, 0, -3, 2][below(5)]!);
      end = Math.max(end, from) + below(12);
      return {
        from,
        to: end,
        closed: below(3) > 0,
        lost: below(8) === 0 ? from + below(end - from + 1) : undefined,
        lacksBegin: below(15) === 0,
        old: number >= oldLogs ? undefined : below(4) === 0 ? "cloned" : "plain",
      };
    });
    const archive = { logs, alive: below(10) === 0 ? undefined : end + 5 };
    return { archive, ...judge(archive) };
  });
  t.strictSame(results.filter(({ refusals }) => refusals.length > 0), []);
  t.ok(results.filter(({ window }) => window.startsWith("to")).length > 100, "many have a window");
});

t.test("the window ends before an unreplayable transaction, and notes a closed archive", async (t) => {
  const { index } = build({ logs: [{ from: 1, to: 30 }], alive: 40 });
  const stop = (number: number) => ({ until: iso(number), gtids: range(number, number) });
  const windowOf = (more: object) => {
    const { latest, limit } = deriveRecoveryWindow({ ...index, ...more }, BACKUP);
    return [Date.parse(latest ?? "") / 1000, limit];
  };
  t.strictSame(windowOf({ stops: [stop(5), stop(20), stop(25)] }), [19.999, "unreplayable"]);
  t.strictSame(windowOf({ stops: [stop(5)] }), [40, undefined], "the backup has it");
  t.strictSame(windowOf({ isClosed: true }), [40, "closed"]);
});
