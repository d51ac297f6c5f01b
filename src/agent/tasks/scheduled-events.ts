// Keeps scheduled events (CREATE EVENT) running after a failover or switchover. MySQL runs an event
// only on the server where it was created or enabled, and disables the replicated copies. So the
// new primary's agent enables the events that ran on the previous primary. In a multi-primary
// group, the first primary by host name runs all events.
//
// This task logs in as root, because the agents' account cannot see events.

import type { Logger } from "../../base/log.ts";
import { reenableScheduledEventsOnPrimary } from "../../mysql/scheduled-events.ts";
import { isMysqlAccessError } from "../../mysql/session.ts";
import type { RootPasswordRotation } from "./accounts/password-rotation.ts";
import { siteRoleOf, type SiteRoleOption, type Task, type TaskDeclaration } from "./task.ts";

type ScheduledEventOptions = SiteRoleOption & {
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly log: Logger;
};

export class ScheduledEventEnabler implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "scheduled-events",
    runsOn: "primary",
    whilePaused: "skip",
    writes: ["the status of scheduled events"],
    intervalMs: 15_000,
    activity: "enabling scheduled events on the primary",
    remedy:
      "As a workaround, run ALTER EVENT ... ENABLE on the primary for each scheduled event, " +
      "with the event's own definer, character set and collation",
    testedBy: "contract/mysql-events.test.ts",
  };
  readonly #options: ScheduledEventOptions;

  constructor(options: ScheduledEventOptions) {
    this.#options = options;
  }

  /** accounts/account-keeper.ts reports a refused root login. */
  readonly isExpected = isMysqlAccessError;

  isNeeded(): boolean {
    return siteRoleOf(this.#options) === "active";
  }

  async run(): Promise<void> {
    const { log, root } = this.#options;
    const session = await root.openSession();
    const events = await reenableScheduledEventsOnPrimary(session).finally(() => session.close());
    if (events.length > 0) log.info("enabled the scheduled events on the new primary", { events });
  }
}
