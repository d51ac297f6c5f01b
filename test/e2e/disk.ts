// Faults of the disks: each volume is an XFS of its own (fixtures/kubernetes), which can be filled and frozen.

import type { Database } from "./database.ts";
import { nodeOf, signalServer } from "./faults.ts";
import { cluster, kubectlJson } from "./kubectl.ts";
import { limitDisks, serverPids } from "./processes.ts";
import { waitFor } from "./wait.ts";

/** Ends the fault. */
export type End = () => Promise<unknown>;

/** Leaves a Pod's volume without a free block. */
export async function fillDisk(database: Database, pod: string): Promise<End> {
  const { home, path } = await volumeOf(database, pod);
  const script = 'fallocate -l "$(df --output=avail -B1 "$1" | tail -n 1)" "$1/filler" || true; ' +
    'dd if=/dev/zero of="$1/filler2" bs=64k 2>/dev/null || true';
  await cluster(["on", home, "/bin/sh", "-c", script, "sh", path]);
  // On a node that was switched off meanwhile the folder is there before its volume is.
  const empty = 'mountpoint -q "$1" && rm -f "$1/filler" "$1/filler2"';
  const argv = ["on", home, "/bin/sh", "-c", empty, "sh", path];
  return () => whenItIsOn(`room on ${path} again`, argv);
}

/** Lets no write to a Pod's volume return. */
export async function freezeDisk(database: Database, pod: string): Promise<End> {
  const { home, path } = await volumeOf(database, pod);
  await cluster(["on", home, "fsfreeze", "-f", path]);
  // A node that was powered off meanwhile has mounted the volume again, so it is no longer frozen.
  const script =
    'said=$(fsfreeze -u "$1" 2>&1) && exit; case $said in *"Invalid argument"*) ;; *) exit 1 ;; esac';
  const thaw = ["on", home, "/bin/sh", "-c", script, "sh", path];
  return () => whenItIsOn(`${path} takes writes again`, thaw);
}

/** Runs a command on a node, which another fault may have switched off; what is on its disks stays. */
function whenItIsOn(what: string, command: string[]): Promise<unknown> {
  return waitFor(what, 120_000, async () => {
    await cluster(command);
    return true;
  });
}

/** Where the Pod's volume is mounted on its node. */
async function volumeOf(database: Database, pod: string): Promise<{ home: string; path: string }> {
  type Claim = { spec: { volumeName: string } };
  const claim = ["-n", database.namespace, "get", "pvc", `data-${pod}`];
  const { spec: { volumeName } } = await kubectlJson<Claim>(claim);
  return { home: await nodeOf(database, pod), path: `/volumes/${volumeName}` };
}

/**
 * Remounts a Pod's volume read-only, as the kernel does after a disk error. mysqld aborts at its next
 * write then. Here it is killed first, because no file may be open for writing.
 */
export async function remountReadOnly(database: Database, pod: string): Promise<End> {
  const { home, path } = await volumeOf(database, pod);
  await waitFor(`${path} read-only`, 60_000, async () => {
    await signalServer(database, pod, "KILL");
    const script = 'for try in $(seq 50); do mount -o remount,ro "$1" && exit; done; exit 1';
    await cluster(["on", home, "/bin/sh", "-c", script, "sh", path]);
    return true;
  });
  return () => whenItIsOn(`${path} writable`, ["on", home, "mount", "-o", "remount,rw", path]);
}

/** Lets the container of mysqld do two reads and two writes a second. Needs cgroup v1. */
export async function throttleDisk(database: Database, pod: string): Promise<End> {
  const pid = (await serverPids(database)).get(pod);
  if (pid === undefined) throw new Error(`${pod} runs no mysqld`);
  limitDisks([pid], 4);
  // mysqld may have restarted meanwhile. A new container has no limit.
  return async () => limitDisks([...(await serverPids(database)).values()], 0);
}

/** The path under which the host sees a file of the Pod's data directory. mysqld must be running. */
export async function hostPathOf(database: Database, pod: string, file: string): Promise<string> {
  const pid = (await serverPids(database)).get(pod);
  if (pid === undefined) throw new Error(`${pod} runs no mysqld`);
  return `/proc/${pid}/cwd/${file}`;
}
