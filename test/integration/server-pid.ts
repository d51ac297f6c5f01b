// Finds an instance's mysqld, so that a signal cannot reach any other process.

import { readFile } from "node:fs/promises";
import { join } from "node:path";

/**
 * Reads the process ID of the mysqld that has its files in `root`. A killed mysqld leaves its pid
 * file behind, and an unrelated process can have that ID by now. @throws if that mysqld is gone
 */
export async function readServerPid(root: string): Promise<number> {
  const pid = Number(await readFile(join(root, "run", "mysqld.pid"), "utf8"));
  const commandLine = await readFile(`/proc/${pid}/cmdline`, "utf8");
  // A process that is exiting has no command line.
  if (commandLine === "" || commandLine.includes(root)) return pid;
  throw new Error(`process ${pid} is not the mysqld of ${root}`);
}
