// The plugin's last warning in a real pseudo-terminal, which util-linux's `script` supplies. A
// stand-in for kubectl serves one Cluster, and records every write.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";
import { waitFor } from "../e2e/wait.ts";

t.setTimeout(600_000);
const TIMEOUT_MS = 120_000;
const WAITING = /Continuing in 20 s/;
const CLUSTER = {
  metadata: { name: "main", namespace: "db" },
  spec: {
    volumeClaimTemplate: {},
    archive: { storageProvider: { persistentVolumeClaim: { claimName: "logs" } } },
  },
  status: {
    plans: [{
      hash: "abc",
      action: "Reclone",
      seed: "",
      members: [{ name: "main-1", fate: "Differs" }],
    }],
  },
};
const KUBECTL = `#!/bin/sh
case "$1 $2" in
  "get mysqlclusters"*) echo '${JSON.stringify(CLUSTER)}' ;;
  get*) echo "(Forbidden)" >&2; exit 1 ;;
  *) cat >input; echo "$1" >>writes; echo kind/name created ;;
esac
`;
const COMMANDS = [
  { line: "undo main 2m --in-place", warning: /all later writes .* discarded/, write: "create" },
  { line: "plan approve main abc", warning: /replaces the data of main-1/, write: "annotate" },
  { line: "stop main --wait=false", warning: /database is unavailable/, write: "patch" },
] as const;
const [UNDO, APPROVE] = COMMANDS;

/** Starts a bash script in a session of its own. */
function start(t: Test, script: string, { hasTerminal = true } = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "plugin-terminal-"));
  writeFileSync(join(cwd, "kubectl"), KUBECTL, { mode: 0o755 });
  writeFileSync(join(cwd, "writes"), "");
  writeFileSync(join(cwd, "run"), `set -o pipefail\n${script}\n`);
  const [program, args] = hasTerminal
    ? ["script", ["-qec", "exec bash run", "/dev/null"]]
    : ["bash", ["run"]];
  const env = { ...process.env, PATH: `${cwd}:${process.env["PATH"]}`, SHELL: "/bin/sh" };
  const child = spawn(program, args, { cwd, env, detached: true, timeout: TIMEOUT_MS });
  t.teardown(() => {
    child.kill();
    rmSync(cwd, { recursive: true });
  });
  let screen = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => screen += text);
  const read = (file: string): string => readFileSync(join(cwd, file), "utf8").trim();
  return {
    read,
    type: (text: string) => child.stdin.write(text),
    async see(pattern: RegExp): Promise<string[]> {
      await waitFor(String(pattern), TIMEOUT_MS, async () => pattern.test(screen) || screen);
      return pattern.exec(screen) ?? [];
    },
    result: once(child, "close").then(([code]) => ({ code, screen, writes: read("writes") })),
  };
}

const RUNTIMES = {
  "Node.js": process.execPath,
  "Deno": `${resolve("node_modules/.bin/deno")} run -A -q`,
};

for (const [runtime, program] of Object.entries(RUNTIMES)) {
  const plugin = `${program} ${resolve("src/commands/kubectl-mysql.ts")}`;

  await t.test(`${runtime}: cancelling a piped command changes nothing`, async (t) => {
    for (const { line, warning } of COMMANDS) {
      for (const [keys, code] of [["\nn\n", 1], ["\x03", 130]] as const) {
        const run = start(t, `${plugin} ${line} 2>errors | tee log`);
        await run.see(WAITING);
        run.type(keys);
        t.match(await run.result, { code, screen: warning, writes: /^$/ }, line);
      }
    }
    const gtid = "3e11fa47-71ca-11e1-9e33-c80aa9429562:5";
    const run = start(t, `echo ${gtid} | ${plugin} undo main - --in-place`);
    run.type("n\n");
    t.match(await run.result, { code: 1, screen: gtid, writes: /^$/ }, "GTIDs from a pipe");
  });

  await t.test(`${runtime}: with --yes or without a terminal, nothing waits`, async (t) => {
    for (const { line, write } of COMMANDS) {
      const withYes = start(t, `${plugin} ${line} --yes | tee log`);
      const detached = start(t, `${plugin} ${line} | tee log`, { hasTerminal: false });
      for (const { code, screen, writes } of [await withYes.result, await detached.result]) {
        t.strictSame([code, writes, WAITING.test(screen)], [0, write, false], line);
      }
    }
  });

  await t.test(`${runtime}: an unattended script continues, also in the background`, async (t) => {
    const piped = start(t, `${plugin} ${UNDO.line} 2>errors | tee log`);
    const wrapped = start(t, `timeout 100 ${plugin} ${APPROVE.line} | tee log`);
    const job = start(t, `set -m; ${plugin} ${UNDO.line} >log & wait $!`);
    await piped.see(WAITING);
    t.equal(piped.read("writes"), "", "nothing is written during the wait");
    piped.type("\x04");
    t.match(await piped.result, { code: 0, writes: UNDO.write });
    t.match(piped.read("errors"), UNDO.warning, "a log has the warning too");
    t.match(piped.read("log"), /^kind\/name created/);
    t.match(await wrapped.result, { code: 0, writes: APPROVE.write });
    t.match(wrapped.read("log"), /^approved;[^]*Cost:/);
    t.match(await job.result, { code: 0, writes: UNDO.write });
  });

  await t.test(`${runtime}: a background job says how to cancel it`, async (t) => {
    const run = start(t, `timeout 100 ${plugin} ${UNDO.line} | tee log`);
    const [, pid] = await run.see(/run kill (\d+),/);
    process.kill(Number(pid));
    t.match(await run.result, { code: 143, writes: /^$/ });
  });

  await t.test(`${runtime}: only a yes answers the question, or ends the wait`, async (t) => {
    const rows = [["", "", ""], ["", "yes, but", ""], ["", " YES ", "annotate"], [
      "| cat",
      "y",
      "annotate",
    ]];
    for (const [pipe, answer, writes] of rows) {
      const run = start(t, `${plugin} ${APPROVE.line} ${pipe}`);
      await run.see(pipe ? WAITING : /Approve this plan\? \[y\/N\]/);
      run.type(`${answer}\n`);
      t.equal((await run.result).writes, writes, `"${answer}"`);
    }
  });
}
