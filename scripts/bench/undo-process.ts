// Runs one undo, and prints its time and peak memory. The argument is its place, as JSON.

import process from "node:process";
import { runUndo } from "../../test/contract/undo-apply/run.ts";
import { residentMb } from "./usage.ts";

const startedAt = performance.now();
const report = await runUndo(JSON.parse(process.argv[2] ?? ""));
if (report.outcome !== "Applied") throw new Error(`not applied: ${JSON.stringify(report)}`);
const seconds = (performance.now() - startedAt) / 1000;
process.stdout.write(JSON.stringify({ seconds, peakMb: residentMb(process.pid).most }));
