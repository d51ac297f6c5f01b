// `kubectl mysql ARGS` in a namespace, as kubectl runs it.

import { dirname } from "node:path";
import process from "node:process";
import { kubectlArgv, type Result, run, type RunOptions } from "./kubectl.ts";

export function runPlugin(
  namespace: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Result> {
  const [program = "", ...flags] = kubectlArgv();
  const path = `PATH=${dirname(program)}:${process.env["PATH"]}`;
  const plugin = [process.execPath, "src/commands/kubectl-mysql.ts", ...flags, "-n", namespace];
  return run(["env", path, ...plugin, ...args], options);
}
