// Which backups a check accepts. Log N has the transactions up to N × 10, and the third is open.

import t from "tap";
import { classifyBackups } from "../../../src/archive/check.ts";
import { UUID } from "../backup/binlog-builder.ts";

const upTo = (last: number) => `${UUID}:1-${last}`;
const until = "2026-01-01T00:00:03Z";

function check(
  { emptied = 0, keys = ["k"], backupKey = "", stop = 0, gap = 0, short = 0, base = "" },
) {
  const logs = [1, 2, 3].map((n) => ({
    folder: `c/e/2026010100000${n}-a.${n}`,
    begin: { previous: upTo(n * 10 - 10 || 1), log: "e", key: "k" },
    end: n < 3 ? { after: upTo(n * 10), bytes: 9 } : undefined,
    chunks: n === emptied ? [] : [{ from: 0, to: 9 }],
  }));
  const head = { until, gtids: upTo(30), log: "e/20260101000003-a.3", bytes: 9 };
  const index = {
    logs,
    head,
    checkpoints: [head],
    stops: stop ? [{ gtids: `${UUID}:${stop}` }] : [],
  };
  const backups = [5, 25].map((last) => ({
    folder: `b${last}`,
    gtids: upTo(last),
    key: backupKey,
    storedBytes: 9,
    listedBytes: last === short ? 8 : 9,
    base: last === 25 && base ? base : undefined,
  }));
  const { causes, hole, needsNewLog, usable } = classifyBackups(
    { index, backups, keys, knownGaps: gap ? [{ gtids: upTo(gap) }] : [] } as never,
  );
  return [usable.join(), [...causes.keys()].join(), hole ?? needsNewLog];
}

t.test("a check finds the usable backups, the damaged ones and the repair", async (t) => {
  const hole = { reached: upTo(10), needed: upTo(20), until };
  const rows: [string, object, unknown[]][] = [
    ["nothing is lost", {}, ["b5,b25", "", false]],
    ["a closed log", { emptied: 2 }, ["b25", "b5", hole]],
    ["the open log", { emptied: 3 }, ["", "b5,b25", true]],
    ["a recorded gap", { emptied: 2, gap: 20 }, ["b25", "", hole]],
    ["an unreplayable statement", { stop: 15 }, ["b25", "", false]],
    ["the shared key", { keys: [], backupKey: "k" }, ["", "b5,b25", false]],
    ["a chunk", { short: 5 }, ["b25", "b5", false]],
    ["a chunk of the base", { short: 5, base: "b5" }, ["", "b5,b25", false]],
    ["the entire base", { base: "b1" }, ["b5", "b25", false]],
    ["only logs that the base needs", { emptied: 2, base: "b5" }, ["b25", "b5", hole]],
    ["a key in another Secret", { backupKey: "other" }, ["b5,b25", "", false]],
  ];
  for (const [name, given, expected] of rows) t.strictSame(check(given), expected, name);
});
