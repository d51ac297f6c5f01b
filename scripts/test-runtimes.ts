// The programs that run test files, besides plain Node.js.

import type { Runtime } from "./test-files.ts";

/** For the tests that open thousands of connections to mysqld. */
export const FAST_TLS: Runtime = {
  name: "node",
  argv: ["node", "--import=./scripts/fast-tls-preload.ts"],
};
export const DENO: Runtime = {
  name: "deno",
  argv: ["deno", "run", "-A", "--quiet", "--preload", "scripts/deno-tap-preload.ts"],
};
/** The oldest Node.js that `engines` in package.json accepts. */
export const OLDEST_NODE: Runtime = {
  name: "oldest-node",
  argv: ["node_modules/node-oldest-linux-x64/bin/node"],
};
