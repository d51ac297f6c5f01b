// The entry point of the kubectl plugin: `kubectl mysql` runs the program kubectl-mysql.

import process from "node:process";
import { DumpError } from "../mysql/dump/error.ts";
import type { UndoJobs } from "../plugin/archive/io.ts";
import { CommandLineError } from "../plugin/cli/command.ts";
import { parseCommandLine } from "../plugin/cli/parse.ts";
import { formatResult, print } from "../plugin/cli/terminal.ts";
import { PLUGIN_COMMANDS } from "../plugin/commands.ts";
import { complete, COMPLETE_ARGUMENT } from "../plugin/completion.ts";
import { Kubectl, KubectlError } from "../plugin/kubectl.ts";
import type { VolumeMoveChecks } from "../plugin/volumes/steps.ts";

const loadUndoJobs = (): Promise<UndoJobs> => import("../controllers/undo/jobs.ts");
const loadVolumeMoveChecks = (): Promise<VolumeMoveChecks> =>
  import("../controllers/cluster/volume-move-checks.ts");

/** The code of other layers and features that commands receive with their flags. */
const WIRING = { loadUndoJobs, loadVolumeMoveChecks, verifyCommand: PLUGIN_COMMANDS["verify"] };

async function main(argv: readonly string[]): Promise<number> {
  if (argv[0] === COMPLETE_ARGUMENT) {
    process.stdout.write(complete(PLUGIN_COMMANDS, argv.slice(1), (flags) => new Kubectl(flags)));
    return 0;
  }
  const parsed = parseCommandLine(PLUGIN_COMMANDS, argv);
  if ("help" in parsed) {
    await print(process.stdout, parsed.help);
    return 0;
  }
  const { args, command, flags, kubectlFlags } = parsed;
  const result = await command.run(new Kubectl(kubectlFlags), args, { ...flags, ...WIRING });
  const stream = result.code && !result.isResult ? process.stderr : process.stdout;
  await print(stream, await formatResult(result, flags["output"]));
  return result.code ?? 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  const isUsage = error instanceof CommandLineError;
  if (!(isUsage || error instanceof KubectlError || error instanceof DumpError)) throw error;
  process.stderr.write(`${isUsage ? "error: " : ""}${error.message}\n`);
  process.exitCode = isUsage ? 2 : 1;
}
