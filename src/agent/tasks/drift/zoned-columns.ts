// Warns about generated columns that MySQL can replicate wrongly (mysql/zoned-columns.ts).

import type { Finding } from "../../../api/agent/findings.ts";
import { derivePauseMs, readPostponementMs, ScanTimer } from "../../../mysql/dictionary/pace.ts";
import { findZonedColumns } from "../../../mysql/zoned-columns.ts";
import type { ContextFields } from "../../context.ts";
import { isCoordinatingPrimary } from "../../decide/facts.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import {
  isLostConnection,
  type RunResult,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

type Options = ContextFields<"clock" | "identity"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

const INTERVAL_MS = 60_000;
const MAX_NAMES = 5;

export class ZonedColumnObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "zoned-columns",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: INTERVAL_MS,
    activity: "checking the generated columns",
  };
  readonly isExpected = isLostConnection;
  readonly #options: Options;
  /** Undefined until this primary has checked. */
  #names: readonly string[] | undefined;
  #primarySince: number | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    if (!this.#names?.length || !this.isNeeded()) return [];
    const { clusterName, namespace } = this.#options.identity;
    const more = this.#names.length > MAX_NAMES ? " and others" : "";
    const message = "these stored generated columns depend on the session's time zone: " +
      `${this.#names.slice(0, MAX_NAMES).join(", ")}${more}. If sessions use different zones, ` +
      "secondaries, standbys and point-in-time restores can get other values, so backups and " +
      `${clusterName}-readable use the primary. Make them ` +
      "ordinary columns, or change the TIMESTAMP columns that they use to DATETIME. On MySQL 9.7, " +
      "you can instead use CAST(name AT TIME ZONE 'UTC' AS DATETIME) in each expression. " +
      `Then run kubectl mysql verify ${clusterName} -n ${namespace}`;
    return [{ reason: "GeneratedColumnsUnsafe", message }];
  }

  /** The operator keeps the warning across changes of the primary, until one reports this. */
  get report(): InstanceReportTaskFields {
    return { generatedColumnsSafe: this.#names?.length === 0 };
  }

  observe({ local }: TaskView): void {
    const isChecker = local.server === "up" && isCoordinatingPrimary(local.member);
    if (!isChecker) this.#names = undefined;
    this.#primarySince = isChecker
      ? this.#primarySince ?? this.#options.clock.monotonic()
      : undefined;
  }

  isNeeded(): boolean {
    return this.#primarySince !== undefined;
  }

  run(): Promise<RunResult> {
    const { clock, local } = this.#options;
    return local.withSession(async (session) => {
      const postponedMs = await readPostponementMs(
        session,
        clock.monotonic() - (this.#primarySince ?? 0),
      );
      if (postponedMs > 0) return { skippedForMs: postponedMs };
      const timer = new ScanTimer(clock);
      this.#names = await timer.time(() => findZonedColumns(session, MAX_NAMES + 1));
      return derivePauseMs({ readMs: timer.readMs, hasFailed: false }, INTERVAL_MS);
    });
  }
}
