// Reports the changed mysqld settings, and applies them without a restart if all are dynamic.
//
// The agent applies nothing until the operator has approved the configuration's hash on this Pod.
// The operator does so after the preflight check, for one member at a time. The agent then sets the
// variables, reads them back, and updates my.cnf, so that they also outlast a crash of mysqld.

import { existsSync, readFileSync } from "node:fs";
import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { acquireAgentTaskLock, waitForBinaryLogMutex } from "../../../mysql/binlog/binary-logs.ts";
import {
  type Assignment,
  findStaticVariables,
  findUnappliedVariables,
  isRejection,
  type LiveChangePlan,
  planLiveChanges,
  replaceOptions,
  setVariables,
} from "../../../mysql/config/live-variables.ts";
import { readVariablesWithOrigins } from "../../../mysql/config/variable-origins.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { replaceFile } from "../../init/files.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { PendingRestartChecker, PendingSettings } from "../../observe/pending.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type { MemoryAndVolumeLimitsObserver } from "../limits/granted-resources.ts";
import type { ServerSizer } from "../sizing/server-sizer.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

type LiveSettingsOptions = ContextFields<"clock" | "log"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly pending: Pick<PendingRestartChecker, "poll" | "hurry">;
  readonly resources: Pick<MemoryAndVolumeLimitsObserver, "poll" | "hurry">;
  readonly sizer: Pick<ServerSizer, "sizesFor" | "noteChange">;
  readonly runDirectory: string;
};

type Verdict = "possible" | "impossible" | "applied";
type Outcome = { readonly verdict: Verdict; readonly needRestart?: readonly string[] };

const UNCONFIRMED_FILE = "unconfirmed-settings.json";
/** For this long after a change, the agent looks for the next step once a second. */
const EAGER_MS = 120_000;
const EAGER_INTERVAL_MS = 1_000;
const PATIENT_INTERVAL_MS = 10_000;

export class LiveSettingsApplier implements Task {
  readonly name = "live-settings";
  readonly #options: LiveSettingsOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "changing server variables without a restart",
    "Request a rolling restart to apply the change",
  );
  #pending: PendingSettings | undefined;
  #checked: Outcome & { readonly key: string } | undefined;
  /**
   * The variables that were set, but not confirmed in my.cnf. They stay pending even if the user
   * reverts the change, because mysqld may still have the new values.
   */
  #unconfirmed: readonly string[];
  #specSettings: string | undefined;
  #specChangedAt = -Infinity;
  #checkedAt = -Infinity;

  constructor(options: LiveSettingsOptions) {
    this.#options = options;
    const file = `${options.runDirectory}/${UNCONFIRMED_FILE}`;
    this.#unconfirmed = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : [];
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  get report(): InstanceReportTaskFields {
    const verdict = this.#verdict();
    return {
      pending: this.#pending?.names ?? [],
      pendingBy: this.#pending?.by ?? "",
      liveSettings: verdict === "applied" ? "possible" : verdict ?? "unchecked",
      needRestart: verdict === "impossible" ? this.#checked?.needRestart : undefined,
    };
  }

  poll({ cluster, local }: TaskInput, scheduler: TaskScheduler): void {
    const { clock, resources } = this.#options;
    const pending = this.#pollFiles(cluster);
    if (pending === undefined || pending.names.length === 0) {
      this.#checked = undefined;
      return this.#failure.succeeded();
    }
    const verdict = this.#verdict();
    if (local.server !== "up" || verdict === "impossible" || verdict === "applied") return;
    const isEager = clock.monotonic() - this.#checkedAt < EAGER_MS;
    resources.hurry(isEager ? EAGER_INTERVAL_MS : PATIENT_INTERVAL_MS);
    const isApproved = resources.poll().approvedConfig === pending.by && cluster?.paused === false;
    if (verdict === undefined || isApproved) {
      scheduler.startIfDue(() => this.#round(pending, isApproved));
    }
  }

  /** After a change of spec.mysqld, reads the mounted files often, until the change arrives. */
  #pollFiles(cluster: TaskInput["cluster"]): PendingSettings | undefined {
    const { clock, pending } = this.#options;
    const now = clock.monotonic();
    if (cluster?.spec !== undefined) {
      const settings = JSON.stringify(cluster.spec.mysqld ?? {});
      if (settings !== (this.#specSettings ?? settings)) this.#specChangedAt = now;
      this.#specSettings = settings;
    }
    if (now - this.#specChangedAt < EAGER_MS) pending.hurry();
    const changed = pending.poll();
    const names = [...new Set([...changed?.names ?? [], ...this.#unconfirmed])].sort();
    return this.#pending = changed && { ...changed, names };
  }

  #verdict(): Verdict | undefined {
    if (this.#pending === undefined) return undefined;
    if (this.#pending.names.length === 0) return "possible";
    return this.#checked?.key === keyOf(this.#pending) ? this.#checked.verdict : undefined;
  }

  async #round(pending: PendingSettings, isApproved: boolean): Promise<number> {
    const { clock, local } = this.#options;
    const outcome = await this.#failure.track(local.withSession<Outcome>(async (session) => {
      const { assignments, needRestart } = await this.#plan(session, pending);
      if (needRestart.length > 0) return { verdict: "impossible", needRestart };
      return isApproved ? this.#apply(session, assignments, pending) : { verdict: "possible" };
    }));
    this.#checked = { key: keyOf(pending), ...outcome };
    this.#checkedAt = clock.monotonic();
    return 0;
  }

  async #plan(session: Session, pending: PendingSettings): Promise<LiveChangePlan> {
    const { names, wanted } = pending;
    const { assignments, needRestart } = planLiveChanges({
      names,
      wanted,
      variables: await readVariablesWithOrigins(session),
      automatic: await this.#options.sizer.sizesFor(session, wanted),
    });
    const others = names.filter((name) => !needRestart.includes(name));
    const fixed = await findStaticVariables(session, others);
    return { assignments, needRestart: [...needRestart, ...fixed].sort() };
  }

  async #apply(
    session: Session,
    assignments: readonly Assignment[],
    { names, wanted, written }: PendingSettings,
  ): Promise<Outcome> {
    const { log, pending, runDirectory, sizer } = this.#options;
    // This lock also keeps the sizing and the slow log from setting the same variables meanwhile.
    await acquireAgentTaskLock(session, "sizes");
    if (names.includes("max_binlog_size")) await waitForBinaryLogMutex(session);
    const before = this.#unconfirmed;
    await this.#setUnconfirmed(names);
    try {
      await setVariables(session, assignments);
    } catch (error) {
      if (!isRejection(error)) throw error;
      await this.#setUnconfirmed(before);
      // The server's message may quote a value, which could be secret.
      const err = describeError(error).replace(/value of '.*/s, "value");
      log.warn("mysqld rejects the settings at run time; they need a restart", { names, err });
      const rejected = names.filter((name) => err.includes(`'${name}'`));
      return { verdict: "impossible", needRestart: rejected.length > 0 ? rejected : names };
    }
    const findUnapplied = async (): Promise<string[]> =>
      findUnappliedVariables(assignments, await readVariablesWithOrigins(session));
    let unapplied = await findUnapplied();
    if (unapplied.length > 0) {
      // mysqld caps some variables by others that it may have set later in the statement, such as
      // innodb_io_capacity by innodb_io_capacity_max.
      await setVariables(session, assignments.filter(({ name }) => unapplied.includes(name)));
      unapplied = await findUnapplied();
    }
    if (unapplied.length > 0) {
      log.warn("mysqld did not take the settings; they need a restart", { names: unapplied });
      return { verdict: "impossible", needRestart: unapplied };
    }
    await replaceFile(`${runDirectory}/my.cnf`, replaceOptions(written, wanted, names), 0o644);
    await this.#setUnconfirmed([]);
    log.info("server variables changed without a restart", { names });
    pending.hurry();
    sizer.noteChange();
    return { verdict: "applied" };
  }

  async #setUnconfirmed(names: readonly string[]): Promise<void> {
    const file = `${this.#options.runDirectory}/${UNCONFIRMED_FILE}`;
    await replaceFile(file, JSON.stringify(names), 0o644);
    this.#unconfirmed = names;
  }
}

function keyOf({ by, written }: PendingSettings): string {
  return `${by}\n${written}`;
}
