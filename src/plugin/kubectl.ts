// Runs the user's kubectl, with its contexts and permissions. Its errors are passed on unchanged,
// so the user sees which permission is missing.

import { spawn, spawnSync } from "node:child_process";
import { createInterface } from "node:readline";
import { type StreamingProcess, watchProcess } from "../mysql/pipe.ts";

/** kubectl failed. The message is kubectl's error output. */
export class KubectlError extends Error {
  override readonly name = "KubectlError";
  readonly code = "KUBECTL";
}

const MAX_OUTPUT_BYTES = 64 << 20;

export class Kubectl {
  readonly #flags: readonly string[];

  /** `flags`, such as --namespace and --context, are passed to every call. */
  constructor(flags: readonly string[]) {
    this.#flags = flags;
  }

  /** Runs kubectl and returns its standard output. @throws KubectlError */
  run(args: readonly string[], input = ""): string {
    const { error, status, stderr, stdout } = spawnSync("kubectl", [...this.#flags, ...args], {
      input,
      encoding: "utf8",
      maxBuffer: MAX_OUTPUT_BYTES,
    });
    if (error !== undefined) throw new KubectlError(`cannot start kubectl: ${error.message}`);
    if (status !== 0) {
      throw new KubectlError(stderr.trim() || `kubectl ${args[0]}: exit code ${status}`);
    }
    return stdout;
  }

  /** @throws KubectlError */
  get<T>(...args: readonly string[]): T {
    return JSON.parse(this.run(["get", ...args, "--output=json"]));
  }

  /**
   * Starts kubectl, for input or output that is too large for memory. It is stopped when a line of
   * its error output matches `fatalLine`, because `kubectl exec` hangs for a minute if its program
   * exits while much input is unread.
   */
  start(args: readonly string[], fatalLine?: RegExp): StreamingProcess {
    const child = spawn("kubectl", [...this.#flags, ...args], { stdio: "pipe" });
    createInterface({ input: child.stderr }).on("line", (line) => {
      if (fatalLine?.test(line)) child.kill();
    });
    return watchProcess(child);
  }

  /** Runs kubectl attached to the terminal and returns its exit code. */
  runInteractive(args: readonly string[]): number {
    return spawnSync("kubectl", [...this.#flags, ...args], { stdio: "inherit" }).status ?? 1;
  }
}
