// Reports that the kernel has killed mysqld for its memory while the container went on. mysqld.sh
// (init/scripts.ts) records such kills. A container that was killed as a whole is in the Pod's status.

import { readFile } from "node:fs/promises";
import type { Finding } from "../../../api/agent/findings.ts";
import { type Clock, formatTime } from "../../../base/clock.ts";
import { Rounds } from "../../../base/rounds.ts";
import { OUT_OF_MEMORY } from "../../init/scripts.ts";
import type { Task } from "../../observe/task.ts";

const EVERY_MS = 5_000;
const REPORTED_MS = 3_600_000;

export class OutOfMemoryObserver implements Task {
  findings: readonly Finding[] = [];
  readonly #file: string;
  readonly #clock: Clock;
  readonly #rounds: Rounds;

  constructor(runDirectory: string, clock: Clock) {
    this.#file = `${runDirectory}/restarts`;
    this.#clock = clock;
    this.#rounds = new Rounds(clock);
  }

  look(): void {
    this.#rounds.begin(async () => {
      // The file exists only after a restart.
      const restarts = await readFile(this.#file, "utf8").catch(() => "");
      this.findings = deriveOutOfMemory(restarts, this.#clock.now());
      return EVERY_MS;
    });
  }
}

/** Pure. Each line of `restarts` has the seconds since 1970 and a cause. */
export function deriveOutOfMemory(restarts: string, now: number): Finding[] {
  const last = restarts.split("\n").findLast((line) => line.endsWith(` ${OUT_OF_MEMORY}`));
  const at = Number(last?.split(" ")[0]) * 1000;
  if (!(now - at < REPORTED_MS)) return [];
  const message = `the kernel killed mysqld at ${formatTime(at)} because it was out of memory. ` +
    "Raise spec.resources.server.limits.memory, or lower innodb_buffer_pool_size or " +
    "max_connections in spec.mysqld";
  return [{ reason: "OutOfMemory", message }];
}
