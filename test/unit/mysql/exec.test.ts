// Real child processes that exit, are missing, write too much output, or ignore SIGINT.

import { readdirSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { systemClock } from "../../../src/base/clock.ts";
import { buildPingCommand, parsePingResult } from "../../../src/mysql/admin.ts";
import { createExec, type ExecRequest, withLogFileSizeLimit } from "../../../src/mysql/exec.ts";

const exec = createExec(systemClock);
const NEVER = new AbortController().signal;

function sh(script: string, changes: Partial<ExecRequest> = {}): ExecRequest {
  const base = { env: { PATH: "/usr/bin:/bin" }, timeoutMs: 30_000, killAfterMs: 30_000 };
  return { file: "/bin/sh", args: ["-c", script], ...base, ...changes };
}

t.test("exec() returns output and exit code", async (t) => {
  const result = await exec(sh("echo out; echo err >&2; exit 3"), NEVER);
  t.match(result, { code: 3, signal: null, stdout: "out\n", stderr: "err\n", timedOut: false });
});

t.test("exec() passes the given environment and input, and inherits no variable", async (t) => {
  process.env["EXEC_TEST_SECRET"] = "inherited";
  t.teardown(() => delete process.env["EXEC_TEST_SECRET"]);
  const request = sh("env | sort; cat", { env: { PATH: "/usr/bin:/bin", A: "1" }, stdin: "input" });
  const { stdout } = await exec(request, NEVER);
  // The test runner adds variables of its own to every child, so they are not compared as a whole.
  const lines = stdout.split("\n");
  t.ok(lines.includes("A=1") && lines.includes("PATH=/usr/bin:/bin"), "what was given");
  t.equal(lines.at(-1), "input");
  t.notMatch(stdout, /EXEC_TEST_SECRET/, "nothing of the parent's");
});

t.test("exec() reports a missing program as an error without an exit code", async (t) => {
  const result = await exec({ ...sh(""), file: "/no/such/program" }, NEVER);
  t.match(result, { code: null, error: /ENOENT/ });
});

t.test("exec() truncates output at its limit", async (t) => {
  const result = await exec(sh("head -c 100000 /dev/zero >&2"), NEVER);
  t.equal(result.stderr.length, 64 << 10);
});

t.test("exec() sends SIGINT on timeout", async (t) => {
  const script = "trap 'echo finished; exit 0' INT; while :; do sleep 0.1; done";
  const result = await exec(sh(script, { timeoutMs: 300 }), NEVER);
  t.match(result, { code: 0, stdout: "finished\n", timedOut: true });
});

t.test("exec() kills a process that ignores SIGINT", async (t) => {
  const script = "trap '' INT; while :; do sleep 0.1; done";
  const result = await exec(sh(script, { timeoutMs: 200, killAfterMs: 200 }), NEVER);
  t.match(result, { code: null, signal: "SIGKILL", timedOut: true });
});

t.test("exec() sends SIGINT when it is aborted", async (t) => {
  const result = await exec(sh("exec sleep 60"), AbortSignal.abort());
  t.match(result, { code: null, signal: "SIGINT", timedOut: false });
});

const PINGS: readonly [name: string, code: number, stderr: string, state: string][] = [
  ["the server answers", 0, "", "alive"],
  ["the server denies access", 0, "mysqladmin: ... Access denied for user", "alive"],
  [
    "nothing listens on the port",
    1,
    "error: 'Can't connect to MySQL server on '127.0.0.1:3306' (111)'",
    "down",
  ],
  ["the connection is lost", 1, "ERROR 2013 (HY000): Lost connection", "down"],
  [
    "authentication needs a secure connection",
    1,
    "ERROR 2061 (HY000): Authentication plugin ...",
    "unusable",
  ],
];

for (const [name, code, stderr, state] of PINGS) {
  t.test(`parsePingResult() when ${name}`, (t) => {
    const result = { code, signal: null, stdout: "", stderr, timedOut: false };
    t.equal(parsePingResult(result), state);
    t.end();
  });
}

t.test("buildPingCommand() puts no password in arguments or environment", (t) => {
  const places = { file: "mysqladmin", optionFile: "/run/client.cnf", path: "/usr/bin" };
  const { args, env } = buildPingCommand({ host: "127.0.0.1", port: 3306 }, places);
  t.equal(args[0], "--defaults-file=/run/client.cnf");
  t.notMatch(JSON.stringify([args, env]), /password|PWD/i);
  t.end();
});

t.test("withLogFileSizeLimit() keeps a log from filling the memory volume", async (t) => {
  const folder = t.testdir({ short: "x".repeat(1000), long: "x".repeat(2 << 20) });
  const ended = { code: 0, signal: null, stdout: "", stderr: "", timedOut: false };
  for (const name of ["short", "long", "missing"]) {
    const exec = withLogFileSizeLimit(() => Promise.resolve(ended), `${folder}/${name}`);
    t.equal(await exec({} as ExecRequest, new AbortController().signal), ended, name);
  }
  t.strictSame(readdirSync(folder), ["short"]);
});
