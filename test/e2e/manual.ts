// Reads the code blocks of the user manual, and runs them as a reader would.

import { spawn } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import process from "node:process";

const ROOT = resolve(import.meta.dirname, "../..");
const LIMIT_MS = 900_000;

/** The only line that no test runs: the command that runs the tests. */
const EXEMPT_LINE = /^\.\/scripts\/test\.sh /;

export type Block = {
  /** The page and the heading's anchor, such as `deploy/docs/operations.md#scale`. */
  readonly section: string;
  readonly language: string;
  readonly text: string;
};

export type ShellOptions = {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** The script is interrupted, as with Ctrl-C, once it has printed this. */
  readonly until?: string;
  /** Runs before that interruption, with the output so far. */
  readonly meanwhile?: (output: string) => Promise<void>;
  /** The exit code that the interrupted script must have. Default: any. */
  readonly interruptedCode?: number;
  /** A command that runs bash. */
  readonly within?: readonly string[];
  readonly limitMs?: number;
};

export function parseBlocks(page: string, markdown: string): Block[] {
  const blocks: Block[] = [];
  let anchor = "";
  // A fenced block is matched as a whole, so a comment inside it is not taken for a heading.
  for (const match of markdown.matchAll(/^#+ ([^\n]*)$|^ *```(\w*)\n(.*?)\n *```$/gms)) {
    const [, heading, language = "", text = ""] = match;
    if (heading === undefined) blocks.push({ section: `${page}#${anchor}`, language, text });
    else anchor = heading.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-");
  }
  return blocks;
}

/** The blocks of the READMEs and the task pages. The benchmarks page lists methods, not tasks. */
export function manualBlocks(): Block[] {
  return globSync(["README.md", "scripts/README.md", "deploy/docs/*.md"], { cwd: ROOT })
    .filter((page) => basename(page) !== "benchmarks.md")
    .flatMap((page) => parseBlocks(page, readFileSync(join(ROOT, page), "utf8")));
}

function commandsOf({ text }: Block): string {
  return text.split("\n").filter((line) => !EXEMPT_LINE.test(line)).join("\n");
}

/** The sections that have a command which a test must run. */
export function sectionsWithCommands(blocks: readonly Block[]): string[] {
  const runnable = blocks.filter((block) => block.language === "sh" && commandsOf(block) !== "");
  return [...new Set(runnable.map(({ section }) => section))];
}

/** A section as one script. Its YAML is applied or merged as deploy/docs/README.md describes. */
export function scriptOf(section: string): string {
  const steps = manualBlocks().filter((block) => block.section === section).map((block) => {
    if (block.language === "sh") return commandsOf(block);
    if (block.language !== "yaml") return "";
    const command = block.text.startsWith("spec:")
      ? "kubectl patch mysqlcluster main --type merge --patch-file /dev/stdin"
      : "kubectl apply -f -";
    return `${command} <<'MANIFEST'\n${block.text}\nMANIFEST`;
  });
  if (steps.length === 0) throw new Error(`the manual has no code in ${section}`);
  return steps.join("\n");
}

/** Runs a script in bash and returns its output. @throws with the output if any command fails */
export function shell(script: string, options: ShellOptions = {}): Promise<string> {
  const { cwd = ROOT, interruptedCode, limitMs = LIMIT_MS, meanwhile, until, within = [] } =
    options;
  const [file = "", ...args] = [...within, "bash", "-e", "-o", "pipefail", "-c", script];
  const child = spawn(file, args, {
    cwd,
    env: { ...process.env, ...options.env },
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const signalGroup = (signal: string) => child.pid && process.kill(-child.pid, signal);
  let limit = setTimeout(signalGroup, limitMs, "SIGKILL");
  let output = "";
  let interruption: Promise<void> | undefined;
  const interrupt = async (): Promise<void> => {
    clearTimeout(limit);
    try {
      await meanwhile?.(output);
    } finally {
      limit = setTimeout(signalGroup, limitMs, "SIGKILL").unref();
      signalGroup("SIGINT");
    }
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      output += chunk;
      if (interruption !== undefined || until === undefined || !output.includes(until)) return;
      interruption = interrupt();
      interruption.catch(() => {}); // reported when the script has ended
    });
  }
  return new Promise((done, fail) =>
    child.on("close", (code) => {
      clearTimeout(limit);
      const isExpected = interruption === undefined
        ? until === undefined && code === 0
        : interruptedCode === undefined || code === interruptedCode;
      const end = (): void => {
        if (isExpected) done(output);
        else fail(new Error(`${script}\nexited with ${code}: ${output.slice(-2000)}`));
      };
      Promise.resolve(interruption).then(end, fail);
    })
  );
}
