// A task is periodic work beside the agent's loop. The loop gives every task the current view once
// a tick and publishes the findings of all tasks in the report.

import type { Finding } from "../../api/agent/findings.ts";
import type { InstanceReport } from "../../api/agent/instance-report.ts";
import type { ClusterFacts, LocalView } from "../decide/facts.ts";

export type TaskView = {
  readonly local: LocalView;
  /** Undefined until the Cluster has been read. */
  readonly cluster: ClusterFacts | undefined;
  /** The agent has nothing to do or to wait for. */
  readonly isSteady: boolean;
  /** Steady, and the primary; in a multi-primary group, the one member that acts for all. */
  readonly actsForGroup: boolean;
  /** Of all tasks, before this tick. */
  readonly findings: readonly Finding[];
};

export type Task = {
  readonly findings: readonly Finding[];
  /** These two are published in the report; one task has each. */
  readonly schemasEqual?: boolean;
  readonly switchover?: InstanceReport["switchover"];
  /** Starts the next round if one is due. It neither waits nor throws. */
  look(view: TaskView): void;
};
