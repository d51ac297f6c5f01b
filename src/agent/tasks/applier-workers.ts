// Reports whether the group's applier has too many workers (mysql/replication/workers.ts), so that
// the operator requests a rejoin. It also lowers the variable, which an automatic rejoin reads.

import type { InstanceReport } from "../../api/agent/instance-report.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { readDumpSessions } from "../../mysql/clients/dump-sessions.ts";
import { derivePauseMs, ScanTimer } from "../../mysql/dictionary/pace.ts";
import { hasCascadingKeys, readWorkers, setWorkers } from "../../mysql/replication/workers.ts";
import { readDdlStatementCount } from "../../mysql/schemas.ts";
import type { Session } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { PendingRestartChecker } from "./settings/pending.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = ContextFields<"clock"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly pending: Pick<PendingRestartChecker, "current">;
};
type Report = Pick<InstanceReport, "applier" | "busyWith">;

const INTERVAL_MS = 3_000;
/** An import opens one session after another, and a migration pauses between its statements. */
const QUIET_MS = { dump: 5_000, ddl: 30_000 };
/** An application that never stops its DDL holds up the rejoin for this long. */
const MAX_DDL_WAIT_MS = 600_000;

export class ApplierWorkerLimiter implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "applier-workers",
    runsOn: "online",
    whilePaused: "observe",
    writes: ["replica_parallel_workers"],
    intervalMs: INTERVAL_MS,
    activity: "looking for cascading foreign keys",
    testedBy: "integration/agent-applier-workers.test.ts",
  };
  readonly isExpected = isLostConnection;
  report: Report = {};
  readonly #options: Options;
  #scan = { executed: "", hasKeys: false, pauseUntil: 0 };
  #ddl = { count: 0, at: -Infinity };
  #dumpAt = -Infinity;
  #outdatedSince: number | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  standDown(): void {
    this.report = {};
    this.#scan = { executed: "", hasKeys: false, pauseUntil: 0 };
  }

  async run({ mayWrite }: TaskView): Promise<void> {
    const { local, pending } = this.#options;
    const before = this.report;
    const report = await local.withSession(async (session): Promise<Report> => {
      if (!await this.#hasKeys(session)) return { applier: "parallel" };
      const { chosen, next, running } = await readWorkers(session, pending.current?.written);
      if (chosen !== undefined) return { applier: "user" };
      if (next !== 1 && mayWrite) await setWorkers(session, 1);
      const busyWith = await this.#readActivity(session, running > 1);
      return { applier: running > 1 ? "outdated" : "single", ...busyWith && { busyWith } };
    });
    // The member may have left meanwhile.
    if (this.report === before) this.report = report;
  }

  /** Scans the dictionary only after a commit, and for at most a small share of the time. */
  async #hasKeys(session: Session): Promise<boolean> {
    const { clock } = this.#options;
    if (clock.monotonic() < this.#scan.pauseUntil) return this.#scan.hasKeys;
    const executed = await readExecutedGtids(session);
    if (executed === this.#scan.executed) return this.#scan.hasKeys;
    const timer = new ScanTimer(clock);
    const hasKeys = await timer.time(() => hasCascadingKeys(session));
    const pauseMs = derivePauseMs({ readMs: timer.readMs, hasFailed: false }, 0);
    this.#scan = { executed, hasKeys, pauseUntil: clock.monotonic() + pauseMs };
    return hasKeys;
  }

  async #readActivity(session: Session, isOutdated: boolean): Promise<Report["busyWith"]> {
    const now = this.#options.clock.monotonic();
    this.#outdatedSince = isOutdated ? this.#outdatedSince ?? now : undefined;
    if ((await readDumpSessions(session)).length > 0) this.#dumpAt = now;
    if (now - this.#dumpAt < QUIET_MS.dump) return "dump";
    if (now - (this.#outdatedSince ?? -Infinity) > MAX_DDL_WAIT_MS) return undefined;
    const count = await readDdlStatementCount(session);
    if (count !== this.#ddl.count) this.#ddl = { count, at: now };
    return now - this.#ddl.at < QUIET_MS.ddl ? "ddl" : undefined;
  }
}
