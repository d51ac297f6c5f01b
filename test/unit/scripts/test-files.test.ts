// How a failed file is counted, and which files get a second try. The runner is started in a
// separate process, because it prints other tests' output.

import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";
import { RETRIES, retryReason } from "../../../scripts/test-retries.ts";
import { closingLines } from "../../../scripts/test-summary.ts";
import { safety } from "../../safety.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const LISTED = "test/e2e/volumes.test.ts";
const UNLISTED = "test/e2e/chaos.test.ts";

/** A test file whose only assertion fails in its first `times` runs. */
const failing = (
  times: number,
  title = "it",
) => `import { appendFileSync, readFileSync } from "node:fs";
appendFileSync("tries", "x");
const isGood = readFileSync("tries").length > ${times};
process.stdout.write(\`TAP version 14\\n\${isGood ? "ok" : "not ok"} 1 - ${title}\\n1..1\\n\`);
process.stdout.write(\`# { total: 1, \${isGood ? "pass" : "fail"}: 1 }\\n\`);
process.exitCode = isGood ? 0 : 1;`;

function run(t: Test, how: string, file: string, source: string): unknown {
  const folder = t.testdir();
  mkdirSync(join(folder, dirname(file)), { recursive: true });
  writeFileSync(join(folder, file), source);
  const runtime = { name: "node", argv: [process.execPath] };
  const files = { files: [file], runtime, jobs: 1, limitSeconds: 60 };
  const program = `import { readFileSync, writeFileSync } from "node:fs";
    import { failures, flaky, ${how} } from "${ROOT}/scripts/test-files.ts";
    const { failed } = await ${how}(${JSON.stringify(files)});
    const tries = readFileSync("tries").length;
    const said = { tries, failed, repeated: failures.length, flaky: flaky.length };
    writeFileSync("said.json", JSON.stringify(said));`;
  // In a file, for Deno takes no module from its command line, and what it prints there is not only ours.
  writeFileSync(join(folder, "run.mjs"), program);
  execFileSync(process.execPath, ["run.mjs"], { cwd: folder, stdio: "ignore" });
  return JSON.parse(readFileSync(join(folder, "said.json"), "utf8"));
}

const PASSED = { tries: 1, failed: 0, repeated: 0, flaky: 0 };
const FAILED = { tries: 1, failed: 1, repeated: 1, flaky: 0 };
const RUNS: [name: string, how: string, file: string, source: string, expected: object][] = [
  ["an unlisted file gets no second try", "runFiles", UNLISTED, failing(1), FAILED],
  ["a listed file that fails once is flaky", "runFiles", LISTED, failing(1), {
    ...PASSED,
    tries: 2,
    flaky: 1,
  }],
  ["a listed file gets no third try", "runFiles", LISTED, failing(2), {
    ...FAILED,
    tries: 2,
    repeated: 2,
  }],
  ["a failed safety assertion is final", "runFiles", LISTED, failing(1, safety("it")), FAILED],
  ["a shared process passes", "runTogether", UNLISTED, failing(0), PASSED],
  ["a failure in a shared process is final", "runTogether", LISTED, failing(1), FAILED],
];

for (const [name, how, file, source, expected] of RUNS) {
  t.test(name, async (t) => t.strictSame(run(t, how, file, source), expected));
}

t.test("retryReason()", async (t) => {
  const isRetried = (failed: object) =>
    retryReason({ file: LISTED, runtime: "node", output: "", ...failed }) !== undefined;
  t.ok(isRetried({ output: `ok 1 - ${safety("a")}\nnot ok 2 - b` }), "a safety assertion held");
  t.notOk(isRetried({ output: `not ok 1 - b\n        not ok 7 - ${safety("a")}` }), "nested");
  const crash = { file: "test/contract/kube-soak.test.ts", runtime: "deno", signal: "SIGABRT" };
  t.ok(isRetried(crash), "Deno crashed");
  const file = "test/contract/kube-connections-real.test.ts";
  t.match(retryReason({ ...crash, file, output: "" }), /^Deno/, "also in a file with an entry");
  t.notOk(isRetried({ ...crash, output: "    not ok 1 - a" }), "after a failed assertion");
  t.notOk(isRetried({ ...crash, signal: "SIGKILL" }), "it ran into its timeout");
  t.notOk(isRetried({ ...crash, runtime: "node" }), "Node.js crashed");
  for (const { files } of RETRIES) t.ok(globSync(join(ROOT, files)).length > 0, `${files} exists`);
});

t.test("the closing lines count flaky files, and long fails on them", async (t) => {
  const result = { total: { passed: 5, failed: 0 }, failures: [], flaky: ["a"], isLong: false };
  t.strictSame(closingLines(result), {
    isPassed: true,
    text: "\nflaky: a\n\n5 passed, 0 failed, 1 flaky\n",
  });
  t.match(closingLines({ ...result, isLong: true }), {
    isPassed: false,
    text: /5 passed, 1 failed, 1 flaky\n$/,
  });
  t.notOk(closingLines({ ...result, total: { passed: 5, failed: 1 } }).isPassed);
  t.notOk(closingLines({ ...result, total: { passed: 0, failed: 0 } }).isPassed, "nothing ran");
});

t.test("no unit test starts a timeout on import, because all files load before the first runs", (t) => {
  const folder = resolve(ROOT, "test/unit");
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"));
  const early = files.filter((name) =>
    /^(const|let) .*AbortSignal\.timeout/m.test(readFileSync(join(folder, name), "utf8"))
  );
  t.strictSame(early, []);
  t.end();
});
