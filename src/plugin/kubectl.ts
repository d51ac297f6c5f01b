// Runs the user's kubectl, with its contexts and permissions. Its errors are passed on unchanged,
// so the user sees which permission is missing.

import { spawn, spawnSync, type SpawnSyncOptions } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Duplex } from "node:stream";
import { BoundedTextBuffer, STDERR_LIMIT_BYTES } from "../mysql/exec.ts";

/** kubectl failed. The message is kubectl's error output. */
export class KubectlError extends Error {
  override readonly name = "KubectlError";
  readonly code = "KUBECTL";
  /** What kubectl had written to its standard output. It is private, so that no log shows it. */
  readonly #output: string;

  constructor(message?: string, output = "") {
    super(message);
    this.#output = output;
  }

  get output(): string {
    return this.#output;
  }
}

/** True if a repeated read may succeed. */
export function isTransient(error: unknown): error is KubectlError {
  return error instanceof KubectlError &&
    !/\((NotFound|Forbidden|Unauthorized)\)/.test(error.message);
}

/** For reads that a command can do without. `notShown` collects the errors. */
export function createOptionalReader(): {
  readonly notShown: readonly string[];
  readonly optional: <T>(what: string, read: () => T) => T | undefined;
} {
  const notShown: string[] = [];
  return {
    notShown,
    optional(what, read) {
      try {
        return read();
      } catch (error) {
        if (!(error instanceof KubectlError)) throw error;
        notShown.push(`${what} not shown: ${error.message}`);
        return undefined;
      }
    },
  };
}

const MAX_OUTPUT_BYTES = 64 << 20;

export class Kubectl {
  readonly #flags: readonly string[];
  readonly #timeoutMs: number;

  /** `flags`, such as --namespace and --context, are passed to every call. */
  constructor(flags: readonly string[], timeoutMs = 0) {
    this.#flags = flags;
    this.#timeoutMs = timeoutMs;
  }

  /** Limits each call of `run`. kubectl's --request-timeout does not limit a command in a Pod. */
  withTimeout(timeoutMs: number): Kubectl {
    return new Kubectl(this.#flags, timeoutMs);
  }

  /** Runs kubectl and returns its standard output. @throws KubectlError */
  run(args: readonly string[], input = ""): string {
    const { error, status, stderr, stdout } = spawnSync("kubectl", [...this.#flags, ...args], {
      input,
      encoding: "utf8",
      maxBuffer: MAX_OUTPUT_BYTES,
      ...this.#timeoutMs > 0 && { timeout: this.#timeoutMs },
    });
    if (error !== undefined && "code" in error && error.code === "ETIMEDOUT") {
      throw new KubectlError(`no answer within ${this.#timeoutMs / 1000} s`, stdout);
    }
    if (error !== undefined) throw new KubectlError(`cannot start kubectl: ${error.message}`);
    if (status !== 0) {
      throw new KubectlError(stderr.trim() || `kubectl ${args[0]}: exit code ${status}`, stdout);
    }
    return stdout;
  }

  /** @throws KubectlError */
  get<T>(...args: readonly string[]): T {
    return JSON.parse(this.run(["get", ...args, "--output=json"]));
  }

  /** Starts kubectl, and returns its input and output. The stream fails when kubectl exits. */
  openStream(args: readonly string[]): Duplex {
    const child = spawn("kubectl", [...this.#flags, ...args], { stdio: "pipe" });
    const stderr = new BoundedTextBuffer(STDERR_LIMIT_BYTES);
    const stream = new Duplex({
      read: () => child.stdout.resume(),
      write: (chunk, _encoding, done) => child.stdin.write(chunk, () => done()),
    });
    const stop = (): void => {
      child.kill();
      child.stdout.destroy();
    };
    child.stdin.on("error", () => {}); // kubectl's own message gives the cause
    child.stdout.on("data", (chunk) => stream.push(chunk) || child.stdout.pause());
    child.stderr.on("data", (chunk) => stderr.add(chunk));
    child.on("error", (error) => stream.destroy(error));
    child.on(
      "close",
      () => stream.destroy(new KubectlError(String(stderr).trim() || "the connection is closed")),
    );
    return stream.on("finish", stop).on("close", stop);
  }

  /**
   * Passes each line of kubectl's output to `use`, until that returns false. Returns the exit code.
   * @throws KubectlError
   */
  async readLines(
    args: readonly string[],
    use: (line: string) => Promise<boolean>,
  ): Promise<number> {
    const child = spawn("kubectl", [...this.#flags, ...args], {
      stdio: ["inherit", "pipe", "inherit"],
    });
    const ended = new Promise<number>((resolve) => child.on("close", (code) => resolve(code ?? 1)));
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    await once(child, "spawn").catch((error: Error) => {
      throw new KubectlError(`cannot start kubectl: ${error.message}`);
    });
    for await (const line of lines) {
      if (await use(line)) continue;
      child.kill();
      return 0;
    }
    return await ended;
  }

  /** Runs kubectl attached to the terminal and returns its exit code. */
  runInteractive(args: readonly string[], input?: string): number {
    const options: SpawnSyncOptions = input === undefined
      ? { stdio: "inherit" }
      : { input, stdio: ["pipe", "inherit", "inherit"] };
    return spawnSync("kubectl", [...this.#flags, ...args], options).status ?? 1;
  }
}
