// Reports scheduled events that came with `spec.initFrom` and run here, until the user has decided
// whether they should. A replacement for the original needs them, but they change a test copy's data.

import type { Finding } from "../../../api/agent/findings.ts";
import { parseTime } from "../../../base/clock.ts";
import { isMysqlAccessError } from "../../../mysql/session.ts";
import { formatTruncatedNameList } from "../../../mysql/shell/reboot-check.ts";
import type { RootPasswordRotation } from "../accounts/password-rotation.ts";
import {
  isLostConnection,
  type RunResult,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

type RootLogin = Pick<RootPasswordRotation, "openSession">;

const RUNNING_EVENTS_SQL = `
  SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) id FROM information_schema.EVENTS
   WHERE STATUS = 'ENABLED' AND @@event_scheduler = 'ON' AND UNIX_TIMESTAMP(CREATED) * 1000 < ?
   ORDER BY id`;

export class CopiedEventObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "copied-events",
    runsOn: "primary",
    whilePaused: "skip",
    writes: [],
    intervalMs: 15_000,
    activity: "listing the scheduled events that came with spec.initFrom",
  };
  readonly #root: RootLogin;
  #isEligible = false;
  #running: readonly string[] = [];

  constructor({ root }: { root: RootLogin }) {
    this.#root = root;
  }

  get findings(): readonly Finding[] {
    if (!this.#isEligible || this.#running.length === 0) return [];
    const message = "The original's scheduled events run in this copy: " +
      `${formatTruncatedNameList(this.#running)}. To stop them, set event_scheduler: "OFF" in ` +
      "spec.mysqld, or disable them. To keep them, remove spec.initFrom";
    return [{ reason: "CopiedEventsRunning", message }];
  }

  isExpected(error: unknown): boolean {
    return isMysqlAccessError(error) || isLostConnection(error);
  }

  /** A standby is meant to take over its source's events at the cut-over. */
  isNeeded({ spec }: TaskView): boolean {
    const { initFrom, replica } = spec ?? {};
    return initFrom !== undefined && initFrom.source === undefined && replica === undefined;
  }

  standDown(): void {
    this.#isEligible = false;
  }

  async run({ cluster }: TaskView): Promise<RunResult> {
    this.#isEligible = true;
    const copiedAt = parseTime(cluster?.bootstrap.at);
    if (copiedAt === undefined) return "skipped";
    const session = await this.#root.openSession();
    const rows = await session.query(RUNNING_EVENTS_SQL, [copiedAt]).finally(() => session.close());
    this.#running = rows.map(({ id }) => String(id));
  }
}
