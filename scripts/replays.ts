// Skips the tests that compare the MySQL Shell stand-in with its recordings, unless one of their
// inputs has changed since they last passed. A passing run writes the hash of the inputs to
// test/contract/replayed.txt, which is committed.

import { createHash } from "node:crypto";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";

export const REPLAYS = "test/contract/mysqlsh-!(transcripts).test.ts";
/** The other contract tests. */
export const NO_REPLAYS = "test/contract/{!(mysqlsh-*),mysqlsh-transcripts}.test.ts";
const STAMP = "test/contract/replayed.txt";
/** The tests' inputs. root.sh is among them because it names the server's packages. */
const INPUTS = [
  "fixtures/{mysqld,mysqlsh,transcripts}/**/*.{ts,txt}",
  "fixtures/kubernetes/root.sh",
  "package-lock.json",
  "src/mysql/accounts/accounts.ts",
  "test/contract/mysqlsh-*.ts",
];

/** A hash that changes whenever one of the files is changed, added, renamed or removed. */
export function stampOf(files: Iterable<readonly [path: string, content: string]>): string {
  const sorted = [...files].toSorted(([a], [b]) => a < b ? -1 : 1);
  return createHash("sha256").update(JSON.stringify(sorted)).digest("hex");
}

function currentStamp(): string {
  const paths = INPUTS.flatMap((pattern) => globSync(pattern));
  return stampOf(paths.map((path) => [path, readFileSync(path, "utf8")]));
}

/**
 * Returns a function that records a passing run with the current inputs. If the tests have already
 * passed with these inputs, it prints that they are skipped and returns undefined.
 */
export function replaysDue(): (() => void) | undefined {
  const stamp = currentStamp();
  if (existsSync(STAMP) && readFileSync(STAMP, "utf8").trim() === stamp) {
    process.stdout.write(
      `skipped: ${REPLAYS}, which already passed with the same files (${STAMP})\n`,
    );
    return undefined;
  }
  return () => writeFileSync(STAMP, `${stamp}\n`);
}
