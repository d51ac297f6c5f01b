// The program that the mysqlsh tests run: the stand-in, or a real MySQL Shell where REAL_MYSQLSH names one.
import { type ChildProcess, execFile, type ExecFileException } from "node:child_process";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const STAND_IN = join(dirname(fileURLToPath(import.meta.url)), "../../fixtures/mysqlsh/main.ts");
const REAL = process.env.REAL_MYSQLSH ?? "";
const RUN_LIMIT_MS = 150_000;

/** The program and what comes before its arguments. */
export const PROGRAM: readonly [string, ...string[]] = REAL === ""
  ? [process.execPath, STAND_IN]
  : [REAL];

/** Test options that skip the test, with a reason, when a real MySQL Shell is used. */
export function standInOnly(needs: string): { skip?: string } {
  return REAL === "" ? {} : { skip: `not with a real MySQL Shell: needs ${needs}` };
}

export interface Outcome {
  exitCode: number;
  stdout: string;
  stderr: string;
}

export interface RunOptions {
  stdin?: string;
  env?: Record<string, string>;
  /** SIGKILL after so many bytes of output, after this text, or when this has come true. */
  killAfterBytes?: number;
  killAfterText?: RegExp;
  killWhen?: Promise<void>;
}

/** Runs the program to its end; `folder` is where a real one keeps its files. */
export async function runProgram(
  args: string[],
  folder: string,
  options: RunOptions,
): Promise<Outcome> {
  const [file, ...first] = PROGRAM;
  const { NODE_COMPILE_CACHE } = process.env;
  const own = REAL === ""
    ? { NODE_COMPILE_CACHE }
    : { HOME: folder, MYSQLSH_USER_CONFIG_HOME: folder };
  let child: ChildProcess | undefined;
  const ended = new Promise<Outcome>((resolve) => {
    child = execFile(
      file,
      [...first, ...args],
      {
        env: { PATH: process.env.PATH ?? "", ...own, ...options.env },
        timeout: RUN_LIMIT_MS,
        maxBuffer: options.killAfterBytes ?? 1 << 20,
        killSignal: "SIGKILL",
      },
      (error, stdout, stderr) => resolve({ exitCode: exitCodeOf(error), stdout, stderr }),
    );
    let said = "";
    child.stderr!.on("data", (chunk: string) => {
      said += chunk;
      if (options.killAfterText?.test(said)) child?.kill("SIGKILL");
    });
    child.stdin!.on("error", () => {});
    child.stdin!.end(options.stdin ?? "");
  });
  const [result] = await Promise.all([
    ended,
    options.killWhen?.then(() => child?.kill("SIGKILL")),
  ]);
  return result;
}

function exitCodeOf(error: ExecFileException | null): number {
  if (error === null) return 0;
  const cut = String(error.code) === "ERR_CHILD_PROCESS_STDIO_MAXBUFFER";
  if (error.signal === "SIGKILL" || cut) return -9;
  return typeof error.code === "number" ? error.code : -1;
}
