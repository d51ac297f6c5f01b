// The tests that hold the MySQL Shell stand-in to its recordings use one file of the product: they run again when that, the
// stand-in, the recordings, the servers, a package or they themselves have changed since they passed. What they passed with
// stands in test/contract/replayed.txt, which a run writes and a commit keeps.

import { createHash } from "node:crypto";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";

export const REPLAYS = "test/contract/mysqlsh-!(transcripts).test.ts";
/** The other contract tests. */
export const NO_REPLAYS = "test/contract/{!(mysqlsh-*),mysqlsh-transcripts}.test.ts";
const STAMP = "test/contract/replayed.txt";
/** root.sh names the server's packages. */
const USED = [
  "fixtures/{mysqld,mysqlsh,transcripts}/**/*.{ts,txt}",
  "fixtures/kubernetes/root.sh",
  "package-lock.json",
  "src/mysql/accounts/accounts.ts",
  "test/contract/mysqlsh-*.ts",
];

/** Stands for these files: another one as soon as one of them is changed, added, renamed or removed. */
export function stampOf(files: Iterable<readonly [path: string, content: string]>): string {
  const sorted = [...files].toSorted(([a], [b]) => a < b ? -1 : 1);
  return createHash("sha256").update(JSON.stringify(sorted)).digest("hex");
}

function currentStamp(): string {
  const paths = USED.flatMap((pattern) => globSync(pattern));
  return stampOf(paths.map((path) => [path, readFileSync(path, "utf8")]));
}

/** Notes that they have passed with the files that are here now. Undefined: they did before, so they are left out, which it says. */
export function replaysDue(): (() => void) | undefined {
  const stamp = currentStamp();
  if (existsSync(STAMP) && readFileSync(STAMP, "utf8").trim() === stamp) {
    process.stdout.write(
      `not run again: ${REPLAYS}, which passed with the same files (${STAMP})\n`,
    );
    return undefined;
  }
  return () => writeFileSync(STAMP, `${stamp}\n`);
}
