// Waits for complete reconciles of the Cluster `main`.

import { clusters } from "../../src/api/group.ts";
import { LIMIT, type RunningOperator, waitFor, type World } from "./operator-world.ts";

const SECONDS = 60_000;

/** Passes over one key never overlap: when the second touch is looked at, the first pass has ended. */
export async function twoPasses(
  world: World,
  namespace: string,
  operator: RunningOperator,
): Promise<void> {
  await waitFor("a first pass", SECONDS, async () => {
    return operator.lines.some(({ msg }) => msg === "reconcile started") || "none";
  });
  for (const touch of ["1", "2"]) {
    const passes = passesOf(operator);
    const body = { metadata: { annotations: { touch } } };
    await world.client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
    await waitFor("a pass after the touch", SECONDS, async () => {
      return passesOf(operator) > passes || `${passes} passes`;
    });
  }
}

/** For whatever reason: of several that come together only the first is told. */
function passesOf({ lines }: RunningOperator): number {
  return lines.filter(({ msg }) => msg === "reconcile started").length;
}
