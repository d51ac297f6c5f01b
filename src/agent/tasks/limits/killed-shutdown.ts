// Reports that mysqld was killed while it shut down, which mysqld.sh finds out at the next start (see
// init/stop-signal.ts). The Pod's status cannot show it, because that Pod no longer exists.

import { stat } from "node:fs/promises";
import type { Finding } from "../../../api/agent/findings.ts";
import type { Clock } from "../../../base/clock.ts";
import { KILLED_SHUTDOWN_FILE } from "../../init/stop-signal.ts";
import type { Task, TaskDeclaration } from "../task.ts";

const WARNING_DURATION_MS = 3_600_000;
const WARNING: Finding = {
  reason: "ShutdownKilled",
  message: "mysqld was killed during its last shutdown, which normally costs a crash recovery. " +
    "Unless the shutdown hung, the Pod was deleted by force or its node failed, raise " +
    "spec.terminationGracePeriodSeconds",
};

export class KilledShutdownObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "killed-shutdown",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 15_000,
    activity: "checking how mysqld last shut down",
  };
  findings: readonly Finding[] = [];
  readonly #file: string;
  readonly #clock: Pick<Clock, "now">;

  constructor({ clock, runDirectory }: { clock: Pick<Clock, "now">; runDirectory: string }) {
    this.#file = `${runDirectory}/${KILLED_SHUTDOWN_FILE}`;
    this.#clock = clock;
  }

  async run(): Promise<void> {
    const startedAt = await stat(this.#file).then(({ mtimeMs }) => mtimeMs, () => -Infinity);
    this.findings = this.#clock.now() - startedAt < WARNING_DURATION_MS ? [WARNING] : [];
  }
}
