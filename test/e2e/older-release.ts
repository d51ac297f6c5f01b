// The status of a Cluster whose Pods are of a release before 0.6.0, and its quickest remedy.

import { condition, type Database, getCluster } from "./database.ts";
import { kubectl } from "./kubectl.ts";
import { waitFor } from "./wait.ts";

/** Waits until the operator holds the Cluster with this remedy, and returns the whole message. */
export async function untilHeld(database: Database, remedy: RegExp): Promise<string> {
  let message = "";
  await waitFor(`${database.name} held with ${remedy}`, 90_000, async () => {
    const ready = condition(await getCluster(database), "Ready");
    message = ready?.message ?? "";
    return ready?.reason === "ReleaseTooOld" && remedy.test(message) || message;
  });
  return message;
}

/** Runs the command that the status prints for an older StatefulSet with volumes. */
export async function restartOnVolumes(database: Database): Promise<void> {
  const command = /kubectl (scale [^;]+);/;
  const [, args = ""] = command.exec(await untilHeld(database, command)) ?? [];
  await kubectl(args.split(" "));
}
