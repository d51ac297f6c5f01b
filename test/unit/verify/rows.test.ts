// How many rows one query reads. The contract tests cover the comparison itself.

import t from "tap";
import { planPieceRows } from "../../../src/verify/rows.ts";

t.test("a piece settles at about 200 ms of work, whatever the network's latency", async (t) => {
  const rows = [[1, 0.001, 50_000], [1, 0.01, 20_000], [600, 0.01, 20_000], [1, 1, 300]];
  for (const [latencyMs = 0, rowMs = 0, expected = 0] of rows) {
    let size = 100;
    const fastestMs = latencyMs + size * rowMs;
    for (let piece = 0; piece < 60; piece++) {
      size = planPieceRows(size, { elapsedMs: latencyMs + size * rowMs, fastestMs });
    }
    t.ok(Math.abs(size / expected - 1) < 0.05, `${size} rows with ${latencyMs} ms of latency`);
  }
});
