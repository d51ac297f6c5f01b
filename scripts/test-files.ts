// Runs test files, a few at a time and each in its own process, and counts their results.

import { spawn } from "node:child_process";
import { join, resolve as resolvePath } from "node:path";
import { performance } from "node:perf_hooks";
import process from "node:process";
import { failuresOf } from "./tap-failures.ts";
import { retryReason } from "./test-retries.ts";
import type { Time } from "./test-times.ts";

export type Count = { passed: number; failed: number };
export type Runtime = { readonly name: string; readonly argv: readonly string[] };
export type Environment = Readonly<Record<string, string>>;
export type Files = {
  readonly files: readonly string[];
  readonly runtime: Runtime;
  /** How many files run at a time. */
  readonly jobs: number;
  readonly limitSeconds: number;
  readonly env?: Environment;
};

export const NODE: Runtime = { name: "node", argv: ["node"] };

/** Files that passed only on a retry, each with its first failure and the reason for the retry. */
export const flaky: string[] = [];
/** The failures to repeat at the end of the run. */
export const failures: string[] = [];
/** The duration of every file that ran. */
export const times: Time[] = [];

/** How much of the output of a failed shared process is printed. */
const LAST_CHARACTERS = 8_000;

type RunOptions = {
  readonly quiet?: boolean;
  readonly limitMs?: number;
  readonly env?: Environment;
};
type Ended = { code: number; signal?: string | null; output: string };

/** Runs a program until it exits, and returns its exit code and output. */
export function run(argv: readonly string[], options: RunOptions = {}): Promise<Ended> {
  const { quiet = false, limitMs, env } = options;
  const [file = "", ...args] = argv;
  return new Promise((resolve) => {
    const stdio = ["ignore", "pipe", quiet ? "pipe" : "inherit"] as const;
    const limits = { timeout: limitMs, killSignal: "SIGKILL" } as const;
    const child = spawn(file, args, {
      stdio: [...stdio],
      ...limits,
      env: { ...process.env, ...env },
    });
    let output = "";
    const collect = (chunk: Buffer) => {
      output += chunk;
      if (!quiet) process.stdout.write(chunk);
    };
    child.stdout?.on("data", collect);
    child.stderr?.on("data", collect);
    child.on("error", (error) => {
      process.stderr.write(`cannot start ${file}: ${error.message}\n`);
      resolve({ code: 127, output });
    });
    child.on("close", (code, signal) => resolve({ code: code ?? 1, signal, output }));
  });
}

/** Runs a program as one test, which passes if the exit code is 0. */
export async function command(
  name: string,
  argv: readonly string[],
  env: Environment = {},
): Promise<Count> {
  const { code } = await run(argv, { env });
  process.stdout.write(`${code === 0 ? "ok" : "not ok"} - ${name}\n`);
  return code === 0 ? { passed: 1, failed: 0 } : failed([], `${name}: exit code ${code}`);
}

export async function runFiles(files: Files): Promise<Count> {
  const left = [...files.files];
  const total: Count = { passed: 0, failed: 0 };
  const work = async () => {
    for (let file = left.shift(); file !== undefined; file = left.shift()) {
      add(total, await runFile(file, files));
    }
  };
  await Promise.all(Array.from({ length: files.jobs }, work));
  return total;
}

/**
 * Runs the files in one process, which takes a tenth of the time. There is no second try. Pass
 * globs, because tap names a test's temporary folder after the whole command line.
 */
export async function runTogether(files: Omit<Files, "jobs">): Promise<Count> {
  const argv = [join(import.meta.dirname, "test-together.ts"), ...files.files];
  const together = await attempt(argv, files.files.join(" "), files);
  // The output has tens of thousands of lines, and the closing lines repeat each failed assertion.
  if (!together.isGood) process.stdout.write(`${together.output.slice(-LAST_CHARACTERS)}\n`);
  return countOf(together);
}

async function runFile(file: string, files: Files): Promise<Count> {
  const first = await attempt([file], file, files);
  if (first.isGood) return countOf(first);
  process.stdout.write(first.output);
  const reason = retryReason({ ...first, file, runtime: files.runtime.name });
  if (reason === undefined) return countOf(first);
  const second = await attempt([file], file, files);
  const firstFailures = first.reported.length > 0 ? first.reported : [first.end];
  if (second.isGood) flaky.push(`${firstFailures.join("\n")}\n    retried because ${reason}`);
  else {
    process.stdout.write(second.output);
    failures.push(...firstFailures.map((text) => `(first try) ${text}`));
  }
  return countOf(second);
}

/** Counts a file's last try, and records its failures for the closing lines. */
function countOf(last: Attempt): Count {
  if (last.isGood) return { passed: last.passed, failed: 0 };
  failed(last.reported, last.end);
  return { passed: last.passed, failed: Math.max(1, last.failed) };
}

type Attempt = Count & {
  readonly isGood: boolean;
  /** The failed assertions. Empty if the process died before it reported any. */
  readonly reported: readonly string[];
  /** How the process ended. */
  readonly end: string;
  readonly output: string;
  readonly signal?: string | null | undefined;
};

/** Runs one test process, and prints and returns its result. */
async function attempt(
  argv: readonly string[],
  name: string,
  files: Omit<Files, "jobs">,
): Promise<Attempt> {
  const { env, limitSeconds, runtime } = files;
  const start = performance.now();
  const { code, output, signal } = await run([...runtime.argv, ...argv], {
    quiet: true,
    limitMs: limitSeconds * 1000,
    env: {
      ...env,
      TAP_TIMEOUT: String(limitSeconds - 20), // tap times out first, and reports where it hung
      // The compile cache halves the run time of a small file.
      NODE_COMPILE_CACHE: resolvePath("node_modules/.cache/compiled"),
    },
  });
  const seconds = (performance.now() - start) / 1000;
  const [, pass, fail] = /^# \{ total: \d+(?:, pass: (\d+))?(?:, fail: (\d+))?/m.exec(output) ?? [];
  const label = `${runtime.name} ${name}`;
  times.push({ name: label, seconds });
  const isGood = code === 0 && pass !== undefined;
  const line = `${label}: ${pass ?? 0} in ${seconds.toFixed(0)} s`;
  process.stdout.write(`${isGood ? "ok" : "not ok"} - ${line}\n`);
  return {
    passed: Number(pass ?? 0),
    failed: Number(fail ?? 1),
    isGood,
    reported: isGood ? [] : failuresOf(output, label),
    end: `${label}: ${signal ?? `exit code ${code}`}`,
    output,
    signal,
  };
}

/**
 * Records one failure for the closing lines: the `reported` texts, or `fallback` if there are none.
 */
export function failed(reported: readonly string[], fallback: string): Count {
  if (reported.length === 0) process.stdout.write(`not ok - ${fallback}\n`);
  failures.push(...reported.length > 0 ? reported : [fallback]);
  return { passed: 0, failed: 1 };
}

export function add(total: Count, count: Count): void {
  total.passed += count.passed;
  total.failed += count.failed;
}
