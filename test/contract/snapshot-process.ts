// Runs the command line of a Job's container. As a program, it takes that line after the number or
// the pattern of a step, and kills itself before that step. A step changes a file or sends SQL.

import dns from "node:dns";
import files from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import process from "node:process";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { runBackupSubcommand } from "../../src/commands/backup/run.ts";
import { parseCommandLine } from "../../src/commands/config.ts";
import { Session } from "../../src/mysql/session.ts";

export const MEMBER_ADDRESS = "127.0.111.1";

// This takes the place of the Cluster's DNS, with one address for every member's name.
const { lookup } = dns;
dns.lookup =
  ((host: string, ...rest: [never, never]) =>
    lookup(host.endsWith(".svc.cluster.local") ? MEMBER_ADDRESS : host, ...rest)) as never;

export async function runCommand(args: readonly string[]): Promise<void> {
  const command = parseCommandLine({ args, env: {}, readFile: () => undefined });
  if (command.type !== "backup") throw new Error(`not a Job's command: ${args.join(" ")}`);
  const options = { ...command.config, env: {} };
  await runBackupSubcommand(command.verb, options, { clock, log }, AbortSignal.timeout(600_000));
}

function dieBefore(step: string): void {
  let count = 0;
  const watch = (owner: object, name: string): void => {
    const original = Reflect.get(owner, name);
    Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
      const text = `${name} ${args[0]}`;
      const isDue = /^\d+$/.test(step)
        ? name !== "query" && ++count === Number(step)
        : new RegExp(step).test(text);
      if (isDue) process.kill(process.pid, "SIGKILL");
      return original.apply(this, args);
    });
  };
  for (const name of ["rename", "rm", "rmdir", "writeFile"]) watch(files, name);
  watch(Session.prototype, "query");
  syncBuiltinESMExports();
}

if (import.meta.main) {
  const [, , step = "", ...args] = process.argv;
  dieBefore(step);
  await runCommand(args);
}
