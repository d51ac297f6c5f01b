// Asks the user for confirmation, and prints results.

import process from "node:process";
import { createInterface } from "node:readline";
import type { Writable } from "node:stream";
import type { PluginCommandResult } from "./command.ts";

/** Shows the question, and resolves to true if the user agrees. */
export type Confirm = (question: string) => Promise<boolean>;

/** Returns undefined if the input or the output is not a terminal. An abort counts as a no. */
export function terminalConfirm(signal?: AbortSignal): Confirm | undefined {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return undefined;
  return async (question) => isYes(await askInTerminal(`${question} [y/N] `, signal));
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

const isYes = (answer: string): boolean => /^y(es)?$/i.test(answer.trim());

/** Reads one line from the terminal. The end of the input counts as an empty answer. */
async function askInTerminal(question: string, signal: AbortSignal | undefined): Promise<string> {
  process.stdout.write(question);
  const lines = createInterface({ input: process.stdin, signal });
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
