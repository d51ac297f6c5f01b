// Copies a forced restart from the Cluster's status to the metadata, where standbys can read it.
// Every Cluster does this, because a Cluster does not know whether it is a source.

import type { Finding } from "../../../api/agent/findings.ts";
import { recordForcedRestart } from "../../../mysql/source/restart-record.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { findForcedRestart } from "../../replica/faults.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

export class ForcedRestartPublisher implements Task {
  readonly name = "forced-restart";
  readonly retryMs = 1_000;
  readonly #local: Pick<LocalServerObserver, "withSession">;
  readonly #failure = new ConsecutiveFailureCounter(
    "recording the forced restart for standbys",
    "See the agent's log on this member",
  );
  #published: string | undefined;

  constructor(local: Pick<LocalServerObserver, "withSession">) {
    this.#local = local;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ actsForGroup, cluster, local }: TaskInput, scheduler: TaskScheduler): void {
    const mayWrite = actsForGroup && local.server === "up" && !local.member.superReadOnly;
    const restart = mayWrite && local.data !== undefined
      ? findForcedRestart(cluster?.restarts ?? [], {
        id: local.data.groupName,
        viewId: local.member.viewId,
      })
      : undefined;
    if (restart === undefined || restart.id === this.#published) return this.#failure.succeeded();
    scheduler.startIfDue(async () => {
      await this.#failure.track(
        this.#local.withSession((session) => recordForcedRestart(session, restart)),
      );
      this.#published = restart.id;
      return 0;
    });
  }
}
