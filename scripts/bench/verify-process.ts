// Compares the members on the given ports of 127.0.0.1, and prints the time and the peak memory.
// Usage: verify-process.ts LOAD_PERCENT PORT...

import process from "node:process";
import { verify } from "../../test/contract/verify-stage.ts";
import { residentMb } from "./usage.ts";

const [loadPercent = 0, ...ports] = process.argv.slice(2).map(Number);
const startedAt = performance.now();
const report = await verify(ports.map((port) => ({ host: "127.0.0.1", port })), { loadPercent });
if (report.equal.length < ports.length) throw new Error(`not equal: ${JSON.stringify(report)}`);
const seconds = (performance.now() - startedAt) / 1000;
process.stdout.write(JSON.stringify({ seconds, peakMb: residentMb(process.pid).most }));
