// Warns when a system variable of the local server differs from the Cluster's spec because it was
// changed with SET GLOBAL or SET PERSIST.

import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import { describeOverriddenVariables } from "../../../mysql/config/overrides.ts";
import { sqlErrno } from "../../../mysql/session.ts";
import { readVariablesWithOrigins } from "../../../mysql/config/variable-origins.ts";
import type { ContextFields } from "../../context.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { MyCnfFilesReader } from "../../observe/pending.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

export type VariableOverrideObserverOptions = ContextFields<"clock" | "log"> & {
  readonly local: Pick<LocalServerObserver, "session">;
  readonly serverFiles: MyCnfFilesReader;
};

const CHECK_INTERVAL_MS = 15_000;
/**
 * A changed variable is reported only if it is still changed after this delay, because MySQL Shell
 * sets some variables briefly.
 */
const RECHECK_DELAY_MS = 2_000;
const MAX_REPORTED_VARIABLES = 10;

export class VariableOverrideObserver implements Task {
  readonly name = "setting-overrides";
  readonly #options: VariableOverrideObserverOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "comparing the server's variables with the spec",
    "Check the privileges of the agent's account",
  );
  #overrides: readonly Finding[] = [];
  #previousMessages: readonly string[] = [];

  constructor(options: VariableOverrideObserverOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return [...this.#overrides, ...this.#failure.findings];
  }

  poll({ isSteady, local }: TaskInput, scheduler: TaskScheduler): void {
    if (local.server === "up") scheduler.startIfDue(() => this.#read(!isSteady));
  }

  async #read(mayBootstrap: boolean): Promise<number> {
    const { local, log, serverFiles } = this.#options;
    try {
      const { user = {}, wanted, written } = await serverFiles();
      if (local.session === undefined) return RECHECK_DELAY_MS;
      const found = describeOverriddenVariables({
        variables: await readVariablesWithOrigins(local.session),
        written: written.text,
        wanted: wanted.text,
        user,
        agentUser: AGENT_USER,
        mayBootstrap,
      });
      this.#failure.succeeded();
      const isStable = found.every((message) => this.#previousMessages.includes(message));
      this.#previousMessages = found;
      if (!isStable) return RECHECK_DELAY_MS;
      this.#overrides = found.slice(0, MAX_REPORTED_VARIABLES).map((message) => ({
        reason: "SettingOverridden",
        message,
      }));
    } catch (error) {
      // Record only SQL errors as failures of this task. The agent's main loop already reports a
      // lost connection.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      log.debug("cannot compare the server's variables with the spec", {
        err: describeError(error),
      });
    }
    return CHECK_INTERVAL_MS;
  }
}
