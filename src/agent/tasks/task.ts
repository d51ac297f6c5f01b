// The interface of the agent's background tasks: periodic work that the main loop does not wait for.
// ../task-list.ts lists the tasks, and task-runner.ts runs them.

import type { Finding } from "../../api/agent/findings.ts";
import type { ClusterSpec } from "../../api/cluster/cluster.ts";
import type { MemberRole } from "../../api/labels.ts";
import type { ApplierError } from "../../mysql/replication/applier.ts";
import { SqlError } from "../../mysql/session.ts";
import type { ClusterFacts } from "../decide/cluster-facts.ts";
import type { DiskProblem, LocalServerState, RunningServer } from "../decide/facts.ts";
import type { Remedy } from "../observe/failures.ts";
import type { InstanceReportTaskFields } from "../publish/report.ts";

export type TaskDeclaration = {
  /** Identifies the task in the log and in the audit table. */
  readonly name: string;
  /**
   * "any": even without mysqld. "server": while mysqld answers. "online": while the member is ONLINE
   * with a quorum. "primary": while `actsForGroup` is true.
   */
  readonly runsOn: "any" | "server" | "online" | "primary";
  /** With "observe", the task runs in a paused Cluster, but its view's `mayWrite` is false. */
  readonly whilePaused: "run" | "observe" | "skip";
  /** What the task changes in MySQL, on the volume or in Kubernetes. No other task may name it. */
  readonly writes: readonly string[];
  /** The delay after a run, unless the run returns another. */
  readonly intervalMs: number;
  /** The delay after an error. The default is `intervalMs`. */
  readonly retryMs?: number;
  /** Starts before the main loop contacts the peers. Its view never has `isSteady`. */
  readonly isEarly?: boolean;
  /** After three errors in a row, users read "ACTIVITY keeps failing: ERROR. EFFECT. REMEDY". */
  readonly activity: string;
  /** What follows from the failure, whatever its cause. */
  readonly effect?: string;
  /** Printed only for the errors that show its cause. */
  readonly remedy?: Remedy;
  /** "simulation" runs the task there. Any other task that writes names a file under test/. */
  readonly testedBy?: string;
};

/** What one iteration of the main loop knows. */
export type TaskInput = {
  readonly local: LocalServerState;
  /** Undefined until the Cluster has been read, and after a minute without the API server. */
  readonly cluster: ClusterFacts | undefined;
  /** Why the data volume does not accept writes; undefined while it is healthy. */
  readonly disk: DiskProblem | undefined;
  /** True if the agent has no action to run, is not waiting for anything, and is not paused. */
  readonly isSteady: boolean;
  /** True on a steady primary. Of several primaries, only the first by host name qualifies. */
  readonly actsForGroup: boolean;
  /** Only a member with the role "primary" archives binary logs. */
  readonly archiveRole?: MemberRole | undefined;
  /** This member's lasting error at a transaction that no other secondary has applied either. */
  readonly unapplied?: ApplierError | undefined;
};

export type TaskView = TaskInput & {
  /** The last valid spec that was read. It outlasts an outage of the API server. */
  readonly spec: ClusterSpec | undefined;
  /** False if the task must only observe, because of spec.paused. */
  readonly mayWrite: boolean;
  /** The warnings of all tasks. */
  readonly findings: readonly Finding[];
};

/** The view of a task whose `runsOn` is not "any". */
export type ServerView = TaskView & { readonly local: RunningServer };

/**
 * A successful run resets the failure count, and may return the delay before the next run. A run
 * that reached no result keeps the count: it returns "skipped", or `skippedForMs` to set the delay.
 */
export type RunResult = number | void | "skipped" | { readonly skippedForMs: number };

/** Only `run` and `close` may block or throw. */
export type Task = {
  /** Warnings to publish in the instance report. */
  readonly findings?: readonly Finding[];
  /** Other fields of the instance report. */
  readonly report?: InstanceReportTaskFields;
  /** Called in every iteration, wherever the task runs, and before any task is started. */
  observe?(view: TaskView): void;
  /** False while the task's feature is not configured and has left nothing to clean up. */
  isNeeded?(view: TaskView): boolean;
  /** The task runs at once when this value changes, as it does when it becomes eligible. */
  rerunKey?(view: TaskView): unknown;
  /** A run that lasts calls `succeeded` to reset its failure count. */
  run(view: TaskView, succeeded: () => void): Promise<RunResult>;
  /** True for an error that is normal, or that something else reports. It is not counted. */
  isExpected?(error: unknown, view: TaskView): boolean;
  /** Called when the task is no longer eligible. A run may still be in progress. */
  standDown?(): void;
  /** Called when the agent stops. */
  close?(): Promise<void> | void;
};

export type TaskClass<Options = never> = {
  readonly declaration: TaskDeclaration;
  new (options: Options): Task;
};

/** For `isExpected`. The main loop reports a server that does not answer. */
export const isLostConnection = (error: unknown): boolean =>
  error instanceof SqlError && error.errno === undefined;

/**
 * Tells a task whether it may change application data, which only an "active" site allows. A
 * "standby" gets such changes from `spec.replica.source`. A "locked" site is between the two roles.
 */
export type SiteRole = "active" | "locked" | "standby";
export type SiteRoleOption = { readonly site?: { readonly role: SiteRole } };
export const siteRoleOf = ({ site }: SiteRoleOption): SiteRole => site?.role ?? "active";
