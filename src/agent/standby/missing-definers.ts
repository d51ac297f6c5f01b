// Reports objects that have arrived from the source without their definer, because accounts do not
// replicate. Such a trigger makes every write to its table fail after the cut-over.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { derivePauseMs, ScanTimer } from "../../mysql/dictionary/pace.ts";
import { isMysqlAccessError } from "../../mysql/session.ts";
import { formatTruncatedNameList } from "../../mysql/shell/reboot-check.ts";
import { readMissingDefiners } from "../../mysql/standby/definers.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "../tasks/task.ts";

type RootLogin = Pick<RootPasswordRotation, "openSession">;

const CHECK_INTERVAL_MS = 30_000;
const TIMEOUT_FINDING: Finding = {
  reason: "CheckTimedOut",
  message: "listing the definers of replicated objects timed out, so it is unknown whether all " +
    "exist. The agent tries again after a pause. Check the primary's CPU and disk load",
};

export class MissingDefinerObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "missing-definers",
    runsOn: "primary",
    whilePaused: "skip",
    writes: [],
    intervalMs: CHECK_INTERVAL_MS,
    retryMs: 5_000,
    activity: "listing the definers of replicated objects",
  };
  readonly #root: RootLogin;
  readonly #clock: Clock;
  /** spec.replica.enabled; undefined while this agent does not check. */
  #enabled: boolean | undefined;
  #missing: readonly string[] = [];
  #hasTimedOut = false;

  constructor({ clock, root }: { clock: Clock; root: RootLogin }) {
    this.#clock = clock;
    this.#root = root;
  }

  get findings(): readonly Finding[] {
    if (this.#enabled === undefined) return [];
    if (this.#missing.length === 0) return this.#hasTimedOut ? [TIMEOUT_FINDING] : [];
    const message =
      "Views, routines, triggers or events fail, because their definers do not exist: " +
      `${formatTruncatedNameList(this.#missing)}. Accounts do not replicate, so create them here ` +
      "with their privileges";
    return [{ reason: "DefinersMissing", message }];
  }

  isExpected(error: unknown): boolean {
    return isMysqlAccessError(error) || isLostConnection(error);
  }

  isNeeded({ spec }: TaskView): boolean {
    return spec?.replica !== undefined;
  }

  rerunKey({ spec }: TaskView): boolean | undefined {
    return this.#enabled = spec?.replica?.enabled;
  }

  standDown(): void {
    this.#enabled = undefined;
  }

  async run(): Promise<number> {
    using session = await this.#root.openSession();
    const timer = new ScanTimer(this.#clock);
    try {
      this.#missing = await timer.time(() => readMissingDefiners(session));
    } catch (error) {
      if (!timer.hasTimedOut) throw error;
    }
    this.#hasTimedOut = timer.hasTimedOut;
    return derivePauseMs({ readMs: timer.readMs, hasFailed: timer.hasTimedOut }, CHECK_INTERVAL_MS);
  }
}
