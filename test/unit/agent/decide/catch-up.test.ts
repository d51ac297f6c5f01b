// When a server that catches up may join, what it reports, and when its receiver pauses.

import t from "tap";
import {
  assessCatchUp,
  decideReceiving,
  deriveStuckFinding,
} from "../../../../src/agent/decide/catch-up.ts";

/** Samples of `seconds` at steady rates, in transactions a second, that end with the gap `gap`. */
function assess(seconds: number, applied: number, written: number, gap: number) {
  const sampleAt = (second: number) => ({
    at: second * 1000,
    executed: applied * second,
    gap: gap + (seconds - second) * (applied - written),
  });
  const samples = Array.from({ length: seconds + 1 }, (_, second) => sampleAt(second));
  return assessCatchUp(samples, sampleAt(seconds));
}

const CASES: [string, Parameters<typeof assess>, "joins" | "continues" | "stuck", string][] = [
  ["nothing is missing", [0, 0, 0, 0], "joins", "about 0 transactions behind"],
  ["the first sample", [0, 0, 0, 101], "continues", "about 100 transactions behind"],
  ["2 s of work remain", [3, 5_000, 1_000, 10_000], "joins", "about 10,000 transactions behind"],
  [
    "3 s of work remain",
    [20, 5_000, 1_000, 15_000],
    "continues",
    "20,000 transactions behind, and gaining",
  ],
  ["a few large transactions", [20, 2, 1, 50], "continues", "50 transactions behind, and gaining"],
  ["level, and near enough for flow control", [10, 1_000, 1_000, 30_000], "joins", "not gaining"],
  ["level, and too far", [10, 1_000, 1_000, 31_000], "continues", "not gaining"],
  [
    "losing for a minute",
    [60, 900, 1_000, 940_000],
    "stuck",
    "900,000 transactions behind, and not gaining",
  ],
  ["one long statement", [60, 0, 0, 3], "stuck", "3 transactions behind, and not gaining"],
];

for (const [name, rates, expected, text] of CASES) {
  t.test(`a catch-up: ${name}`, (t) => {
    const { isStuck, mayJoin, progress } = assess(...rates);
    t.equal(mayJoin ? "joins" : isStuck ? "stuck" : "continues", expected);
    t.ok(progress.endsWith(text), progress);
    t.end();
  });
}

t.test("the receiver pauses at the limit, and resumes at half of it or for a large transaction", (t) => {
  const runs = (bytes: number, isReceiving: boolean, isApplied = false) =>
    decideReceiving({ bytes, isApplied, isReceiving, limitBytes: 100 });
  t.strictSame([runs(99, true), runs(100, true)], [true, false]);
  t.strictSame([runs(50, false), runs(49, false)], [false, true]);
  t.equal(runs(500, false, true), true);
  t.end();
});

t.test("the remedy for a stuck catch-up names a blocking client, or else the write quota", (t) => {
  t.match(deriveStuckFinding([]).message, /flowControl\.maxQuota/);
  const { message } = deriveStuckFinding([{ id: 7, user: "root", seconds: 70 }]);
  t.match(message, /connection 7 \(user root\).*KILL 7/);
  t.notMatch(message, /maxQuota/);
  t.end();
});
