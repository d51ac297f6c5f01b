import t from "tap";
import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { createProgressLogger } from "../../../src/base/progress.ts";

t.test("progress is logged at most every ten seconds", async (t) => {
  let now = 0;
  const lines: unknown[] = [];
  const report = createProgressLogger({
    clock: { ...systemClock, monotonic: () => now },
    log: { ...silentLogger, info: (...line) => lines.push(line) },
    activity: "copying",
    unit: "bytes",
    total: 400,
  });
  for (now = 0; now <= 25_000; now += 1_000) report(now / 100);
  t.strictSame(lines, [
    ["copying", { bytes: 100, total: 400, percent: 25, secondsLeft: 30 }],
    ["copying", { bytes: 200, total: 400, percent: 50, secondsLeft: 20 }],
  ]);
});
