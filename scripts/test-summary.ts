// Pure: the closing lines of a test run, and whether it passed.

import type { Count } from "./test-files.ts";

const MAX_REPEATED = 30;

export type Result = {
  readonly total: Count;
  readonly failures: readonly string[];
  readonly flaky: readonly string[];
  /** The level `long` counts each flaky file as a failure. */
  readonly isLong: boolean;
};

/** Repeats every failure, because the middle of a long log is easily lost. */
export function closingLines(result: Result): { isPassed: boolean; text: string } {
  const { failures, flaky, isLong, total } = result;
  const failed = total.failed + (isLong ? flaky.length : 0);
  const lines = [
    ...flaky.map((text) => `${isLong ? "failed, because long allows no flake" : "flaky"}: ${text}`),
    ...failures.slice(0, MAX_REPEATED).map((text) => `failed: ${text}`),
  ];
  if (failures.length > MAX_REPEATED) {
    lines.push(`... and ${failures.length - MAX_REPEATED} further failures, see above`);
  }
  lines.push(`${total.passed} passed, ${failed} failed, ${flaky.length} flaky`);
  return {
    isPassed: failed === 0 && total.passed > 0,
    text: lines.map((line) => `\n${line}\n`).join(""),
  };
}
