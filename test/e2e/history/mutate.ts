// `node test/e2e/history/mutate.ts [NAME…]`: applies each entry of mutations.ts to a copy of the tree,
// runs the history test on a cluster built from that copy, and expects a failed safety assertion.

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import process from "node:process";
import { hasSafetyFailure } from "../../safety.ts";
import { ROOT } from "../kubectl.ts";
import { type Change, MUTATIONS } from "./mutations.ts";

const NOT_COPIED = [".git", ".tap", "node_modules"];
const TIMEOUT_MS = 3_600_000;

/** Returns the output of the test run. */
function runWith(changes: readonly Change[]): string {
  const copy = mkdtempSync(join(tmpdir(), "mutate-"));
  try {
    cpSync(ROOT, copy, { recursive: true, filter: (path) => !NOT_COPIED.includes(basename(path)) });
    symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
    for (const { file, from, to } of changes) {
      const text = readFileSync(join(copy, file), "utf8");
      if (!text.includes(from)) throw new Error(`${file} no longer contains: ${from}`);
      writeFileSync(join(copy, file), text.replace(from, () => to));
    }
    return spawnSync(join(copy, "scripts/test.sh"), ["e2e"], {
      env: { ...process.env, E2E: "test/e2e/history.test.ts" },
      stdio: ["ignore", "pipe", "inherit"],
      encoding: "utf8",
      maxBuffer: Infinity,
      timeout: TIMEOUT_MS,
    }).stdout;
  } finally {
    rmSync(copy, { recursive: true });
  }
}

const asked = process.argv.slice(2);
for (const name of asked.length > 0 ? asked : Object.keys(MUTATIONS)) {
  const mutation = MUTATIONS[name];
  if (mutation === undefined) throw new Error(`${name} is none of ${Object.keys(MUTATIONS)}`);
  const output = runWith(mutation);
  const failures = output.split("\n").filter(hasSafetyFailure);
  if (failures.length === 0) process.exitCode = 1;
  const verdict = failures.length > 0
    ? `found ${name}\n${failures.join("\n")}`
    : `${output}MISSED ${name}`;
  process.stdout.write(`${verdict}\n`);
}
