// Keeps MySQL's event scheduler off while the server is outside the group. MySQL Shell can make a
// joining server writable, and a scheduled event could then write errant transactions.
//
// The agent turns the scheduler back on only if the agent itself turned it off. It can tell even
// after its own restart, because MySQL records which account last set event_scheduler.

import { resumeEventScheduler, suspendEventScheduler } from "../../mysql/event-scheduler.ts";
import { isMysqlAccessError } from "../../mysql/session.ts";
import { stateOf } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import {
  type ServerView,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
} from "./task.ts";

type SchedulerOptions = SiteRoleOption & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

/**
 * How often the event scheduler is rechecked when the member's state has not changed. The recheck
 * is needed because the member may have left and rejoined the group between two polls.
 */
const RECHECK_INTERVAL_MS = 60_000;

export class EventSchedulerSuspender implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "event-scheduler",
    runsOn: "server",
    whilePaused: "observe",
    writes: ["event_scheduler"],
    intervalMs: RECHECK_INTERVAL_MS,
    retryMs: 2_000,
    activity: "resuming the event scheduler",
    remedy: {
      when: isMysqlAccessError,
      text: "Run SET GLOBAL event_scheduler = ON on this member",
    },
    testedBy: "simulation",
  };
  readonly #options: SchedulerOptions;

  constructor(options: SchedulerOptions) {
    this.#options = options;
  }

  /** The scheduler of a standby stays off, because the source runs the events. */
  isNeeded({ local, mayWrite }: ServerView): boolean {
    const state = stateOf(local.member);
    if (state === "ONLINE") return siteRoleOf(this.#options) === "active";
    return mayWrite && (state === "OFFLINE" || state === "ERROR");
  }

  rerunKey({ local }: ServerView): string {
    return stateOf(local.member);
  }

  async run({ local }: ServerView): Promise<void> {
    const isMember = stateOf(local.member) === "ONLINE";
    await this.#options.local.withSession(isMember ? resumeEventScheduler : suspendEventScheduler);
  }

  isExpected(_: unknown, { local }: ServerView): boolean {
    return stateOf(local.member) !== "ONLINE";
  }
}
