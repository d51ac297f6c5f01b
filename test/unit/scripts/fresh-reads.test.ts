// The verdict of the chaos runs on the age of reads.

import t from "tap";
import { deriveAgeMs, judgeReads, type Read } from "../../e2e/careless/fresh-reads.ts";

t.test("a read is as old as the first acknowledged write that it misses", async (t) => {
  const beats = [{ n: 1, acknowledgedAt: 100 }, { n: 5, acknowledgedAt: 900 }];
  const cases = [
    ["it has no write", 0, 1_000, 900],
    ["it misses the last write", 1, 1_000, 100],
    ["it has a write that was never acknowledged", 3, 1_000, 100],
    ["it began before the acknowledgement", 1, 800, 0],
    ["nothing was written since", 5, 99_000, 0],
  ] as const;
  for (const [name, n, at, ageMs] of cases) t.equal(deriveAgeMs(beats, n, at), ageMs, name);
});

t.test("each reader must have read, and within the limit plus the margin", async (t) => {
  const good: Read[] = ["readable, new", "readable, pooled", "replicas, new", "replicas, pooled"]
    .map((reader) => ({ reader, server: "main-1", at: 60_000, ageMs: 25_000 }));
  const withOld = [...good, { ...good[3]!, ageMs: 25_001 }];
  const judge = (reads: Read[], thaws: number[] = []) =>
    judgeReads(reads, { maxSeconds: 10, thaws }).violations;
  t.strictSame(judge(good), []);
  t.match(judge(withOld), [/^replicas, pooled: 2 reads, at most 25001 ms old \(main-1/]);
  t.strictSame(judge(good.slice(1)), ["readable, new: no read succeeded"]);
  t.strictSame(judge(withOld, [55_000]), [], "a frozen server has just resumed");
  t.equal(judge(withOld, [45_000]).length, 1);
});
