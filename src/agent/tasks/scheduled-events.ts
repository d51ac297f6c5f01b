// Keeps scheduled events (CREATE EVENT) running after a failover or switchover. MySQL runs an event
// only on the server where it was created or enabled, and disables the replicated copies. So the
// new primary's agent enables the events that ran on the previous primary. In a multi-primary
// group, the first primary by host name runs all events. The task also reports the events that
// wait for their owner's decision.
//
// This task logs in as root, because the agents' account cannot see events.

import type { Finding } from "../../api/agent/findings.ts";
import { isSetByUser } from "../../mysql/config/my-cnf.ts";
import { type EventState, idOf, type Runs } from "../../mysql/event-decision.ts";
import { type EventLogReader, resumeScheduledEvents } from "../../mysql/event-failover.ts";
import { isMysqlAccessError } from "../../mysql/session.ts";
import { formatTruncatedNameList } from "../../mysql/shell/reboot-check.ts";
import type { ContextFields } from "../context.ts";
import type { RootPasswordRotation } from "./accounts/password-rotation.ts";
import type { PendingRestartChecker } from "./settings/pending.ts";
import {
  type RunResult,
  type ServerView,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
} from "./task.ts";

type ScheduledEventOptions = SiteRoleOption & ContextFields<"holdsEvents" | "log"> & {
  readonly multiPrimary?: boolean;
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly pending?: Pick<PendingRestartChecker, "current">;
  readonly readEventLog: EventLogReader;
};

export class ScheduledEventEnabler implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "scheduled-events",
    runsOn: "primary",
    whilePaused: "skip",
    writes: ["the status of scheduled events"],
    intervalMs: 15_000,
    activity: "checking the scheduled events on the primary",
    testedBy: "contract/mysql-events.test.ts",
  };
  readonly #options: ScheduledEventOptions;
  #isEligible = false;
  #viewId: string | undefined;
  #findings: readonly Finding[] = [];

  constructor(options: ScheduledEventOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#isEligible ? this.#findings : [];
  }

  /** accounts/account-keeper.ts reports a refused root login. */
  readonly isExpected = isMysqlAccessError;

  isNeeded(): boolean {
    return siteRoleOf(this.#options) === "active";
  }

  rerunKey({ local }: ServerView): string {
    return `${local.member.viewId} ${this.#isHeld()}`;
  }

  standDown(): void {
    this.#isEligible = false;
  }

  async run({ local: { member: { viewId } }, spec }: ServerView): Promise<RunResult> {
    const { log, multiPrimary, readEventLog: readLog, root } = this.#options;
    this.#isEligible = true;
    using session = await root.openSession();
    const group = { hasNewView: viewId !== this.#viewId, hasSource: spec?.replica !== undefined };
    const result = await resumeScheduledEvents(session, { ...group, multiPrimary, readLog });
    if (result === undefined) return { skippedForMs: 1_000 };
    this.#viewId = viewId;
    const { enabled: events, states } = result;
    if (events.length > 0) log.info("enabled scheduled events", { events });
    this.#findings = describeWaitingEvents(states, this.#isHeld());
  }

  #isHeld(): boolean {
    const { holdsEvents, pending } = this.#options;
    const user = pending?.current?.user;
    if (!holdsEvents || user === undefined) return false;
    return !isSetByUser(user, "event_scheduler");
  }
}

function describeWaitingEvents(states: readonly EventState[], isHeld: boolean): Finding[] {
  const idsWith = (runs: Runs): string[] => states.filter((one) => one.runs === runs).map(idOf);
  const [enabled, unknown] = [idsWith(true), idsWith("unknown")];
  const findings: Finding[] = [];
  if (isHeld && enabled.length > 0) {
    const message = "This Cluster began as a copy, so its scheduled events do not run: " +
      `${formatTruncatedNameList(enabled)}. Set event_scheduler in spec.mysqld: "ON" runs them ` +
      'after a rolling restart, and "OFF" keeps them off';
    findings.push({ reason: "EventsHeld", message });
  }
  if (unknown.length > 0) {
    const message = "These scheduled events stay off, because they may have been disabled or " +
      `finished before the primary changed: ${formatTruncatedNameList(unknown)}. For each, run ` +
      "ALTER EVENT with ENABLE or DISABLE on the primary, as the event's definer";
    findings.push({ reason: "EventsInDoubt", message });
  }
  return findings;
}
