// Pure: parses the output of MySQL Shell with --json=raw, which is one JSON object per line. An
// object with a key such as "info" or "error" is a message. Any other object is the call's result.
//
// The key "status" is ambiguous. It usually marks a message, but the result of `dba
// check-instance-configuration` also has it.
//
// An error message does not prove that the run failed, because successful runs can print them too.
// Only the exit code shows a failure.

import { isRecord, parseJson } from "../../base/json.ts";

export type ShellMessage = {
  readonly kind: "info" | "note" | "warning" | "error" | "status" | "prompt";
  readonly text: string;
};

export type ShellOutput = {
  readonly messages: readonly ShellMessage[];
  /** The call's result: the last JSON object in the output that is not a message. */
  readonly result?: Readonly<Record<string, unknown>>;
  /** Lines that are not JSON objects, kept for diagnosis. */
  readonly rest: readonly string[];
};

const MESSAGE_KINDS = ["info", "note", "warning", "error", "status", "prompt"] as const;

export function parseShellOutput(stdout: string): ShellOutput {
  const messages: ShellMessage[] = [];
  const rest: string[] = [];
  let result: Record<string, unknown> | undefined;
  for (const line of stdout.split("\n")) {
    if (line.trim() === "") continue;
    const object = parseJson(line);
    if (!isRecord(object)) {
      rest.push(line);
      continue;
    }
    const message = messageOf(object);
    if (message === undefined) result = object;
    else if (message.text.trim() !== "") messages.push(message);
  }
  return { messages, rest, ...(result === undefined ? {} : { result }) };
}

function messageOf(object: Record<string, unknown>): ShellMessage | undefined {
  const kind = MESSAGE_KINDS.find((word) => typeof object[word] === "string");
  if (kind === undefined) return undefined;
  const text = String(object[kind]);
  const alone = Object.keys(object).length === 1 || kind === "prompt" || "exceptionInfo" in object;
  const isResult = kind === "status" && (text === "ok" || text === "error");
  return alone && !isResult ? { kind, text } : undefined;
}
