// Reports that the kernel's OOM killer has killed mysqld while its container kept running. The
// wrapper script mysqld.sh (see init/wrapper-script.ts) records these kills in a file. A kill of
// the entire container is not reported here, because the Pod's status already shows it.

import type { Finding } from "../../../api/agent/findings.ts";
import { type Clock, formatTime } from "../../../base/clock.ts";
import { readOptionalFile } from "../../init/files.ts";
import { OOM_RESTART_CAUSE } from "../../init/wrapper-script.ts";
import type { Task, TaskDeclaration } from "../task.ts";

const WARNING_DURATION_MS = 3_600_000;

export class OutOfMemoryObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "out-of-memory",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 5_000,
    activity: "checking why mysqld was restarted",
  };
  findings: readonly Finding[] = [];
  readonly #file: string;
  readonly #clock: Clock;

  constructor({ clock, runDirectory }: { clock: Clock; runDirectory: string }) {
    this.#file = `${runDirectory}/restarts`;
    this.#clock = clock;
  }

  async run(): Promise<void> {
    // The file "restarts" does not exist until mysqld has been restarted once.
    const restarts = await readOptionalFile(this.#file);
    this.findings = outOfMemoryWarnings(restarts, this.#clock.now());
  }
}

/**
 * Returns a warning if mysqld was killed for lack of memory within the last hour. `restarts` has
 * one line per restart of mysqld, with the Unix time in seconds and the cause.
 */
export function outOfMemoryWarnings(restarts: string, now: number): Finding[] {
  const last = restarts.split("\n").findLast((line) => line.endsWith(` ${OOM_RESTART_CAUSE}`));
  const at = Number(last?.split(" ")[0]) * 1000;
  if (!(now - at < WARNING_DURATION_MS)) return [];
  const message =
    `the kernel killed mysqld at ${formatTime(at)} because mysqld ran out of memory. ` +
    "Raise spec.resources.server.limits.memory, or lower innodb_buffer_pool_size or " +
    "max_connections in spec.mysqld. If a large transaction was running, split it or lower " +
    "spec.groupReplication.transactionSizeLimit. For bulk loads, see " +
    "spec.groupReplication.preemptiveGarbageCollection";
  return [{ reason: "OutOfMemory", message }];
}
