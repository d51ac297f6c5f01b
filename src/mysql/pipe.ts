// Runs a child process whose input or output is too large for memory, and streams it. Like exec.ts,
// it uses an argument array and an explicit environment, and never a shell.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import type { Readable, Writable } from "node:stream";
import { BoundedTextBuffer, type ExecRequest, STDERR_LIMIT_BYTES } from "./exec.ts";

export type ProgramExit = { readonly code: number | null; readonly stderr: string };

export type StreamingProcess = {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /**
   * Resolves when the program exits, and never rejects. `code` is null if the program was killed or
   * could not be started.
   */
  readonly end: Promise<ProgramExit>;
};

/**
 * Starts a program, and kills it when `signal` is aborted. Never put secrets in `args` or `env`.
 */
export function spawnStreamingProcess(
  { args, env, file }: Pick<ExecRequest, "args" | "env" | "file">,
  signal: AbortSignal,
): StreamingProcess {
  const child = spawn(file, [...args], { env: { ...env }, shell: false, stdio: "pipe" });
  const program = watchProcess(child);
  const kill = (): unknown => child.kill("SIGKILL");
  const end = program.end.finally(() => signal.removeEventListener("abort", kill));
  if (signal.aborted) kill();
  else signal.addEventListener("abort", kill, { once: true });
  return { ...program, end };
}

/** Collects the exit code and the error output of a process that was just started. */
export function watchProcess(child: ChildProcessWithoutNullStreams): StreamingProcess {
  const stderr = new BoundedTextBuffer(STDERR_LIMIT_BYTES);
  child.stderr.on("data", (chunk: Uint8Array) => stderr.add(chunk));
  const end = new Promise<ProgramExit>((resolve) => {
    child.once("error", (error) => resolve({ code: null, stderr: error.message }));
    child.once("close", (code) => resolve({ code, stderr: String(stderr) }));
  });
  return { stdin: child.stdin, stdout: child.stdout, end };
}
