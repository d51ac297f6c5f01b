// `kubectl mysql move-volumes` is killed after each of its writes, and another member's Pod is
// deleted during a clone. The repeated command finishes, and no row is lost.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { manifest, waitUntilRight } from "../database.ts";
import { apply, kubectl, kubectlArgv, patchSpec, run } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { createStorageClass, describeClaims, volumes } from "../volume-move.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const LIMIT = { timeout: 1_800_000 };
const MAX_RUNS = 20;
t.setTimeout(LIMIT.timeout);

/** Runs kubectl, and kills its caller after a write that no earlier run has sent. */
const killingKubectl = (program: string, log: string) =>
  `#!/bin/bash
'${program}' "$@" || exit
write=$(grep -v -i 'dry.\\?run' <<<"$*" | grep -oE '(create|annotate) .*|delete (job|--raw .*)') || exit 0
grep -qxF "$write" '${log}' && exit 0
echo "$write" >>'${log}'
kill -KILL $PPID
`;

t.test("a move that is killed at each step", LIMIT, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "volume-kills"), name: "main" };
  const inNamespace = (...args: string[]) => kubectl(["-n", database.namespace, ...args]);
  const [program = "", ...flags] = kubectlArgv();
  const folder = t.testdir({ writes: "" });
  const log = join(folder, "writes");
  writeFileSync(join(folder, "kubectl"), killingKubectl(program, log), { mode: 0o755 });
  await createStorageClass(t, "killed");
  await apply(manifest(database, volumes("2Gi")));
  await waitUntilRight(database, 3, 300_000);
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });

  await patchSpec(database, volumes("1Gi", "killed"));
  const command = [
    ...["env", `PATH=${folder}:${process.env["PATH"]}`, process.execPath],
    ...["src/commands/kubectl-mysql.ts", ...flags, "-n", database.namespace],
    ...["move-volumes", "main", "--yes"],
  ];
  const writes = () => readFileSync(log, "utf8").trim().split("\n");
  let result = await run(command, { limitMs: 600_000 });
  for (let runs = 1; result.status === 128 && runs < MAX_RUNS; runs++) {
    const last = writes().at(-1) ?? "";
    t.equal(writes().length, runs, `killed after ${last}`);
    if (last.includes("main-2/eviction")) {
      await inNamespace("delete", "pod", "main-1", "--wait=false");
    }
    result = await run(command, { limitMs: 600_000 });
  }
  t.equal(result.status, 0, "the last run finishes", { stderr: result.stderr });
  t.equal(writes().filter((write) => /persistentvolumeclaims|eviction/.test(write)).length, 6);
  await waitUntilRight(database, 3, 300_000);
  t.match(await describeClaims(database), Array(3).fill(/^killed 1Gi /));
  const comparison = await runPlugin(database.namespace, ["verify", "main"], { limitMs: 300_000 });
  t.match(comparison.stdout, /^Equal: /m);
  await everyRowIsEverywhere(t, database, await writer.stop());
});
