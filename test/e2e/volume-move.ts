// What the tests of `kubectl mysql move-volumes` share.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import { PROVISIONER } from "../../fixtures/kubernetes/provisioner-decide.ts";
import type { PersistentVolumeClaim } from "../../src/api/kinds.ts";
import type { Database } from "./database.ts";
import { apply, kubectl, kubectlArgv, kubectlJson, run } from "./kubectl.ts";

export async function createStorageClass(
  t: Test,
  name: string,
  provisioner = PROVISIONER,
): Promise<void> {
  await apply({
    ...{ apiVersion: "storage.k8s.io/v1", kind: "StorageClass", metadata: { name } },
    ...{ provisioner, volumeBindingMode: "WaitForFirstConsumer" },
    allowVolumeExpansion: true,
  });
  t.teardown(() => kubectl(["delete", "storageclass", name]));
}

export const volumes = (storage: string, storageClassName?: string) => ({
  volumeClaimTemplate: { spec: { resources: { requests: { storage } }, storageClassName } },
});

/** The three members' claims, each as "CLASS CAPACITY UID". */
export async function describeClaims({ name, namespace }: Database): Promise<string[]> {
  const names = [0, 1, 2].map((ordinal) => `data-${name}-${ordinal}`);
  const { items } = await kubectlJson<{ items: PersistentVolumeClaim[] }>(
    ["-n", namespace, "get", "pvc", ...names],
  );
  return items.map(({ metadata, spec, status }) => {
    const identity = metadata.deletionTimestamp ? "deleted" : metadata.uid;
    return `${spec.storageClassName} ${status?.capacity?.["storage"]} ${identity}`;
  });
}

const MAX_RUNS = 20;

/** Runs kubectl, and kills its caller after a write that no earlier run has sent. */
const killingKubectl = (program: string, log: string) => `#!/bin/bash
'${program}' "$@" || exit
write=$(grep -v -iE 'dry.?run|/verify=' <<<"$*" | grep -oE '(create|annotate|patch) .*|delete (job|--raw .*)') || exit 0
grep -qxF "$write" '${log}' && exit 0
echo "$write" >>'${log}'
kill -KILL $PPID
`;

/** Kills the command after each of its writes, and repeats it until it ends. Returns the writes. */
export async function moveWithKills(
  t: Test,
  { name, namespace }: Database,
  afterKill: (write: string) => Promise<void>,
): Promise<string[]> {
  const [program = "", ...flags] = kubectlArgv();
  const folder = t.testdir({ writes: "" });
  const log = join(folder, "writes");
  writeFileSync(join(folder, "kubectl"), killingKubectl(program, log), { mode: 0o755 });
  const command = [
    ...["env", `PATH=${folder}:${process.env["PATH"]}`, process.execPath],
    ...["src/commands/kubectl-mysql.ts", ...flags, "-n", namespace],
    ...["move-volumes", name, "--yes"],
  ];
  const writes = () => readFileSync(log, "utf8").trim().split("\n");
  let result = await run(command, { limitMs: 600_000 });
  for (let runs = 1; result.status === 128 && runs < MAX_RUNS; runs++) {
    const last = writes().at(-1) ?? "";
    t.equal(writes().length, runs, `killed after ${last}`);
    await afterKill(last);
    result = await run(command, { limitMs: 600_000 });
  }
  t.equal(result.status, 0, "the last run finishes", { stderr: result.stderr });
  return writes();
}
