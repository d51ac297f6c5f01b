// Fills a compile cache as deploy/Dockerfile does, and checks that the commands can use it. V8
// silently rejects the cache if one of its flags changes before a module is loaded.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import process from "node:process";
import t from "tap";

const dockerfile = readFileSync("deploy/Dockerfile", "utf8").replaceAll("/app/", "./");
const directory = t.testdir();
const env = {
  HOME: directory,
  NODE_COMPILE_CACHE: directory,
  NODE_DEBUG_NATIVE: "COMPILE_CACHE",
  POD_NAME: "main-0",
  POD_NAMESPACE: "db",
  MYSQL_CLUSTER_NAME: "main",
};

function runInstruction(instruction: "RUN" | "ENTRYPOINT", ...more: string[]) {
  const start = `${instruction} ["/usr/local/bin/node"`;
  const line = dockerfile.split("\n").find((one) => one.startsWith(start)) ?? "";
  const [, ...args] = JSON.parse(line.slice(instruction.length));
  const options = { env, encoding: "utf8", timeout: 120_000, maxBuffer: 2 ** 26 } as const;
  return spawnSync(process.execPath, [...args, ...more], options);
}

t.equal(runInstruction("RUN").status, 0);

// Each command loads its code and then exits, because it has no settings and no kubeconfig.
for (const verb of ["init", "run"]) {
  const file = `commands/agent/${verb}.ts`;
  t.test(`agent ${verb}`, async (t) => {
    const lines = runInstruction("ENTRYPOINT", "agent", verb).stderr.split("\n");
    const accepted = lines.filter((line) => line.includes("was accepted")).join("\n");
    t.ok(accepted.includes(`src/${file}`), `${file} comes from the cache`);
    t.strictSame(lines.filter((line) => /was (rejected|not initialized)/.test(line)), []);
    t.equal(accepted.includes("/mysql2/"), verb === "run", "only `agent run` loads the driver");
  });
}
