// Preloaded with --import. Prints the URL of each module that the process resolves.

import { registerHooks } from "node:module";
import process from "node:process";

registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context);
    process.stdout.write(`${resolved.url}\n`);
    return resolved;
  },
});
