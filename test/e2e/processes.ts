// Finds the processes of a Cluster's containers. The host's /proc shows those of all nodes.

import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { type Database, getPods } from "./database.ts";

/** The host's process ID of each member's mysqld, by Pod name. */
export async function serverPids(database: Database): Promise<Map<string, number>> {
  const pods = await getPods(database);
  const found = new Map<string, number>();
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      if (readFileSync(`/proc/${pid}/comm`, "utf8").trim() !== "mysqld") continue;
      const cgroups = readFileSync(`/proc/${pid}/cgroup`, "utf8");
      const pod = pods.find(({ metadata }) => cgroups.includes(metadata.uid));
      if (pod !== undefined) found.set(pod.metadata.name, Number(pid));
    } catch {
      // The process has exited meanwhile.
    }
  }
  return found;
}

/** The host's process ID of each member's agent, by Pod name. */
export function agentPids(database: Database): Map<string, number> {
  const found = new Map<string, number>();
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      const [argv, env] = ["cmdline", "environ"].map((file) =>
        readFileSync(`/proc/${pid}/${file}`, "utf8").split("\0")
      );
      const pod = env?.find((line) => line.startsWith("POD_NAME="))?.slice("POD_NAME=".length);
      const isOurs = env?.includes(`POD_NAMESPACE=${database.namespace}`) &&
        argv?.includes("agent");
      if (isOurs && pod !== undefined) found.set(pod, Number(pid));
    } catch {
      // The process has exited meanwhile.
    }
  }
  return found;
}

/** The folder of a process's cgroup for a controller of cgroup v1; undefined under cgroup v2. */
export function cgroupFolder(pid: number, controller: string): string | undefined {
  const cgroups = readFileSync(`/proc/${pid}/cgroup`, "utf8");
  const path = new RegExp(`^\\d+:${controller}:(.*)$`, "m").exec(cgroups)?.[1];
  return path && `/sys/fs/cgroup/${controller}${path}`;
}

/** Limits each mysqld's disk operations, or with 0 lifts the limit. Needs cgroup v1. */
export function limitDisks(pids: readonly number[], iops: number, folder = "/var/lib/mysql"): void {
  for (const pid of pids) {
    const device = deviceOf(`/proc/${pid}/root${folder}`);
    for (const direction of ["read", "write"]) {
      const file = `${cgroupFolder(pid, "blkio")}/blkio.throttle.${direction}_iops_device`;
      writeFileSync(file, `${device} ${iops / 2}`);
    }
  }
}

/** The process's memory that the kernel cannot reclaim, in MiB. */
export function unreclaimableMib(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const sizes = [...status.matchAll(/^(?:RssAnon|RssShmem|VmPTE):\s+(\d+) kB$/gm)];
  return sizes.reduce((sum, [, kib]) => sum + Number(kib), 0) / 1024;
}

/** The major and minor number of the device that holds a file. */
export function deviceOf(path: string): string {
  const { dev } = statSync(path);
  return `${dev >> 8 & 0xfff}:${dev & 0xff | dev >> 12 & 0xfff00}`;
}
