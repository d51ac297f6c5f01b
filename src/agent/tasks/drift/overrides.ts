// Reports variables of the local server that a statement has moved away from the spec.

import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import { describeOverrides } from "../../../mysql/config/overrides.ts";
import { sqlErrno } from "../../../mysql/session.ts";
import { readVariables } from "../../../mysql/config/variable-origins.ts";
import type { Uses } from "../../context.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { LocalObserver } from "../../observe/local.ts";
import type { ServerFiles } from "../../observe/pending.ts";
import type { Task, TaskView } from "../../observe/task.ts";

export type OverrideOptions = Uses<"clock" | "log"> & {
  readonly local: Pick<LocalObserver, "session">;
  readonly serverFiles: ServerFiles;
};

const EVERY_MS = 15_000;
/** A new override is reported when it is still there after this long: MySQL Shell sets some variables for a moment. */
const CONFIRM_MS = 2_000;
const MOST = 10;

export class OverrideObserver implements Task {
  readonly #options: OverrideOptions;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "comparing the server's variables with the spec",
    "Check the privileges of the agent's account",
  );
  #overrides: readonly Finding[] = [];
  #seen: readonly string[] = [];

  constructor(options: OverrideOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return [...this.#overrides, ...this.#failure.findings];
  }

  look({ local }: TaskView): void {
    if (local.server === "up") this.#rounds.begin(() => this.#read());
  }

  async #read(): Promise<number> {
    const { local, log, serverFiles } = this.#options;
    try {
      const { user = {}, wanted, written } = await serverFiles();
      if (local.session === undefined) return CONFIRM_MS;
      const found = describeOverrides({
        variables: await readVariables(local.session),
        written: written.text,
        wanted: wanted.text,
        user,
        agentUser: AGENT_USER,
      });
      this.#failure.succeeded();
      const isStable = found.every((message) => this.#seen.includes(message));
      this.#seen = found;
      if (!isStable) return CONFIRM_MS;
      this.#overrides = found.slice(0, MOST).map((message) => ({
        reason: "SettingOverridden",
        message,
      }));
    } catch (error) {
      // A lost connection is the loop's to report.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      log.debug("variables not compared", { err: describeError(error) });
    }
    return EVERY_MS;
  }
}
