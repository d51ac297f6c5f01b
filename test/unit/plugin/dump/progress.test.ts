import t from "tap";
import { createProgress } from "../../../../src/plugin/dump/progress.ts";

t.test("progress is written for a new activity, and then every two seconds", async (t) => {
  const lines: string[] = [];
  const times = [0, 1999, 2000, 2001];
  const progress = createProgress({ monotonic: () => times.shift() ?? 0 }, (l) => lines.push(l));
  for (const mebibytes of [1, 2, 3]) progress("Loading", mebibytes * 2 ** 20, 4 * 2 ** 20);
  progress("Waiting");
  t.strictSame(lines, [
    "Loading: 1.0 of 4.0 MiB (25%)\n",
    "Loading: 3.0 of 4.0 MiB (75%)\n",
    "Waiting\n",
  ]);
});
