// Runs the test files that match its arguments in one process, because starting a process takes
// most of a small file's time.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";

for (const file of process.argv.slice(2).flatMap((pattern) => globSync(pattern).sort())) {
  await import(pathToFileURL(resolve(file)).href);
}
