// Runs one benchmark client as a child process, reads its output (see driver.ts) and reads its
// resource usage from /proc. If the client times out or exits, the error includes the end of its
// stderr.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { cpuSeconds, residentMb } from "./usage.ts";

const TIMEOUT_MS = 300_000;

export type ClientCommand = {
  name: string;
  argv: readonly [string, ...string[]];
  env: Record<string, string>;
};

export class ClientProcess {
  readonly name: string;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #exited: Promise<void>;
  readonly #lines: string[] = [];
  #errors = "";
  #wake = (): void => {};
  #ended = false;

  constructor({ name, argv, env }: ClientCommand) {
    this.name = name;
    // With --pdeathsig the kernel kills the client when this process dies, even if it is stopped.
    const args = ["--pdeathsig", "KILL", "--", ...argv];
    this.#child = spawn("setpriv", args, { env: { ...process.env, ...env } });
    this.#child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#errors = (this.#errors + text).slice(-2000);
    });
    createInterface({ input: this.#child.stdout }).on("line", (line) => {
      this.#lines.push(line);
      this.#wake();
    });
    this.#exited = new Promise((resolve) => {
      this.#child.once("close", () => {
        this.#ended = true;
        this.#wake();
        resolve();
      });
      this.#child.once("error", (error) => this.#errors += error.message);
    });
  }

  /** Waits for the next line, which must start with `word`, and returns the rest of it. */
  async expect(word: string): Promise<string> {
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    while (true) {
      const line = this.#lines.shift();
      if (line !== undefined) {
        const [first, ...rest] = line.split(" ");
        if (first === word) return rest.join(" ");
        throw this.#failed(`said "${line}"`, word);
      }
      if (this.#ended) throw this.#failed("ended", word);
      if (timeout.aborted) throw this.#failed(`said nothing for ${TIMEOUT_MS / 1000} s`, word);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        timeout.addEventListener("abort", () => resolve(), { once: true });
      });
    }
  }

  command(line: string): void {
    this.#child.stdin.write(line + "\n");
  }

  /** Stops or resumes the process. */
  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    this.#child.kill(signal);
  }

  /** The CPU time used so far. */
  cpuSeconds(): number {
    return cpuSeconds(this.#child.pid ?? 0);
  }

  /** The peak resident memory. */
  peakMb(): number {
    return residentMb(this.#child.pid ?? 0).most;
  }

  /** Lets the client exit normally, so that Node.js writes its compile cache. */
  async end(): Promise<void> {
    this.#child.stdin.end();
    const killer = setTimeout(() => this.#child.kill("SIGKILL"), 10_000);
    await this.#exited;
    clearTimeout(killer);
  }

  #failed(what: string, word: string): Error {
    return new Error(`${this.name} ${what} instead of "${word}"\n${this.#errors}`);
  }
}
