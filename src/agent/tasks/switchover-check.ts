// Postpones a non-urgent switchover that would block client writes or promote an unfit member, and
// reports the reason. For example, a switchover blocks writes while it waits for a long transaction
// to finish. The check runs only while a switchover is pending. At other times it sends no queries
// and gives no warnings.

import type { Finding } from "../../api/agent/findings.ts";
import { FORCE_SWITCHOVER_ANNOTATION, SET_PRIMARY_ANNOTATION } from "../../api/labels.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import type { ContextFields } from "../context.ts";
import {
  addressOf,
  type Facts,
  isPrimary,
  primariesOf,
  type RunningServer,
} from "../decide/facts.ts";
import { isHeldBySchemas, isSwitchoverForced, switchoverTarget } from "../decide/steady.ts";
import type { ObservationCollector } from "../observe/observer.ts";
import type { InstanceReportTaskFields } from "../publish/report.ts";
import type { ActionRunner } from "../act/actor.ts";
import {
  SwitchoverBlockerKiller,
  type SwitchoverBlockerKillerOptions,
} from "../act/switchover/blockers.ts";
import type { SwitchoverAndShutdownHandler } from "../act/drain.ts";
import {
  chooseSwitchoverTarget,
  describeMissingTarget,
  findServiceObstacle,
  switchoverCandidates,
} from "../act/switchover/target.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "./task.ts";

export type SwitchoverBlockerCheckOptions =
  & SwitchoverBlockerKillerOptions
  & ContextFields<"client">
  & {
    readonly observer: Pick<ObservationCollector, "localFacts">;
    readonly actor: Pick<ActionRunner, "history" | "running" | "setSwitchoverBlocked">;
    readonly drainer: Pick<SwitchoverAndShutdownHandler, "draining">;
  };

const CHECK_INTERVAL_MS = 500;
/** While a switchover stays blocked, each check costs requests to the API server. */
const BLOCKED_CHECK_INTERVAL_MS = 1_500;
const SCHEMAS_DIFFER_MESSAGE =
  "the switchover waits because the members' schemas differ, so the new primary might lack " +
  "tables. Repair the schemas, or force a switchover to a member that has all the data. To force " +
  `it, set the annotations ${SET_PRIMARY_ANNOTATION} and ${FORCE_SWITCHOVER_ANNOTATION}`;

export class SwitchoverBlockerCheck implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "switchover-check",
    runsOn: "server",
    whilePaused: "skip",
    writes: [],
    intervalMs: CHECK_INTERVAL_MS,
    retryMs: BLOCKED_CHECK_INTERVAL_MS,
    activity: "checking what would block the switchover",
    testedBy: "simulation",
  };
  readonly #options: SwitchoverBlockerCheckOptions;
  /**
   * The primary that is being checked for connections that would block the pending switchover.
   * `key` is its server UUID, and `blockers` finds those connections. If this field changes during
   * a check, the check's result is outdated and is discarded.
   */
  #wanted: { readonly key: string; readonly blockers: SwitchoverBlockerKiller } | undefined;
  #blockingReason: string | undefined;
  #targets: readonly ViewMember[] = [];
  #isClear = false;
  #isRestartNext = false;

  constructor(options: SwitchoverBlockerCheckOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const message = this.#blockingReason;
    return message === undefined ? [] : [{ reason: "SwitchoverBlocked", message }];
  }

  /**
   * Reports "clear" if this member is the primary, is next in a rolling restart, and can switch
   * over without blocking writes. The operator reads this value from the instance report.
   */
  get report(): InstanceReportTaskFields {
    return { switchover: this.#isRestartNext && this.#isClear ? "clear" : "unchecked" };
  }

  observe({ findings, local }: TaskView): void {
    const { actor, drainer, observer } = this.#options;
    this.#targets = [];
    // A switchover that has started checks for blockers itself.
    if (drainer.draining || actor.running?.type === "set-primary") return;
    const facts = observer.localFacts(local, actor.history);
    const { paused, switchover } = facts.cluster ?? {};
    const schemasDiffer = isHeldBySchemas(
      facts,
      findings.some(({ reason }) => reason === "SchemasDiffer"),
    );
    this.#isRestartNext = switchover?.restartNext === facts.self.pod;
    const [primary] = local.server === "up" ? primariesOf(local.member) : [];
    const targets = local.server === "up" && !paused ? this.#targetsOf(facts, local) : [];
    if (primary === undefined || targets.length === 0) this.#reset(undefined);
    else if (schemasDiffer) this.#reset(SCHEMAS_DIFFER_MESSAGE);
    else this.#watch(primary, targets);
    actor.setSwitchoverBlocked(schemasDiffer || this.#blockingReason !== undefined);
  }

  isNeeded(): boolean {
    return this.#targets.length > 0;
  }

  async run(): Promise<RunResult> {
    const wanted = this.#wanted;
    if (wanted === undefined) return { skippedForMs: 0 };
    const result = await this.#findBlockingReason(wanted.blockers, this.#targets)
      .then((hold) => ({ hold }), (error: unknown) => ({ error }));
    if (wanted !== this.#wanted) return { skippedForMs: 0 };
    this.#blockingReason = "hold" in result ? result.hold : undefined;
    this.#isClear = "hold" in result && result.hold === undefined;
    if ("error" in result) throw result.error;
    return this.#isClear ? CHECK_INTERVAL_MS : BLOCKED_CHECK_INTERVAL_MS;
  }

  #watch(primary: ViewMember, targets: readonly ViewMember[]): void {
    this.#targets = targets;
    if (this.#wanted?.key === primary.uuid) return;
    this.#reset(undefined);
    this.#wanted = {
      key: primary.uuid,
      blockers: new SwitchoverBlockerKiller(this.#options, primary),
    };
  }

  #targetsOf(facts: Facts, local: RunningServer): readonly ViewMember[] {
    const to = switchoverTarget(facts, local);
    if (to === undefined) {
      return this.#isRestartNext && isPrimary(local.member) ? switchoverCandidates(local) : [];
    }
    if (isSwitchoverForced(facts, to)) return [];
    return local.member.members.filter((row) => addressOf(row) === to);
  }

  #reset(hold: string | undefined): void {
    this.#wanted?.blockers.close();
    this.#wanted = undefined;
    this.#blockingReason = hold;
    this.#isClear = false;
  }

  async #findBlockingReason(
    blockers: SwitchoverBlockerKiller,
    targets: readonly ViewMember[],
  ): Promise<string | undefined> {
    const { signal } = new AbortController();
    const choice = await chooseSwitchoverTarget(this.#options, targets, signal);
    if (choice.target === undefined) return describeMissingTarget(choice);
    return await blockers.findBlockingReason(choice.target) ??
      await findServiceObstacle(this.#options, choice.target, signal);
  }
}
