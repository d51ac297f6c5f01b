// Drains an instance whose Pod is not deleted, and leaves its mysqld running for the test to inspect.

import { execFile } from "node:child_process";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { renderWaitForDrainShellFunction } from "../../src/agent/init/stop-signal.ts";
import type { Instance } from "./agent-instance.ts";

export async function runDirectoryOf(instance: Instance): Promise<string> {
  const [row] = await instance.sql("SELECT @@pid_file file");
  return dirname(String(row?.file));
}

/**
 * Calls the preStop hook, then runs what mysqld.sh runs on SIGTERM. Returns the logged result. Pass
 * `runDirectory` if root cannot log in to ask for it.
 */
export async function drain(instance: Instance, runDirectory?: string): Promise<string> {
  runDirectory ??= await runDirectoryOf(instance);
  const since = instance.lines.length;
  await (await fetch(await instance.url("/drain"))).text();
  const script = `${renderWaitForDrainShellFunction(runDirectory)}\nawait_drain`;
  await promisify(execFile)("/bin/sh", ["-c", script], { timeout: 60_000 });
  const drained = instance.lines.slice(since).find(({ msg }) => msg === "drained");
  if (drained === undefined) throw new Error(`${instance.pod} was not drained`);
  return String(drained.result);
}
