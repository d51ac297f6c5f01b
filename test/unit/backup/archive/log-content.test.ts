// Where an archived log is cut: random logs, truncated anywhere, and read in pieces of any size.

import t from "tap";
import { BinaryLogTransactionCollector } from "../../../../src/backup/archive/log-content.ts";
import { GtidSet } from "../../../../src/mysql/replication/gtid.ts";
import { Chance } from "../../../model/random.ts";
import { buildLog, UUID, type Written } from "../binlog-builder.ts";

const START = Date.parse("2026-01-02T03:04:05Z");
const SEEDS = 300;

function drawLog(chance: Chance): Written[] {
  let time = START;
  const first = 1 + chance.below(2) * 2 ** chance.below(52);
  return Array.from({ length: 1 + chance.below(20) }, (_, index) => ({
    number: first + index,
    time: time += chance.below(1_000),
    rows: chance.below(600),
    ...(chance.is(0.3) && { tag: "mysqlsh" }),
  }));
}

const setOf = (some: Written[]) =>
  String(
    new GtidSet(
      some.map(({ number, tag }) => [UUID, tag, number].filter(Boolean).join(":")).join(),
    ),
  );

t.test("a log is cut between transactions, wherever it is truncated", async (t) => {
  const wrong = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const chance = new Chance(seed);
    const written = drawLog(chance);
    const { bytes, ends } = buildLog(written);
    const size = chance.is(0.5) ? bytes.length : chance.below(bytes.length);
    const until = START + chance.below(written.at(-1)!.time - START + 2_000);
    const content = new BinaryLogTransactionCollector(new GtidSet(), { time: until });
    const reused = Buffer.alloc(200);
    for (let at = 0; at < size;) {
      const length = bytes.copy(reused, 0, at, at = Math.min(size, at + 1 + chance.below(200)));
      content.push(reused.subarray(0, length), "key");
    }
    const whole = written.filter((_, index) => ends[index]! <= size);
    const wanted = whole.filter(({ time }) => time <= until);
    const { added, all, damage, isCut, neededBytes } = content;
    const seen = [String(all), String(added), neededBytes, isCut, damage];
    const needed = ends[wanted.length - 1] ?? 0;
    const expected = [setOf(whole), setOf(wanted), needed, wanted.length < whole.length, undefined];
    if (JSON.stringify(seen) !== JSON.stringify(expected)) wrong.push({ seed, seen, expected });
  }
  t.strictSame(wrong, []);
});

t.test("bytes missing from the middle of a log are reported as damage", async (t) => {
  const unnoticed = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const chance = new Chance(seed);
    const written = [...drawLog(chance), { number: 2 ** 53 - 1, time: START, rows: 2_000 }];
    const { bytes, ends } = buildLog(written);
    const from = chance.below(ends.at(-2)! - 60);
    const content = new BinaryLogTransactionCollector(new GtidSet(), { time: Infinity });
    content.push(bytes.subarray(0, from), "key");
    content.push(bytes.subarray(from + 1 + chance.below(50)), "key");
    if (content.damage === undefined) unnoticed.push(seed);
  }
  t.strictSame(unnoticed, []);
});
