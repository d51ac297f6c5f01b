// Warns while the member stays outside the group after a failed join. The wait "ActionFailed" shows
// the error only between two attempts, and an attempt can take minutes.

import type { Finding } from "../../api/agent/findings.ts";
import type { ActionRunner } from "../act/actor.ts";
import type { ContextFields } from "../context.ts";
import type { ActionType } from "../decide/actions.ts";
import { stateOf } from "../decide/facts.ts";
import { adviceForFailingAction } from "../decide/remedy.ts";
import type { ServerView, Task, TaskDeclaration } from "./task.ts";

type Options = ContextFields<"clock" | "log"> & {
  readonly actor: Pick<ActionRunner, "history" | "progress" | "running">;
};

const JOIN_ACTIONS: readonly ActionType[] = [
  "add-instance",
  "rejoin-instance",
  "start-group-replication",
  "remove-instance",
  "catch-up",
];
const STUCK_AFTER_MS = 30_000;
/** An agent that has not retried this long after its backoff has decided on something else. */
const RETRY_GRACE_MS = 5_000;

export class StuckJoinObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "stuck-join",
    runsOn: "server",
    whilePaused: "skip",
    writes: [],
    intervalMs: 1_000,
    activity: "checking the member's join",
  };
  findings: readonly Finding[] = [];
  readonly #options: Options;
  #failingSince: number | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  isNeeded({ local }: ServerView): boolean {
    const { actor: { history, progress, running }, clock } = this.#options;
    const hasFailed = JOIN_ACTIONS.some((type) => history.failures[type] !== undefined);
    const isOutside = ["OFFLINE", "ERROR"].includes(stateOf(local.member));
    const isRetrying = JOIN_ACTIONS.some((type) => type === running?.type) ||
      clock.monotonic() < history.retryAt + RETRY_GRACE_MS;
    // A catch-up that reports progress has warnings of its own.
    return hasFailed && isOutside && isRetrying && progress === undefined;
  }

  standDown(): void {
    this.#failingSince = undefined;
    this.findings = [];
  }

  run(): Promise<void> {
    const { actor: { history }, clock, log } = this.#options;
    this.#failingSince ??= clock.monotonic();
    if (clock.monotonic() - this.#failingSince < STUCK_AFTER_MS) return Promise.resolve();
    if (this.findings.length === 0) log.warn("the join is stuck", { err: history.lastFailure });
    const cause = history.lastFailure.replace(/\.$/, "");
    // The wait has the remedy for unsupported tables.
    const advice = history.unsupportedTables ? "" : `. ${adviceForFailingAction("add-instance")}`;
    const message = `the member cannot join the group. The last error: ${cause}${advice}`;
    this.findings = [{ reason: "ActionFailing", message }];
    return Promise.resolve();
  }
}
