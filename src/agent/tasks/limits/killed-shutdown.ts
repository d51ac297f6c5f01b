// Reports that mysqld was killed while it shut down, which mysqld.sh finds out at the next start (see
// init/stop-signal.ts). The Pod's status cannot show it, because that Pod no longer exists.

import { stat } from "node:fs/promises";
import type { Finding } from "../../../api/agent/findings.ts";
import type { Clock } from "../../../base/clock.ts";
import { KILLED_SHUTDOWN_FILE } from "../../init/stop-signal.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

const CHECK_INTERVAL_MS = 15_000;
const WARNING_DURATION_MS = 3_600_000;
const WARNING: Finding = {
  reason: "ShutdownKilled",
  message: "mysqld was killed during its last shutdown, which normally costs a crash recovery. " +
    "Unless the shutdown hung, the Pod was deleted by force or its node failed, raise " +
    "spec.terminationGracePeriodSeconds",
};

export class KilledShutdownObserver implements Task {
  readonly name = "killed-shutdown";
  findings: readonly Finding[] = [];
  readonly #file: string;
  readonly #clock: Pick<Clock, "now">;

  constructor(runDirectory: string, clock: Pick<Clock, "now">) {
    this.#file = `${runDirectory}/${KILLED_SHUTDOWN_FILE}`;
    this.#clock = clock;
  }

  poll(_: TaskInput, scheduler: TaskScheduler): void {
    scheduler.startIfDue(async () => {
      const startedAt = await stat(this.#file).then(({ mtimeMs }) => mtimeMs, () => -Infinity);
      this.findings = this.#clock.now() - startedAt < WARNING_DURATION_MS ? [WARNING] : [];
      return CHECK_INTERVAL_MS;
    });
  }
}
