// The variable reconciler's input for changes of my.cnf, which need no restart if all are dynamic.
//
// The agent applies nothing until the operator has approved the configuration's hash on this Pod.
// The operator does so after the preflight check, for one member at a time. The agent then sets the
// variables, reads them back, and updates my.cnf, so that they also outlast a crash of mysqld.

import { z } from "zod";
import { describeError } from "../../../base/errors.ts";
import {
  type Assignment,
  findStaticVariables,
  findUnappliedVariables,
  type LiveChangeInput,
  planLiveChanges,
  replaceOptions,
  setVariables,
} from "../../../mysql/config/live-variables.ts";
import { readVariablesWithOrigins } from "../../../mysql/config/variable-origins.ts";
import { isRejection, type Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { replaceFile } from "../../init/files.ts";
import { StateFile } from "../../init/state-file.ts";
import type { PendingRestartChecker, PendingSettings } from "../settings/pending.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";

export type LiveSettingsOptions = ContextFields<"log"> & {
  readonly pending: Pick<PendingRestartChecker, "current" | "run">;
  readonly runDirectory: string;
};

type Verdict = "possible" | "impossible" | "applied";
type Outcome = { readonly verdict: Verdict; readonly needRestart?: readonly string[] };

const UNCONFIRMED_FILE = "unconfirmed-settings.json";

export class LiveSettings {
  readonly #options: LiveSettingsOptions;
  #checked: Outcome & { readonly key: string } | undefined;
  /**
   * The variables that were set, but not confirmed in my.cnf. They stay pending even if the user
   * reverts the change, because mysqld may still have the new values.
   */
  #unconfirmed: readonly string[];
  readonly #unconfirmedFile: StateFile<readonly string[]>;

  constructor(options: LiveSettingsOptions) {
    this.#options = options;
    const path = `${options.runDirectory}/${UNCONFIRMED_FILE}`;
    this.#unconfirmedFile = new StateFile<readonly string[]>(path, z.array(z.string()));
    this.#unconfirmed = this.#unconfirmedFile.readSync() ?? [];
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

  /** The change that is unchecked, or that is possible and has the hash `approved`. */
  findDue(approved: string | undefined): PendingSettings | undefined {
    const pending = this.#pending;
    if (!pending?.names.length) return this.#checked = undefined;
    const verdict = this.#verdict();
    return verdict === undefined || verdict === "possible" && pending.by === approved
      ? pending
      : undefined;
  }

  /** Checks whether the change needs a restart. If not, and if it is approved, applies it. */
  async advance(
    session: Session,
    change: PendingSettings & LiveChangeInput,
    isApproved: boolean,
  ): Promise<void> {
    const { assignments, needRestart: known } = planLiveChanges(change);
    const others = change.names.filter((name) => !known.includes(name));
    const needRestart = [...known, ...await findStaticVariables(session, others)].sort();
    let outcome: Outcome = { verdict: "possible" };
    if (needRestart.length > 0) outcome = { verdict: "impossible", needRestart };
    else if (isApproved) outcome = await this.#apply(session, assignments, change);
    this.#checked = { key: keyOf(change), ...outcome };
  }

  /** An earlier setting may have locked the agent out. A restart can still undo that. */
  requireRestart(change: PendingSettings): void {
    this.#checked = { key: keyOf(change), verdict: "impossible", needRestart: change.names };
  }

  get #pending(): PendingSettings | undefined {
    const changed = this.#options.pending.current;
    if (changed === undefined || this.#unconfirmed.length === 0) return changed;
    return { ...changed, names: [...new Set([...changed.names, ...this.#unconfirmed])].sort() };
  }

  #verdict(): Verdict | undefined {
    if (this.#pending === undefined) return undefined;
    if (this.#pending.names.length === 0) return "possible";
    return this.#checked?.key === keyOf(this.#pending) ? this.#checked.verdict : undefined;
  }

  async #apply(
    session: Session,
    assignments: readonly Assignment[],
    { names, wanted, written }: PendingSettings,
  ): Promise<Outcome> {
    const { log, pending, runDirectory } = this.#options;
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
    await pending.run();
    return { verdict: "applied" };
  }

  async #setUnconfirmed(names: readonly string[]): Promise<void> {
    await this.#unconfirmedFile.write(names);
    this.#unconfirmed = names;
  }
}

function keyOf({ by, written }: PendingSettings): string {
  return `${by}\n${written}`;
}
