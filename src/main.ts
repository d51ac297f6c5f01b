// The entry point: parses the command line, runs the chosen command, and sets the exit code.
// SIGTERM and SIGINT abort the command.
//
// Exit codes:
//   0  finished, or stopped by a signal
//   1  failed; a restart may help
//   2  invalid command line
//   3  a backup command failed permanently; a retry does not help
//   4  `agent init` did not get the configuration that --config-hash identifies
//
// Each command's code is imported on demand, so the operator never loads the mysql2 driver.

import { readFileSync } from "node:fs";
import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { preferSpeed } from "./commands/prefer-speed.ts";
import {
  FOREIGN_VOLUME_EXIT_CODE,
  PERMANENT_FAILURE_EXIT_CODE,
  STALE_CONFIG_EXIT_CODE,
} from "./api/agent/pod-paths.ts";
import { setUnrefTimer, systemClock } from "./base/clock.ts";
import {
  codeOf,
  createAbortError,
  describeError,
  ForeignVolumeError,
  StaleConfigError,
  TerminalError,
} from "./base/errors.ts";
import { createLogger, type Logger } from "./base/log.ts";
import {
  type OfflineBackupCommand,
  parseCommandLine,
  type ParsedCommand,
  UsageError,
} from "./commands/config.ts";

const EXIT_CODE_FAILURE = 1;
const EXIT_CODE_USAGE = 2;
/**
 * After a command ends, open handles get this long to close before the process is forced to exit.
 */
const FORCED_EXIT_DELAY_MS = 250;

exitWhenIdle(await main());

/**
 * Lets the process end by itself when its event loop is empty. process.exit() is only a delayed
 * fallback, because calling it at once can deadlock (seen with Node.js 26). It waits for V8's
 * compiler threads, which may in turn be waiting for the main thread to collect garbage.
 */
function exitWhenIdle(code: number): void {
  process.exitCode = code;
  disableCompilers();
  setUnrefTimer(FORCED_EXIT_DELAY_MS, () => process.exit(code));
}

function disableCompilers(): void {
  for (const flag of ["--no-opt", "--no-maglev", "--no-sparkplug"]) setFlagsFromString(flag);
}

async function main(): Promise<number> {
  let command: ParsedCommand;
  try {
    command = parseCommandLine({ args: process.argv.slice(2), env: process.env, readFile });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return EXIT_CODE_USAGE;
  }
  if (command.type === "print") {
    process.stdout.write(`${command.text}\n`);
    return 0;
  }
  const { logLevel: level, logFormat: format } = command.config;
  const write = (line: string) => void process.stderr.write(`${line}\n`);
  const log = createLogger({ level, format, write, clock: systemClock });
  if (
    command.type === "backupList" || command.type === "backupChanges" ||
    command.type === "backupExtract"
  ) {
    return await runOfflineCommand(command, log);
  }
  try {
    await run(command, log, abortOnSignals(log));
    return 0;
  } catch (error) {
    if (error instanceof ForeignVolumeError) {
      write(error.message); // the Cluster's status quotes this line
      return FOREIGN_VOLUME_EXIT_CODE;
    }
    log.error(`${command.type} failed`, { err: describeError(error) });
    if (error instanceof StaleConfigError) return STALE_CONFIG_EXIT_CODE;
    return (command.type === "backup" || command.type === "copy") && error instanceof TerminalError
      ? PERMANENT_FAILURE_EXIT_CODE
      : EXIT_CODE_FAILURE;
  }
}

/** Runs the command. Its result goes to stdout. Progress and errors go to stderr. */
async function runOfflineCommand(command: OfflineBackupCommand, log: Logger): Promise<number> {
  const { runOfflineBackupCommand } = await import("./commands/backup/offline.ts");
  try {
    const text = await runOfflineBackupCommand(
      command,
      { log, clock: systemClock, env: process.env },
      abortOnSignals(log),
    );
    process.stdout.on("error", () => {}); // a reader such as `head` may close the pipe early
    // Wait for the write: exiting earlier would truncate the output for a slow reader.
    const error = await new Promise((resolve) => process.stdout.write(`${text}\n`, resolve));
    return error ? EXIT_CODE_FAILURE : 0;
  } catch (error) {
    process.stderr.write(`Error: ${describeError(error)}\n`);
    return EXIT_CODE_FAILURE;
  }
}

type InClusterCommand = Exclude<ParsedCommand, { type: "print" } | OfflineBackupCommand>;

async function run(command: InClusterCommand, log: Logger, signal: AbortSignal): Promise<void> {
  exitOnUncaughtErrors(log);
  const clock = systemClock;
  const env = process.env;
  if (command.type === "operator") {
    const { runOperator } = await import("./commands/operator/run.ts");
    return await runOperator(command.config, { log, clock, env }, signal);
  }
  if (command.type === "backup") {
    const { runBackupSubcommand } = await import("./commands/backup/run.ts");
    if (["create", "dump", "load"].includes(command.verb)) preferSpeed();
    return await runBackupSubcommand(
      command.verb,
      { ...command.config, env },
      { log, clock },
      signal,
    );
  }
  if (command.type === "copy") {
    const { runCopy } = await import("./commands/migration/copy.ts");
    preferSpeed();
    return await runCopy({ ...command.config, env, log, clock }, signal);
  }
  if (command.type === "verify") {
    const { runVerify } = await import("./commands/verify.ts");
    return await runVerify({ ...command.config, env, log, clock }, signal);
  }
  if (command.type === "agentInit") {
    const { runAgentInit } = await import("./commands/agent/init.ts");
    return await runAgentInit(command.config, { log, clock }, signal);
  }
  const { runAgent } = await import("./commands/agent/run.ts");
  // Disable V8's JIT compilers to save memory in every MySQL Pod. This must follow the import,
  // because V8 rejects the image's compile cache once a flag has changed. The Node.js options that
  // apply to every command are in deploy/Dockerfile.
  disableCompilers();
  await runAgent({ ...command.config, env }, { log, clock }, signal);
}

/** The first SIGTERM or SIGINT starts a graceful shutdown. The second one exits at once. */
function abortOnSignals(log: Logger): AbortSignal {
  const controller = new AbortController();
  for (const name of ["SIGTERM", "SIGINT"] as const) {
    process.on(name, () => {
      if (controller.signal.aborted) process.exit(EXIT_CODE_FAILURE);
      log.info("stopping", { signal: name });
      controller.abort(createAbortError(name));
    });
  }
  return controller.signal;
}

/** Exits on an uncaught error, because such a bug leaves the process in an unknown state. */
function exitOnUncaughtErrors(log: Logger): void {
  for (const name of ["uncaughtException", "unhandledRejection"] as const) {
    process.on(name, (error: unknown) => {
      const stack = error instanceof Error ? error.stack : undefined;
      log.error("unexpected error", { kind: name, err: describeError(error), stack });
      process.exit(EXIT_CODE_FAILURE);
    });
  }
}

function readFile(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (codeOf(error) === "ENOENT") return undefined;
    throw new UsageError(`Cannot read ${path}: ${describeError(error)}`, { cause: error });
  }
}
