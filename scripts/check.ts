// `npm run check`: the static checks. They are independent and run in parallel. The output of a
// check is printed only if it fails.

import { spawn } from "node:child_process";
import { performance } from "node:perf_hooks";
import process from "node:process";

const CHECKS: readonly { readonly name: string; readonly argv: readonly [string, ...string[]] }[] =
  [
    { name: "types", argv: ["tsc"] },
    { name: "format", argv: ["deno", "fmt", "--check", "--quiet"] },
    { name: "lint", argv: ["deno", "lint", "--quiet"] },
    { name: "generated files", argv: ["node", "scripts/generate-crds.ts", "--check"] },
    { name: "architecture", argv: ["node", "test/unit/architecture.test.ts"] },
    { name: "docs", argv: ["node", "test/unit/docs.test.ts"] },
    { name: "line limits", argv: ["node", "scripts/budgets.ts"] },
  ];

/**
 * Runs one check and prints its name, its duration and, on failure, its output. Resolves to whether
 * it passed.
 */
function run({ name, argv: [command, ...args] }: typeof CHECKS[number]): Promise<boolean> {
  const start = performance.now();
  return new Promise((resolve) => {
    const child = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    child.stdout.on("data", (chunk) => output += chunk);
    child.stderr.on("data", (chunk) => output += chunk);
    child.on("error", (error) => output += `cannot start ${command}: ${error.message}\n`);
    child.on("close", (code) => {
      const seconds = ((performance.now() - start) / 1000).toFixed(1);
      process.stdout.write(
        `${code === 0 ? "ok    " : "failed"} ${seconds.padStart(5)} s  ${name}\n`,
      );
      if (code !== 0) process.stdout.write(output);
      resolve(code === 0);
    });
  });
}

const passed = await Promise.all(CHECKS.map(run));
process.exitCode = passed.every(Boolean) ? 0 : 1;
