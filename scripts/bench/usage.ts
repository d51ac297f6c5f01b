// Reads a process's CPU and memory usage from /proc, and describes the machine.

import { readFileSync } from "node:fs";
import { cpus } from "node:os";

// The unit of /proc/PID/stat, which Linux shows as hundredths of a second on every machine.
const TICKS_PER_SECOND = 100;

/** CPU seconds of a process so far, user and system, all threads; or of its children that have ended. */
export function cpuSeconds(pid: number | "self", of: "own" | "children" = "own"): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  // The second field is the program's name and may hold spaces; utime and stime are fields 14 and 15, the children's follow.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const at = of === "own" ? 11 : 13;
  return (Number(fields[at]) + Number(fields[at + 1])) / TICKS_PER_SECOND;
}

/** A process's current and peak resident memory, in MB. */
export function residentMb(pid: number): { readonly now: number; readonly most: number } {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const mb = (field: string): number =>
    Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(status)?.[1]) / 1024;
  return { now: mb("VmRSS"), most: mb("VmHWM") };
}

/** The date and the CPUs, for the heading of a result table. */
export function dayAndMachine(): string {
  const [processor, ...others] = cpus();
  return `${new Date().toISOString().slice(0, 10)}, ${others.length + 1} × ${processor?.model}`;
}
