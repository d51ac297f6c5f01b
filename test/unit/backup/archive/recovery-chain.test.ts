// Which GTID set a recovery must reach, or why it is refused. Transaction N is committed at second N, and the backup has 1 to 10.

import t from "tap";
import type { BinaryLogArchiveIndex } from "../../../../src/archive/archive-index.ts";
import { PointInTimeRecoveryPlanner } from "../../../../src/backup/archive/recovery-chain.ts";
import { buildLog, UUID } from "../binlog-builder.ts";

const iso = (second: number) => new Date(second * 1000).toISOString();
const upTo = (last: number) => last === 0 ? "" : `${UUID}:1-${last}`;

type Log = {
  from: number;
  to: number;
  closed?: boolean;
  /** The last transaction that the storage still has. */
  stored?: number;
  /** Written by release 0.2.0, with this as the last transaction of its previous GTID set. */
  old?: number;
};
type Case = {
  logs: Log[];
  /** The second of the newest checkpoint, which is at the end of the last log. */
  alive?: number;
  until: number;
  isSuperseded?: boolean;
  isClosed?: boolean;
  /** The commit seconds of transactions from other writers. */
  late?: Record<number, number>;
  /** The commit seconds of the primary's own transactions that flow control has delayed. */
  delayed?: Record<number, number>;
  completeUntil?: number;
};

function recover(
  { alive, completeUntil, delayed, late, isClosed = false, isSuperseded = false, logs, until }:
    Case,
): string {
  const built = logs.map(({ closed = false, from, old, stored, to }, number) => {
    const written = Array.from({ length: to - from + 1 }, (_, index) => (
      {
        number: from + index,
        time: ({ ...late, ...delayed }[from + index] ?? from + index) * 1000,
        origin: late?.[from + index] === undefined ? 1 : 2,
      }
    ));
    const { bytes, ends } = buildLog(written);
    const id = `e/${number}`;
    const log = {
      folder: `r/logs/${id}`,
      server: "a",
      number,
      isClosed: closed,
      begin: {
        format: 1 as const,
        previous: upTo(old ?? from - 1),
        ...(old === undefined && { log: id }),
      },
      end: closed ? { after: upTo(to), bytes: bytes.length } : undefined,
    };
    const checkpoint = {
      until: iso(alive ?? 0),
      gtids: upTo(to),
      log: id,
      bytes: bytes.length,
      completeUntil: completeUntil ? iso(completeUntil) : undefined,
    };
    return { log, checkpoint, bytes: bytes.subarray(0, ends[(stored ?? to) - from]) };
  });
  const isOld = logs.at(-1)?.old !== undefined;
  const checkpoints = alive === undefined || isOld ? [] : [built.at(-1)!.checkpoint];
  const head = isOld && alive !== undefined ? { until: iso(alive) } : checkpoints[0];
  const index: BinaryLogArchiveIndex = {
    logs: built.map(({ log }) => log),
    checkpoints,
    head,
    isSuperseded,
    isClosed,
  };
  try {
    const backup = { gtidExecuted: upTo(10), copiedAt: iso(10) };
    const chain = new PointInTimeRecoveryPlanner(index, backup, { time: until * 1000 });
    for (let next = chain.next(); next; next = chain.next()) {
      next.content.push(built[next.log.number]!.bytes, "key");
      chain.extend(next.log, next.content);
    }
    const { shortfall, target, time } = chain.finish();
    return `${String(target).replace(`${UUID}:`, "")} at ${time / 1000}${
      shortfall ? ", short" : ""
    }`;
  } catch (error) {
    return (error as Error).message;
  }
}

const LATEST = Infinity;
const two = [{ from: 1, to: 20, closed: true }, { from: 21, to: 30 }];
const gap = [{ from: 1, to: 20 }, { from: 25, to: 30 }];
const short = [{ from: 1, to: 20, closed: true }, { from: 21, to: 30, stored: 25 }];
const CASES: [string, Case, string | RegExp][] = [
  ["a time between transactions", { logs: two, alive: 40, until: 24.5 }, "1-24 at 24.5"],
  ["an idle time up to the checkpoint", { logs: two, alive: 40, until: 40 }, "1-30 at 40"],
  ["latest", { logs: two, alive: 40, until: LATEST }, "1-30 at 40"],
  ["after the checkpoint", { logs: two, alive: 40, until: 41 }, /ends before.* is .*:40Z$/],
  ["before the backup", { logs: two, alive: 40, until: 9 }, /use an earlier backup/],
  ["no archive", { logs: [], until: LATEST }, /no binary logs.*leave out until/],
  ["before a gap", { logs: gap, alive: 40, until: 15 }, "1-15 at 15"],
  ["in a gap", { logs: gap, alive: 40, until: 22 }, /has a gap.*:21-30\. .* is .*:20Z$/],
  ["latest after a gap", { logs: gap, alive: 40, until: LATEST }, /has a gap/],
  ["before a log's lost tail", { logs: short, alive: 40, until: 23 }, "1-23 at 23"],
  ["in a log's lost tail", { logs: short, alive: 40, until: 27 }, /lacks its bytes.* is .*:25Z$/],
  ["latest without the checkpoint", { logs: two, until: LATEST }, /checkpoint is missing/],
  [
    "latest of a superseded history",
    { logs: two, alive: 40, until: LATEST, isSuperseded: true },
    /ended this backup's history.* is .*:40Z$/,
  ],
  [
    "a time of a superseded history",
    { logs: two, alive: 40, until: 35, isSuperseded: true },
    "1-30 at 35",
  ],
  [
    "latest of a closed archive",
    { logs: two, alive: 40, until: LATEST, isClosed: true },
    /moved to another storage or turned off.* is .*:40Z$/,
  ],
  ["a time of a closed archive", { logs: two, alive: 40, until: 35, isClosed: true }, "1-30 at 35"],
  ["a new primary overlaps a damaged log", {
    logs: [{ from: 1, to: 20, closed: true, stored: 12 }, { from: 5, to: 30 }],
    alive: 40,
    until: LATEST,
  }, "1-30 at 40"],
  ["logs whose names sort out of order", {
    logs: [{ from: 21, to: 25 }, { from: 1, to: 20 }, { from: 26, to: 30 }],
    alive: 40,
    until: 23,
  }, "1-23 at 23"],
  [
    "0.2.0 archive: an idle time before the last heartbeat",
    { logs: [{ from: 1, to: 20, old: 0 }], alive: 40, until: 35 },
    "1-20 at 35",
  ],
  ["another primary's write is logged after the cut", {
    logs: [{ from: 1, to: 20 }],
    alive: 40,
    completeUntil: 40,
    late: { 18: 14 },
    until: 15,
  }, "1-15 at 13.999, short"],
  [
    "a single primary's commit times are out of order",
    { logs: [{ from: 1, to: 20 }], alive: 40, delayed: { 17: 14.5 }, until: 15 },
    "1-15 at 15",
  ],
  [
    "another server's late write, although no checkpoint shows several writers",
    { logs: [{ from: 1, to: 20 }], alive: 40, delayed: { 17: 13 }, late: { 18: 14 }, until: 15 },
    "1-15 at 13.999, short",
  ],
  ["several primaries, all in order", {
    logs: [{ from: 1, to: 20 }],
    alive: 40,
    completeUntil: 40,
    until: 15,
  }, "1-15 at 15"],
  [
    "a standby that lags",
    { logs: [{ from: 1, to: 20 }], alive: 40, completeUntil: 20, until: 35 },
    "1-20 at 20, short",
  ],
  ["0.2.0 archive: a clone that overlaps", {
    logs: [{ from: 1, to: 20, old: 0 }, { from: 18, to: 30, old: 0 }],
    alive: 40,
    until: LATEST,
  }, "1-30 at 40"],
  ["0.2.0 archive: a clone that does not overlap", {
    logs: [{ from: 1, to: 20, old: 0 }, { from: 25, to: 30, old: 0 }],
    alive: 40,
    until: 27,
  }, /cloned server.* is .*:20Z$/],
];

for (const [name, given, expected] of CASES) {
  t.test(`recovery target: ${name}`, async (t) => {
    if (typeof expected === "string") t.equal(recover(given), expected);
    else t.match(recover(given), expected);
  });
}
