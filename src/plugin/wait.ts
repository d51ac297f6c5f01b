// `--wait` and `--timeout`: polls until the operator has carried out a command's request.

import process from "node:process";
import { type Clock, systemClock } from "../base/clock.ts";
import { parseDurationMs } from "../base/duration.ts";
import { CommandLineError } from "./cli/command.ts";
import { wrap } from "./cli/wrap.ts";
import { isTransient, KubectlError } from "./kubectl.ts";

export type Progress = { readonly state: "done" | "failed" | "waiting"; readonly message: string };
export type WaitIo = {
  readonly clock: Pick<Clock, "monotonic" | "sleep">;
  readonly progress: (line: string) => void;
};
/** `remedy` says what the user can do if the request has not succeeded. */
type Request = { readonly subject: string; readonly remedy: string; readonly read: () => Progress };

const POLL_INTERVAL_MS = 2_000;

export const WAIT_FLAGS = {
  wait: { help: "Wait for the result, and exit with 1 unless it is a success" },
  timeout: { value: "DURATION", help: "How long to wait (default: 30m); 0 sets no limit" },
} as const;

export const WAIT_IO: WaitIo = {
  clock: systemClock,
  progress: (line) => process.stderr.write(`${wrap(line)}\n`),
};

/**
 * Checks the timeout before a request is sent. The returned function resolves to the message of the
 * success, or throws a KubectlError.
 * @throws CommandLineError
 */
export function prepareWait(
  { clock, progress }: WaitIo,
  timeout = "30m",
): (request: Request) => Promise<string> {
  const timeoutMs = parseDurationMs(timeout);
  if (timeoutMs === undefined) {
    throw new CommandLineError(`--timeout: "${timeout}" is not a duration such as 90s or 1h30m`);
  }
  return async ({ read, remedy, subject }) => {
    const deadline = clock.monotonic() + (timeoutMs || Infinity);
    for (let shown = "";; await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal)) {
      const { message, state } = orWaiting(read);
      if (state === "done") return message;
      if (state === "failed" || clock.monotonic() >= deadline) {
        const limit = state === "failed" ? "" : ` within ${timeout}`;
        throw new KubectlError(wrap(`${subject} has not finished${limit}: ${message}\n${remedy}`));
      }
      if (message !== shown) progress(shown = message);
    }
  };
}

function orWaiting(read: () => Progress): Progress {
  try {
    return read();
  } catch (error) {
    if (!isTransient(error)) throw error;
    return { state: "waiting", message: error.message };
  }
}
