// Runs during the build of the minimal image. It loads the operator, records which modules the
// runtime resolves, and copies those source files and npm packages to a folder.
//
// Usage: operator-code.ts OUT, in the folder with src and node_modules.

import { chmodSync, cpSync, globSync, readdirSync, statSync } from "node:fs";
import { registerHooks } from "node:module";
import { join, relative, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";

const [out] = process.argv.splice(2, Infinity, "version");
if (out === undefined) throw new Error("usage: operator-code.ts OUT");

const paths = new Set(["LICENSE", "package.json"]);
registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context);
    if (resolved.url.startsWith("file:")) {
      const path = relative(".", fileURLToPath(resolved.url));
      // A package is copied whole, with its license and the files that it loads on demand.
      paths.add(/^node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? path);
    }
    return resolved;
  },
});
// main.ts runs the command `version`. It imports the operator only for the command `operator`, and
// the operator imports only the selected features, whose entry files are in its folder.
for (const entry of [...globSync("src/commands/operator/**/*.ts"), "src/main.ts"]) {
  await import(pathToFileURL(resolve(entry)).href);
}

for (const path of paths) cpSync(path, join(out, path), { recursive: true });
// The runtime is the image's only program, so the packages' own commands lose their execute bit.
for (const name of readdirSync(out, { recursive: true, encoding: "utf8" })) {
  chmodSync(join(out, name), statSync(join(out, name)).isDirectory() ? 0o755 : 0o644);
}
