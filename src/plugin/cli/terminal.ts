// Asks the user for confirmation, and prints results.

import { closeSync, constants, openSync, readFileSync, readSync, writeFileSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Writable } from "node:stream";
import { systemClock } from "../../base/clock.ts";
import type { PluginCommandResult } from "./command.ts";

/** Shows the question, and resolves to true if the user agrees. */
export type Confirm = (question: string) => Promise<boolean>;

/** Shows what a command is about to do, and resolves to false if the user cancels it. */
export type LastWarning = (warning: string, question: string) => Promise<boolean>;

const CANCEL_SECONDS = 20;
const READS_PER_SECOND = 5;

/** Returns undefined if the input or the output is not a terminal. */
export function terminalConfirm(): Confirm | undefined {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return undefined;
  return async (question) => isYes(await askInTerminal(`${question} [y/N] `));
}

/**
 * The rule for every command that discards data, which first shows what goes. Resolves to the
 * reason why the command must end without a change, or to undefined if the user consents.
 */
export async function findLackOfConsent(
  yes: boolean | undefined,
  confirm: Confirm | undefined,
  question: string,
): Promise<string | undefined> {
  if (yes) return undefined;
  if (!confirm) return "Nothing was changed. To continue without a terminal, add --yes.";
  return await confirm(question) ? undefined : "Cancelled. Nothing was changed.";
}

/**
 * For commands that scripts may run without --yes. If the command is piped, it cannot insist on an
 * answer, so it waits for an objection. Returns undefined without a controlling terminal.
 */
export function terminalWarning(): LastWarning | undefined {
  const confirm = terminalConfirm();
  if (confirm) return (warning, question) => confirm(`${warning}\n${question}`);
  try {
    closeSync(openSync("/dev/tty", constants.O_WRONLY));
    return waitForObjection;
  } catch {
    return undefined;
  }
}

/** Any typed text but a yes cancels. The end of the input does not. */
async function waitForObjection(warning: string): Promise<boolean> {
  const remedy = isInForeground()
    ? "press Ctrl-C, or type n and Enter"
    : `run kill ${process.pid}, or press Ctrl-C in the foreground`;
  const text = `${warning}\nContinuing in ${CANCEL_SECONDS} s (--yes skips this wait). ` +
    `To cancel, ${remedy}.\n`;
  writeFileSync("/dev/tty", text);
  if (!process.stderr.isTTY) await print(process.stderr, `${warning}\n`);
  const terminal = openSync("/dev/tty", constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    // A deadline would pass while the job is suspended with Ctrl-Z, so the reads are counted.
    for (let reads = 0; reads < CANCEL_SECONDS * READS_PER_SECOND; reads++) {
      await systemClock.sleep(1000 / READS_PER_SECOND, new AbortController().signal);
      const answer = isInForeground() ? readTypedText(terminal) : "";
      if (answer !== "") return isYes(answer);
    }
    return true;
  } finally {
    closeSync(terminal);
  }
}

/**
 * A background job, as under `timeout`, is stopped by SIGTTIN if it reads the terminal. False if
 * the system has no /proc.
 */
function isInForeground(): boolean {
  try {
    const stat = readFileSync("/proc/self/stat", "utf8");
    const [, , group, , , terminalGroup] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return group === terminalGroup;
  } catch {
    return false;
  }
}

function readTypedText(terminal: number): string {
  const buffer = Buffer.alloc(1024);
  try {
    return buffer.toString("utf8", 0, readSync(terminal, buffer)).trim();
  } catch {
    return ""; // nothing is typed yet, or the terminal is closed
  }
}

const isYes = (answer: string): boolean => /^y(es)?$/i.test(answer.trim());

/** Reads one line from the terminal. The end of the input counts as an empty answer. */
async function askInTerminal(question: string): Promise<string> {
  process.stdout.write(question);
  const lines = createInterface({ input: process.stdin });
  const { value = "" } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return value;
}

/** Resolves to false if the reader, such as `head`, has closed the pipe. */
export function print(stream: Writable, text: string): Promise<boolean> {
  if (text === "") return Promise.resolve(true);
  if (stream.listenerCount("error") === 0) stream.on("error", () => {}); // the callback gets it too
  return new Promise((resolve, reject) =>
    stream.write(
      text,
      (error) => error && Reflect.get(error, "code") !== "EPIPE" ? reject(error) : resolve(!error),
    )
  );
}

export async function formatResult(
  { data, text }: PluginCommandResult,
  output: unknown,
): Promise<string> {
  if (data === undefined || output === undefined) return text;
  if (output === "json") return `${JSON.stringify(data, undefined, 2)}\n`;
  // Kubernetes tools read YAML 1.1, in which a bare OFF is a boolean.
  return (await import("yaml")).stringify(data, { version: "1.1", aliasDuplicateObjects: false });
}
