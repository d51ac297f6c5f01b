import { readFileSync, writeFileSync } from "node:fs";
import t from "tap";
import {
  parseUndoReport,
  undoFilesOn,
  type UndoReport,
} from "../../../../src/api/backup/undo-report.ts";
import { publishReport } from "../../../../src/backup/undo/publish.ts";
import type { Clock } from "../../../../src/base/clock.ts";

const rows = [{
  table: "shop.users",
  key: 'mail = "ann@example.com"',
  kind: "RowChanged" as const,
}];
const EMPTY = {
  message: "",
  tables: [],
  objects: [],
  conflicts: [],
  conflictCount: 0,
  warnings: [],
};

/** The plugin fetches the files after `fetchMs`. */
async function publish(volumeDirectory: string, report: UndoReport, fetchMs = Infinity) {
  const files = undoFilesOn(volumeDirectory);
  let [waitedMs, log] = [0, ""];
  const sleep = async (ms: number): Promise<void> => {
    if ((waitedMs += ms) >= fetchMs) writeFileSync(files.fetched, "");
  };
  const clock = { monotonic: () => waitedMs, sleep } as unknown as Clock;
  const print = async (printed: UndoReport) => void (log += JSON.stringify(printed));
  await publishReport(
    { clock, print, undoMode: "Ask", volumeDirectory },
    report,
    new AbortController().signal,
  );
  return { files, log, waitedMs };
}

t.test("keys go to a file and never to the log, and a result waits for the plugin", async (t) => {
  for (
    const [part, fetchMs, expectedMs] of [
      [{ outcome: "Planned", skipped: rows }, Infinity, 0],
      [{ outcome: "Planned", repaired: rows }, Infinity, 0],
      [{ outcome: "Conflicts", conflicts: rows }, 1_000, 1_000],
      [{ outcome: "AppliedInPart", skipped: rows }, Infinity, 600_000],
    ] as const
  ) {
    const report = { ...EMPTY, ...part };
    const { files, log, waitedMs } = await publish(t.testdir(), report, fetchMs);
    t.notMatch(log, "ann@");
    t.match(JSON.parse(log), { outcome: part.outcome, withholdsKeys: true });
    t.strictSame(parseUndoReport(readFileSync(files.report, "utf8")), report);
    t.equal(waitedMs, expectedMs);
  }
});

t.test("a result without keys does not wait", async (t) => {
  const report = { ...EMPTY, outcome: "Applied" as const };
  t.match(await publish(t.testdir(), report), { log: JSON.stringify(report), waitedMs: 0 });
});
