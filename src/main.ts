// The entry point: parses the command line, runs the chosen role, turns signals into an abort and
// the outcome into an exit code.
//
// Exit codes:
//   0  finished, or stopped by a signal
//   1  failed; a restart may help
//   2  invalid command line
//   3  a backup command failed permanently; a retry does not help
//
// Each role is imported on demand, so the operator never loads mysql2.

import { readFileSync } from "node:fs";
import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { PERMANENT_FAILURE } from "./api/agent/pod-paths.ts";
import { setBackgroundTimer, systemClock } from "./base/clock.ts";
import { abortReason, describeError, TerminalError } from "./base/errors.ts";
import { createLogger, type Logger } from "./base/log.ts";
import { type Command, type OfflineCommand, parseCommandLine, UsageError } from "./cli/config.ts";

const FAILED = 1;
const USAGE = 2;
/** After this long the process exits even if a finished role has left handles open. */
const EXIT_GRACE_MS = 250;

exitWhenIdle(await main());

/**
 * process.exit() waits for V8's background compilers, and deadlocks if one of them is waiting for a
 * garbage collection (seen with Node.js 26). So the process normally ends when its event loop is
 * empty, and process.exit() is called only after the compilers have had time to finish.
 */
function exitWhenIdle(code: number): void {
  process.exitCode = code;
  disableCompilers();
  setBackgroundTimer(EXIT_GRACE_MS, () => process.exit(code));
}

function disableCompilers(): void {
  for (const flag of ["--no-opt", "--no-maglev", "--no-sparkplug"]) setFlagsFromString(flag);
}

async function main(): Promise<number> {
  let command: Command;
  try {
    command = parseCommandLine({ args: process.argv.slice(2), env: process.env, readFile });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return USAGE;
  }
  if (command.type === "print") {
    process.stdout.write(`${command.text}\n`);
    return 0;
  }
  const { logLevel: level, logFormat: format } = command.config;
  const write = (line: string) => void process.stderr.write(`${line}\n`);
  const log = createLogger({ level, format, write, clock: systemClock });
  if (command.type === "backupList" || command.type === "backupExtract") {
    return await runOfflineCommand(command, log);
  }
  try {
    await run(command, log, abortOnSignals(log));
    return 0;
  } catch (error) {
    log.error(`${command.type} failed`, { err: describeError(error) });
    return command.type === "backup" && error instanceof TerminalError ? PERMANENT_FAILURE : FAILED;
  }
}

/** Prints the result on stdout, and progress and a failure's cause on stderr. */
async function runOfflineCommand(command: OfflineCommand, log: Logger): Promise<number> {
  const { runOffline } = await import("./run-offline.ts");
  try {
    const text = await runOffline(command, { log, clock: systemClock }, abortOnSignals(log));
    process.stdout.on("error", () => {}); // a reader such as `head` may close the pipe early
    // Wait for the write: exiting earlier would truncate the output for a slow reader.
    const error = await new Promise((resolve) => process.stdout.write(`${text}\n`, resolve));
    return error ? FAILED : 0;
  } catch (error) {
    process.stderr.write(`Error: ${describeError(error)}\n`);
    return FAILED;
  }
}

type Role = Exclude<Command, { type: "print" } | OfflineCommand>;

async function run(command: Role, log: Logger, signal: AbortSignal): Promise<void> {
  exitOnUncaughtErrors(log);
  const clock = systemClock;
  const env = process.env;
  if (command.type === "operator") {
    const { runOperator } = await import("./run-operator.ts");
    return await runOperator(command.config, { log, clock, env }, signal);
  }
  if (command.type === "backup") {
    const { runBackup } = await import("./run-backup.ts");
    return await runBackup(command.verb, { ...command.config, env }, { log, clock }, signal);
  }
  // An agent needs little CPU, but runs in every MySQL Pod. Without V8's compilers it uses 12 MB
  // less. The settings for all roles are in deploy/Dockerfile.
  disableCompilers();
  const { runAgent, runAgentInit } = await import("./run-agent.ts");
  const config = { ...command.config, env };
  if (command.type === "agentInit") return await runAgentInit(config, { log, clock });
  await runAgent(config, { log, clock }, signal);
}

/** The first SIGTERM or SIGINT starts a graceful shutdown. The second one exits at once. */
function abortOnSignals(log: Logger): AbortSignal {
  const controller = new AbortController();
  for (const name of ["SIGTERM", "SIGINT"] as const) {
    process.on(name, () => {
      if (controller.signal.aborted) process.exit(FAILED);
      log.info("stopping", { signal: name });
      controller.abort(abortReason(name));
    });
  }
  return controller.signal;
}

/** An uncaught error is a bug and leaves the process in an unknown state, so it exits. */
function exitOnUncaughtErrors(log: Logger): void {
  for (const name of ["uncaughtException", "unhandledRejection"] as const) {
    process.on(name, (error: unknown) => {
      const stack = error instanceof Error ? error.stack : undefined;
      log.error("unexpected error", { kind: name, err: describeError(error), stack });
      process.exit(FAILED);
    });
  }
}

function readFile(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
    throw new UsageError(`Cannot read ${path}: ${describeError(error)}`, { cause: error });
  }
}
