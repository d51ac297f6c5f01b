// Runs one backup or restore attempt in a separate process, which a test can kill or measure. The
// arguments are `create` or `restore` and the options. It prints the result and its memory use.

import { readFile } from "node:fs/promises";
import process from "node:process";
import { createBackup } from "../../src/backup/create/create.ts";
import { restoreBackup } from "../../src/backup/restore.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { preferSpeed } from "../../src/commands/prefer-speed.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { login } from "./mysql-session.ts";

const [, , verb, text = ""] = process.argv;
const { ended, printsReads, ...given } = JSON.parse(text);
if (printsReads) {
  const { get } = FolderStore.prototype;
  FolderStore.prototype.get = function (key, signal) {
    process.stdout.write(`${key}\n`);
    return get.call(this, key, signal);
  };
}
const exitCode = () => readFile(ended, "utf8").catch(() => undefined);
const options = { ...given, clock, log, login, exitCode, env: {} };
const signal = AbortSignal.timeout(1_200_000);
if (verb === "create") preferSpeed();
const result = verb === "create"
  ? await createBackup(options, signal)
  : await restoreBackup(options, signal);
const memoryMb = process.resourceUsage().maxRSS / 1024;
process.stdout.write(JSON.stringify({ result, memoryMb }));
