#!/usr/bin/env node
// The entry point of the installed npm package. It picks the operator or the kubectl plugin by the
// name it was called with. Node.js does not strip types from files under node_modules, so a load
// hook does that here. In a checkout, run src/main.ts instead.

import { readFileSync } from "node:fs";
import { registerHooks, stripTypeScriptTypes } from "node:module";
import { basename } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

const sourceRoot = new URL(".", import.meta.url).href;

// Suppresses the ExperimentalWarning that stripTypeScriptTypes would print on every run.
const { emitWarning } = process;
process.emitWarning = (warning, ...rest) => {
  if (!String(warning).includes("stripTypeScriptTypes")) emitWarning(warning, ...rest);
};
registerHooks({
  load(url, context, next) {
    if (!url.startsWith(sourceRoot) || !url.endsWith(".ts")) return next(url, context);
    const source = stripTypeScriptTypes(readFileSync(fileURLToPath(url), "utf8"));
    return { format: "module", source, shortCircuit: true };
  },
});
await import(
  basename(process.argv[1]).startsWith("kubectl-") ? "./commands/kubectl-mysql.ts" : "./main.ts"
);
