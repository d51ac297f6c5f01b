// The process exits even while one of V8's background threads waits for a garbage collection.

import { spawnSync } from "node:child_process";
import process from "node:process";
import t from "tap";

const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;
/** With process.exit() most runs under these flags deadlock. */
const STRESS = [
  "--stress-concurrent-allocation",
  "--max-semi-space-size=1",
  "--memory-saver-mode",
  "--heap-growing-percent=15",
  "--no-incremental-marking",
];

t.setTimeout(400_000);

t.test("the process does not deadlock on exit", async (t) => {
  const limit = { timeout: 60_000, killSignal: "SIGKILL" } as const;
  const codes = Array.from(
    { length: 3 },
    () => spawnSync(process.execPath, [...STRESS, MAIN, "--no-such-flag"], limit).status,
  );
  t.strictSame(codes, [2, 2, 2]);
});
