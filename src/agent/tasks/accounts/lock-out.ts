// Offers the plan RestartMembers while the server refuses both the agents' account and root. Every
// start of mysqld restores the agents' account. All locked-out members offer the same plan, because
// a restarted member cannot join peers that refuse it.

import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import { recordPlanWithoutLoss } from "../../act/forced-recovery.ts";
import type { ContextFields } from "../../context.ts";
import { isPlanApproved, planWithoutLoss } from "../../decide/recovery/recovery-plan.ts";
import type { ClusterResourceClient } from "../../observe/cluster.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import { signalServer } from "../signal-server.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";
import type { AccountRepairTask } from "./account-keeper.ts";

type Options = ContextFields<"clock" | "identity" | "log"> & {
  readonly accounts: Pick<AccountRepairTask, "isLockedOut">;
  readonly cluster: Pick<ClusterResourceClient, "read" | "writeStatus">;
  readonly runDirectory: string;
};

const COST =
  "mysqld restarts on each member that refuses its agent. Clients are refused until the " +
  "agents have rebooted the group, which needs intact metadata. No data is discarded";

export class LockOutRecovery implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "lock-out",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["restarts a mysqld that refuses its agent, under an approved plan"],
    intervalMs: 1_000,
    activity: "restarting mysqld to restore the agents' account",
    testedBy: "integration/agent-repair-plans.test.ts",
  };

  readonly #options: Options;
  #offered: RecoveryPlan | undefined;
  #started: RecoveryPlan | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get report(): InstanceReportTaskFields {
    return { lockOutPlan: this.#offered };
  }

  observe({ cluster, findings }: TaskView): void {
    // Without its metadata, the group could not be rebooted.
    const isOffered = this.#options.accounts.isLockedOut && this.#started === undefined &&
      !findings.some(({ reason }) => reason === "MetadataDamaged");
    this.#offered = isOffered ? planWithoutLoss("RestartMembers", COST, cluster) : undefined;
  }

  isNeeded({ cluster, isSteady }: TaskView): boolean {
    if (this.#started !== undefined) return isSteady && !this.#options.accounts.isLockedOut;
    return this.#offered !== undefined && this.#offered.hash === cluster?.approvedPlan;
  }

  async run(): Promise<void> {
    const { cluster, log } = this.#options;
    const { signal } = new AbortController();
    const plan = this.#offered;
    if (this.#started !== undefined) {
      await recordPlanWithoutLoss(this.#started, this.#options, signal);
      this.#started = undefined;
    } else if (plan !== undefined && isPlanApproved(plan, await cluster.read(signal))) {
      log.warn("restarting mysqld to restore the agents' account", { plan: plan.hash });
      await signalServer("TERM", this.#options);
      this.#started = plan;
    }
  }
}
