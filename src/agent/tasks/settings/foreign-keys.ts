// Warns while this server enforces foreign keys in MySQL's SQL layer by default
// (mysql/config/foreign-keys.ts), and reports whether the operator may change that default. Every
// member checks, because any of them can become the primary.

import type { Finding } from "../../../api/agent/findings.ts";
import { ANY_FOREIGN_KEY_SQL, isApplicationAccount } from "../../../api/cluster/source-scope.ts";
import { readPrivilegeHolders } from "../../../mysql/accounts/holders.ts";
import {
  FOREIGN_KEY_BUG,
  hasSqlLayerForeignKeys,
  NATIVE_FOREIGN_KEYS,
  NATIVE_FOREIGN_KEYS_PRICE,
} from "../../../mysql/config/foreign-keys.ts";
import { derivePauseMs, ScanTimer } from "../../../mysql/dictionary/pace.ts";
import { DICTIONARY_TIMEOUT_MS } from "../../../mysql/dictionary/slices.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import { isLostConnection, type Task, type TaskDeclaration } from "../task.ts";

type ForeignKeyOptions = ContextFields<"clock" | "identity"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

const INTERVAL_MS = 60_000;
const SETTING_SQL = `SELECT @@version version,
  (SELECT VARIABLE_SOURCE FROM performance_schema.variables_info
    WHERE VARIABLE_NAME = '${NATIVE_FOREIGN_KEYS}') source,
  (SELECT VARIABLE_VALUE FROM performance_schema.global_variables
    WHERE VARIABLE_NAME = 'enable_cascade_triggers') triggers`;

export class ForeignKeyObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "foreign-keys",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: INTERVAL_MS,
    activity: "checking how foreign keys are enforced",
  };
  findings: readonly Finding[] = [];
  report: InstanceReportTaskFields = {};
  readonly #options: ForeignKeyOptions;

  constructor(options: ForeignKeyOptions) {
    this.#options = options;
  }

  readonly isExpected = isLostConnection;

  async run(): Promise<number> {
    const { clock, identity, local } = this.#options;
    const timer = new ScanTimer(clock);
    const state = await local.withSession((session) => timer.time(() => classify(session)));
    // The comparison comes first, because a switchover hides rows that only the primary has.
    const choice = `run kubectl mysql verify ${identity.clusterName} -n ${identity.namespace}, ` +
      `resolve any difference, and set ${NATIVE_FOREIGN_KEYS}: "ON" in spec.mysqld, which causes ` +
      `a rolling restart. With ON, ${NATIVE_FOREIGN_KEYS_PRICE}`;
    const message = state === "needed"
      ? `${FOREIGN_KEY_BUG}. The operator leaves it OFF, because an application account may read ` +
        `the binary log, or cascade triggers are on. To keep it, set it to "OFF". Or ${choice}`
      : `tables have foreign keys, and ${FOREIGN_KEY_BUG}. After an equal comparison, the ` +
        `member's next restart turns it ON. To do that now, ${choice}`;
    const isUnsafe = state === "needed" || state === "unsafe";
    this.findings = isUnsafe ? [{ reason: "ForeignKeysUnsafe", message }] : [];
    this.report = { mayUseNativeKeys: state === "unsafe" || state === "unused" };
    return derivePauseMs({ readMs: timer.readMs, hasFailed: false }, INTERVAL_MS);
  }
}

/** "settled" means that the variable is set, or does not apply. Otherwise it is OFF by default. */
async function classify(session: Session): Promise<"settled" | "needed" | "unsafe" | "unused"> {
  const [{ source, triggers, version } = {}] = await session.query(SETTING_SQL);
  if (source !== "COMPILED" || !hasSqlLayerForeignKeys(String(version))) return "settled";
  const readers = await readPrivilegeHolders(session, "Repl_slave_priv = 'Y'");
  if (triggers === "ON" || readers.some(isApplicationAccount)) return "needed";
  const keys = await session.query(ANY_FOREIGN_KEY_SQL, [], DICTIONARY_TIMEOUT_MS);
  return keys.length > 0 ? "unsafe" : "unused";
}
