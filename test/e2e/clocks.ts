// Gives each node of the local cluster its own wall clock, as far as mysqld and the operator can
// tell. The kubelets' clocks cannot be shifted. An agent relies on sharing its kubelet's clock, so
// only the simulation gives the agents different times.

import { execFile } from "node:child_process";
import { existsSync, globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "./kubectl.ts";
import { currentPaths, currentPlan } from "./local-cluster.ts";

const FILES = ["etc/ld.so.preload", "shift.so", "clock-offset"];
/** The files that identify one layer of the server's image, and one of the operator's. */
const LAYERS = [["usr/sbin/mysqld"], ["app/LICENSE", "app/src/main.ts"]];
const COMPILE = "-std=c23 -O2 -Wall -Wextra -Werror -fanalyzer -shared -fPIC".split(" ");

function layersOf(node: string): string[] {
  return globSync(join(currentPaths().run, node, "containerd/*.overlayfs/snapshots/*/fs"))
    .filter((layer) =>
      LAYERS.some((files) => files.every((file) => existsSync(join(layer, file))))
    );
}

async function compileClockShift(target: string): Promise<void> {
  await promisify(execFile)("gcc", [
    ...COMPILE,
    "-o",
    target,
    join(ROOT, "fixtures/clock/shift.c"),
  ]);
}

/** Containers that start from now on follow `setClock`. Returns the undo. */
export async function separateClocks(): Promise<() => void> {
  const layers = currentPlan().nodes.flatMap(({ name }) => layersOf(name));
  const undo = (): void => {
    for (const layer of layers) {
      for (const file of FILES) rmSync(join(layer, file), { force: true });
    }
  };
  undo();
  for (const layer of layers) {
    await compileClockShift(join(layer, "shift.so"));
    writeFileSync(join(layer, "clock-offset"), new BigInt64Array(1));
    const preload = join(layer, "etc/ld.so.preload");
    mkdirSync(dirname(preload), { recursive: true });
    writeFileSync(preload, "/shift.so\n");
  }
  return undo;
}

/** Makes the node's clock jump to this distance from the real time. */
export function setClock(node: string, seconds: number): void {
  for (const layer of layersOf(node)) {
    writeFileSync(join(layer, "clock-offset"), BigInt64Array.of(BigInt(seconds)), { flag: "r+" });
  }
}
