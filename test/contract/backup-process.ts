// One try of a backup, or a restore, as a process of its own that can be killed or measured. Its arguments are `create` or
// `restore` and the options; its output is the result, and how much memory it needed.

import { readFile } from "node:fs/promises";
import process from "node:process";
import { createBackup } from "../../src/backup/create/create.ts";
import { restoreBackup } from "../../src/backup/restore.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { login } from "./mysql-session.ts";

const [, , verb, text = ""] = process.argv;
const { ended, ...given } = JSON.parse(text);
const exitCode = () => readFile(ended, "utf8").catch(() => undefined);
const options = { ...given, clock, log, login, exitCode, env: {} };
const signal = AbortSignal.timeout(1_200_000);
const result = verb === "create"
  ? await createBackup(options, signal)
  : await restoreBackup(options, signal);
const memoryMb = process.resourceUsage().maxRSS / 1024;
process.stdout.write(JSON.stringify({ result, memoryMb }));
