// Runs a child process with an argument array, an explicit environment, a timeout and an output
// limit, and never through a shell.
//
// On a timeout or an abort the program gets SIGINT, and SIGKILL much later. SIGINT comes first
// because it lets MySQL Shell finish its metadata updates. Any other signal would stop MySQL Shell
// in the middle of a group change.

import { rm, stat } from "node:fs/promises";
import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import type { Clock } from "../base/clock.ts";

/** One run of a program. Nothing in `args` or `env` may be secret: both are readable in /proc. */
export type ExecRequest = {
  readonly file: string;
  readonly args: readonly string[];
  /** The program's complete environment. Nothing is inherited. */
  readonly env: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly cwd?: string;
  /** The program gets SIGINT after this long. */
  readonly timeoutMs: number;
  /** The program gets SIGKILL this long after SIGINT. */
  readonly killAfterMs: number;
};

/**
 * The outcome of running a program. The exit code `code` is null if a signal killed the program, or
 * if the program could not be started (see `error`).
 */
export type ExecResult = {
  readonly code: number | null;
  readonly signal: string | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly timedOut: boolean;
  readonly error?: Error;
};

/** Runs a program until it exits, and never throws. An abort is treated like a timeout. */
export type Exec = (request: ExecRequest, signal: AbortSignal) => Promise<ExecResult>;

const STDOUT_LIMIT_BYTES = 16 << 20;
export const STDERR_LIMIT_BYTES = 64 << 10;

/** Collects output up to a limit, so that a program cannot exhaust this process's memory. */
export class BoundedTextBuffer {
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  readonly #limit: number;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(chunk: Uint8Array): void {
    const remaining = this.#limit - this.#bytes;
    if (remaining <= 0) return;
    this.#chunks.push(chunk.subarray(0, remaining));
    this.#bytes += Math.min(remaining, chunk.byteLength);
  }

  toString(): string {
    return Buffer.concat(this.#chunks).toString("utf8");
  }
}

/**
 * Sends a signal to the child process. It avoids child.kill(), because Deno treats the child as
 * exited as soon as that method is called. Deno would then skip a later SIGKILL and lose the exit
 * code.
 */
function sendSignal(child: ChildProcess, name: "SIGINT" | "SIGKILL"): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(child.pid, name);
  } catch {
    // The process has just exited; its "close" event has the result.
  }
}

/** Creates an Exec that spawns real processes. */
export function createExec(clock: Clock): Exec {
  return (request, signal) =>
    new Promise((resolve) => {
      const stdout = new BoundedTextBuffer(STDOUT_LIMIT_BYTES);
      const stderr = new BoundedTextBuffer(STDERR_LIMIT_BYTES);
      const child = spawn(request.file, [...request.args], {
        env: { ...request.env },
        cwd: request.cwd,
        shell: false,
        stdio: [request.stdin === undefined ? "ignore" : "pipe", "pipe", "pipe"],
      });
      let timedOut = false;
      let cancelTimer = clock.setTimer(request.timeoutMs, () => {
        timedOut = true;
        interrupt();
      });
      const interrupt = (): void => {
        cancelTimer();
        sendSignal(child, "SIGINT");
        cancelTimer = clock.setTimer(request.killAfterMs, () => sendSignal(child, "SIGKILL"));
      };
      const finish = (end: Pick<ExecResult, "code" | "signal" | "error">): void => {
        cancelTimer();
        signal.removeEventListener("abort", interrupt);
        resolve({ ...end, stdout: String(stdout), stderr: String(stderr), timedOut });
      };
      child.stdout?.on("data", (chunk: Uint8Array) => stdout.add(chunk));
      child.stderr?.on("data", (chunk: Uint8Array) => stderr.add(chunk));
      child.once("error", (error) => finish({ code: null, signal: null, error }));
      child.once("close", (code, name) => finish({ code, signal: name }));
      // Ignore EPIPE from a program that does not read its input. Its exit code shows any failure.
      child.stdin?.on("error", () => {});
      child.stdin?.end(request.stdin);
      if (signal.aborted) interrupt();
      else signal.addEventListener("abort", interrupt, { once: true });
    });
}

const MAX_LOG_BYTES = 1 << 20;

/**
 * Wraps `exec` to limit the size of MySQL Shell's log, `file`. Before each run, the log is deleted
 * if it is too large. The log grows with every failure, and could fill the memory-backed volume
 * that also holds mysqld's socket. No information is lost, because the agent logs the same
 * messages.
 */
export function withLogFileSizeLimit(exec: Exec, file: string): Exec {
  return async (request, signal) => {
    const size = await stat(file).then((found) => found.size, () => 0); // may not exist yet
    if (size > MAX_LOG_BYTES) await rm(file, { force: true });
    return await exec(request, signal);
  };
}
