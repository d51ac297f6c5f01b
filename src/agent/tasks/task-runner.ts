// Runs the background tasks as they are declared, reports their repeated failures, and collects
// their results for the instance report. Two runs of one task never overlap.

import type { Finding } from "../../api/agent/findings.ts";
import type { ClusterSpec } from "../../api/cluster/cluster.ts";
import { describeError } from "../../base/errors.ts";
import type { ContextFields } from "../context.ts";
import { type ClusterFacts, isOnline } from "../decide/facts.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";
import type { InstanceReportTaskFields } from "../publish/report.ts";
import type { Task, TaskClass, TaskDeclaration, TaskInput, TaskView } from "./task.ts";

type RunnerOptions = ContextFields<"clock" | "log">;

const NO_FINDINGS: readonly Finding[] = [];

/** Pure: whether a task may run now. */
export function decideEligibility(
  { runsOn, whilePaused }: Pick<TaskDeclaration, "runsOn" | "whilePaused">,
  { actsForGroup, local, mayWrite }: Pick<TaskView, "actsForGroup" | "local" | "mayWrite">,
): boolean {
  if (whilePaused === "skip" && !mayWrite) return false;
  if (runsOn === "any") return true;
  if (runsOn === "primary") return actsForGroup;
  return local.server === "up" && (runsOn === "server" || isOnline(local.member));
}

/** Tasks write these fields to mysqld, so a default must not replace a value that cannot be read. */
const WRITTEN_FIELDS = ["groupReplication", "logs", "replica"];

function decideTaskSpec(
  { invalidSpec, spec }: ClusterFacts,
  known: ClusterSpec | undefined,
): ClusterSpec | undefined {
  if (invalidSpec === undefined) return spec ?? known;
  const isUsable = !invalidSpec.unreadable.some((field) => WRITTEN_FIELDS.includes(field));
  return known ?? (isUsable ? spec : undefined);
}

/** The operator reports a spec that it rejects too. */
function describeUnreadableSpec({ invalidSpec }: ClusterFacts): readonly Finding[] {
  if (!invalidSpec?.isValidForOperator) return NO_FINDINGS;
  const fields = invalidSpec.unreadable.map((field) => `spec.${field}`).join(", ");
  const message = `the agent's release does not accept a value in ${fields}, so changes wait. ` +
    "Failover and recovery continue. Wait for the agent's upgrade, or revert the value";
  return [{ reason: "SpecUnreadable", message }];
}

export class TaskRunner {
  readonly #all: readonly ScheduledTask[];
  readonly #early: readonly ScheduledTask[];
  readonly #regular: readonly ScheduledTask[];
  #spec: ClusterSpec | undefined;
  #specFindings = NO_FINDINGS;
  #isPaused = false;

  /** Each task must be an instance of a TaskClass. */
  constructor(tasks: readonly Task[], options: RunnerOptions) {
    this.#all = tasks.map((task) => new ScheduledTask(task, options));
    this.#early = this.#all.filter(({ declaration }) => declaration.isEarly);
    this.#regular = this.#all.filter(({ declaration }) => !declaration.isEarly);
  }

  /** The warnings of all tasks. Those with the generic reason "ActionFailing" come last. */
  get findings(): Finding[] {
    const rank = ({ reason }: Finding): number => reason === "ActionFailing" ? 1 : 0;
    return this.#all.flatMap(({ findings }) => findings).concat(this.#specFindings)
      .sort((a, b) => rank(a) - rank(b));
  }

  get report(): InstanceReportTaskFields {
    return Object.assign({}, ...this.#all.map(({ task }) => task.report));
  }

  pollEarly(input: Pick<TaskInput, "cluster" | "disk" | "local">): void {
    this.#poll(this.#early, { ...input, isSteady: false, actsForGroup: false }, NO_FINDINGS);
  }

  poll(input: TaskInput): void {
    this.#poll(this.#regular, input, this.findings);
  }

  /** Resolves when the current runs have ended. */
  async settle(): Promise<void> {
    await Promise.all(this.#all.map(({ running }) => running));
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map(({ task }) => task.close?.()));
  }

  #poll(tasks: readonly ScheduledTask[], input: TaskInput, findings: readonly Finding[]): void {
    const { cluster } = input;
    if (cluster !== undefined) {
      this.#spec = decideTaskSpec(cluster, this.#spec);
      this.#isPaused = cluster.paused;
      this.#specFindings = describeUnreadableSpec(cluster);
    }
    const full = { ...input, spec: this.#spec, mayWrite: true, findings };
    const limited = this.#isPaused ? { ...full, mayWrite: false } : full;
    const viewOf = ({ declaration }: ScheduledTask): TaskView =>
      declaration.whilePaused === "run" ? full : limited;
    for (const one of tasks) one.task.observe?.(viewOf(one));
    for (const one of tasks) one.poll(viewOf(one));
  }
}

class ScheduledTask {
  readonly task: Task;
  readonly declaration: TaskDeclaration;
  running: Promise<void> | undefined;
  readonly #options: RunnerOptions;
  readonly #failures: ConsecutiveFailureCounter;
  #isEligible = false;
  #key: unknown;
  #dueAt = -Infinity;
  #lastError: string | undefined;
  /** True if a run has failed since the task last succeeded or became eligible. */
  #isFailing = false;

  constructor(task: Task, options: RunnerOptions) {
    this.task = task;
    this.declaration = (task.constructor as TaskClass).declaration;
    this.#options = options;
    const { activity, effect, remedy } = this.declaration;
    this.#failures = new ConsecutiveFailureCounter(activity, effect, remedy);
  }

  get findings(): readonly Finding[] {
    const own = this.task.findings ?? NO_FINDINGS;
    return this.#isFailing ? [...own, ...this.#failures.findings] : own;
  }

  poll(view: TaskView): void {
    const { declaration, task } = this;
    const wasEligible = this.#isEligible;
    this.#isEligible = decideEligibility(declaration, view) && (task.isNeeded?.(view) ?? true);
    if (!this.#isEligible) {
      if (wasEligible) task.standDown?.();
      // The count stays, because the failure itself may be what interrupts the task.
      this.#isFailing = false;
      this.#lastError = undefined;
      return;
    }
    const key = task.rerunKey?.(view);
    if (!wasEligible || key !== this.#key) this.#dueAt = -Infinity;
    this.#key = key;
    const { clock } = this.#options;
    if (this.running !== undefined || clock.monotonic() < this.#dueAt) return;
    this.#dueAt = Infinity;
    this.running = this.#run(view).then((delayMs) => {
      this.running = undefined;
      // A run that became due meanwhile stays due.
      this.#dueAt = Math.min(this.#dueAt, clock.monotonic() + delayMs);
    });
  }

  async #run(view: TaskView): Promise<number> {
    const { intervalMs, name, retryMs = intervalMs } = this.declaration;
    try {
      const result = await this.task.run(view, () => this.#succeeded());
      if (result === "skipped") return intervalMs;
      if (typeof result === "object") return result.skippedForMs;
      this.#succeeded();
      return result ?? intervalMs;
    } catch (error) {
      const err = describeError(error);
      // A TypeError is a bug, which no task may hide as an outage of a server.
      const isExpected = !(error instanceof TypeError) &&
        this.task.isExpected?.(error, view) === true;
      if (!isExpected) this.#failures.failed(error);
      this.#isFailing ||= !isExpected;
      if (err !== this.#lastError) {
        this.#options.log[isExpected ? "debug" : "warn"]("background task failed", {
          task: name,
          err,
        });
      }
      this.#lastError = err;
      return retryMs;
    }
  }

  #succeeded(): void {
    this.#failures.succeeded();
    this.#isFailing = false;
    this.#lastError = undefined;
  }
}
