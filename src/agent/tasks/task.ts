// The interface of the agent's background tasks: periodic work, such as reloading certificates or
// archiving binary logs, that the loop does not wait for. task-list.ts lists all tasks, and
// task-runner.ts schedules them.

import type { Finding } from "../../api/agent/findings.ts";
import type { Role } from "../../api/labels.ts";
import type { ClusterFacts, DiskProblem, LocalView } from "../decide/facts.ts";
import type { TaskReport } from "../publish/report.ts";

/** The facts that the loop has before it contacts any peer. */
export type LocalTaskView = {
  readonly local: LocalView;
  /** Undefined until the Cluster has been read. */
  readonly cluster: ClusterFacts | undefined;
  /** Undefined while the data volume accepts writes. */
  readonly disk: DiskProblem | undefined;
};

/** The facts that the loop has once it has made its decision. */
export type TaskView = Omit<LocalTaskView, "disk"> & {
  /** True if the agent has no action to run and is not blocked. */
  readonly isSteady: boolean;
  /** True on a steady primary. In a multi-primary group, true only on the coordinating member. */
  readonly actsForGroup: boolean;
  /** "primary" if this member must archive its binary logs; see decideArchiveRole. */
  readonly archiveRole: Role | undefined;
  /** The findings of all tasks, before they are polled with this view. */
  readonly findings: readonly Finding[];
};

/** The schedule of one task. A round is one run of the task's work. */
export type TaskRounds = {
  /**
   * Starts `round` if one is due and none is running. It resolves to the delay before the next
   * round, in milliseconds. If it rejects, the runner logs the error and waits the task's
   * `retryMs`.
   */
  startIfDue(round: () => Promise<number>): void;
  /** Makes the next round due now or, if a round is running, as soon as that one has ended. */
  hurry(): void;
};

export type Task<View = TaskView> = {
  /** Identifies the task in the log. */
  readonly name: string;
  /** The delay after a round that has rejected. The default is five seconds. */
  readonly retryMs?: number;
  /** Problems to publish in the instance report. */
  readonly findings?: readonly Finding[];
  /** Other fields of the instance report that this task provides. */
  readonly report?: TaskReport;
  /** Called on every tick. Starts a round if the view calls for one. Must not wait or throw. */
  poll(view: View, rounds: TaskRounds): void;
};
