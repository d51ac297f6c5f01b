// The plugin's questions in a real pseudo-terminal, which util-linux's `script` supplies. A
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
const QUESTION = /\[y\/N\]/;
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
const [UNDO, APPROVE, STOP] = COMMANDS;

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

  await t.test(`${runtime}: in a terminal, a no or Ctrl-C changes nothing`, async (t) => {
    for (const { line, warning } of COMMANDS) {
      for (const [keys, code] of [["n\n", 1], ["\x03", 130]] as const) {
        const run = start(t, `${plugin} ${line}`);
        await run.see(QUESTION);
        run.type(keys);
        t.match(await run.result, { code, screen: warning, writes: /^$/ }, line);
      }
    }
  });

  await t.test(`${runtime}: only a yes answers the question`, async (t) => {
    for (const [answer, writes] of [["", ""], ["yes, but", ""], [" YES ", "annotate"]]) {
      const run = start(t, `${plugin} ${APPROVE.line}`);
      await run.see(QUESTION);
      run.type(`${answer}\n`);
      t.equal((await run.result).writes, writes, `"${answer}"`);
    }
  });

  await t.test(`${runtime}: with --yes, nothing asks`, async (t) => {
    for (const { line, write } of COMMANDS) {
      const { code, screen, writes } = await start(t, `${plugin} ${line} --yes`).result;
      t.strictSame([code, writes, QUESTION.test(screen)], [0, write, false], line);
    }
  });

  await t.test(`${runtime}: without a terminal, discarding data needs --yes`, async (t) => {
    const forms = [
      [(command: string) => `echo n | ${command}`, false],
      [(command: string) => `echo y | ${command}`, true],
      [(command: string) => `${command} | tee log`, true],
    ] as const;
    for (const [form, hasTerminal] of forms) {
      const resultOf = (line: string) =>
        start(t, form(`${plugin} ${line}`), { hasTerminal }).result;
      const refusal = await resultOf(UNDO.line);
      t.match(refusal, { code: 1, screen: UNDO.warning, writes: /^$/ }, form(UNDO.line));
      t.match(refusal.screen, /add --yes/);
      for (const { line, write } of [APPROVE, STOP]) {
        t.match(await resultOf(line), { code: 0, writes: write }, form(line));
      }
    }
  });
}
