// Measures whether a primary takes writes: whether a client has blocked them, how long commits wait,
// and whether a new login works. It writes nothing. The agent leaves a blocking client alone, because
// that may be maintenance or a backup.

import type { Finding } from "../../api/agent/findings.ts";
import { readDiskActivity, readWaitingCommits } from "../../mysql/clients/commits.ts";
import { IS_SET_BY_CURRENT_USER_SQL } from "../../mysql/config/variables.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import {
  isConnectionLimitError,
  isMysqlAccessError,
  type Session,
  sqlErrno,
} from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import {
  areCommitsSlow,
  deriveCommitHistory,
  NO_COMMITS,
  SLOW_COMMIT_MS,
} from "../decide/commits.ts";
import { isPrimary } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { AgentMetrics } from "../publish/metrics.ts";
import {
  isLostConnection,
  type ServerView,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
} from "./task.ts";

type Options = SiteRoleOption & ContextFields<"clock"> & {
  readonly local: Pick<LocalServerObserver, "open" | "withSession">;
  readonly metrics: Pick<AgentMetrics, "setCommitWait">;
};

/** A request for the global read lock blocks writes even while it waits. */
const BLOCK_SQL = `SELECT @@global.read_only isReadOnly, @@global.super_read_only isFenced,
  (SELECT MIN(t.PROCESSLIST_ID) FROM performance_schema.metadata_locks l
     JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID
    WHERE l.OBJECT_TYPE = 'GLOBAL' AND l.LOCK_TYPE = 'SHARED') holder`;
/** Group Replication and the agent set super_read_only too. */
const FENCING_CLIENT_SQL = `SELECT SET_USER user FROM performance_schema.variables_info
  WHERE VARIABLE_NAME = 'super_read_only' AND SET_USER NOT IN ('', 'mysql.session')
    AND NOT ${IS_SET_BY_CURRENT_USER_SQL}`;
/** A dump takes the lock for a moment, and a promotion passes through read_only. */
const MIN_OBSERVATIONS = 3;
const UNLOCK_ADVICE = "Unless that is intended, run SET GLOBAL read_only = OFF there";
const LOGIN_INTERVAL_MS = 8_000;
/** If the measurement fails for this long, nothing shows that writes work. It allows for one timeout. */
const MAX_FAILING_MS = 14_000;
const BUSY_INTERVAL_MS = 500;
const RUNBOOK = "see deploy/docs/troubleshooting.md#slow-writes";

export class BlockedWritesObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "blocked-writes",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: 2_500,
    activity: "checking that the primary takes writes",
  };
  readonly isExpected = isLostConnection;
  readonly #options: Options;
  #observations = 0;
  #message = "";
  /** Until then, super_read_only belongs to the election, and must stay on. */
  #wasWritable = false;
  readonly #session = new KeptSession();
  #commits = NO_COMMITS;
  #loginAt = -Infinity;
  #failingSince: number | undefined;
  #isActive = false;

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    if (!this.#isActive) return [];
    if (this.#observations >= MIN_OBSERVATIONS) {
      return [{ reason: "WritesBlocked", message: this.#message }];
    }
    const now = this.#options.clock.monotonic();
    if (now - (this.#failingSince ?? now) >= MAX_FAILING_MS) {
      const message = `the primary does not answer a new connection in time; ${RUNBOOK}`;
      return [{ reason: "WritesBlocked", message }];
    }
    if (!areCommitsSlow(this.#commits, now)) return [];
    const message = `commits take over ${SLOW_COMMIT_MS / 1_000} s, or hang; ${RUNBOOK}`;
    return [{ reason: "WritesSlow", message }];
  }

  /** A standby is read-only on purpose. */
  isNeeded({ local: { member } }: ServerView): boolean {
    return isPrimary(member) && siteRoleOf(this.#options) === "active";
  }

  async run(): Promise<number | undefined> {
    const startedAt = this.#options.clock.monotonic();
    if (!this.#isActive) this.#failingSince = undefined;
    this.#isActive = true;
    try {
      const session = await this.#session.get(() => this.#options.local.open());
      await this.#findBlockingClient(session);
      await this.#sampleCommits(session);
      await this.#logInIfDue();
    } catch (error) {
      if (!isExplainedRefusal(error)) this.#failingSince ??= startedAt;
      throw error;
    }
    this.#failingSince = undefined;
    return this.#commits.seenAt.size > 0 ? BUSY_INTERVAL_MS : undefined;
  }

  async #sampleCommits(session: Session): Promise<void> {
    const { clock, metrics } = this.#options;
    const waiting = await readWaitingCommits(session);
    const at = clock.monotonic();
    const isAnyOld = waiting.some(({ statementMs }) => statementMs > 0);
    const committedBytes = isAnyOld ? (await readDiskActivity(session)).committedBytes : 0;
    this.#commits = deriveCommitHistory(this.#commits, { at, waiting, committedBytes });
    if (this.#isActive) metrics.setCommitWait(this.#commits.waitMs);
  }

  async #logInIfDue(): Promise<void> {
    const { clock, local } = this.#options;
    if (clock.monotonic() - this.#loginAt < LOGIN_INTERVAL_MS) return;
    await local.withSession(() => Promise.resolve()).catch((error: unknown) => {
      if (!isExplainedRefusal(error)) throw error;
    });
    this.#loginAt = clock.monotonic();
  }

  async #findBlockingClient(session: Session): Promise<void> {
    const [row = {}] = await session.query(BLOCK_SQL);
    const isFenced = Number(row.isFenced) === 1;
    this.#wasWritable ||= !isFenced;
    let message: string | undefined;
    if (isFenced) {
      const [client] = this.#wasWritable ? await session.query(FENCING_CLIENT_SQL) : [];
      message = client &&
        `the primary rejects all writes, because the user ${client.user} has set ` +
          `super_read_only. ${UNLOCK_ADVICE}`;
    } else if (row.holder) {
      message = `all writes wait, because connection ${row.holder} has asked for the global read ` +
        `lock, as FLUSH TABLES WITH READ LOCK does. Let it finish, or run KILL ${row.holder} there`;
    } else if (Number(row.isReadOnly) === 1) {
      message =
        `the primary rejects the applications' writes, because read_only is ON. ${UNLOCK_ADVICE}`;
    }
    this.#observations = message === undefined ? 0 : this.#observations + 1;
    this.#message = message ?? "";
  }

  /** The commits' history stays, because a struggling server often misses a poll of the main loop. */
  standDown(): void {
    this.#isActive = false;
    this.#options.metrics.setCommitWait(0);
    this.#observations = 0;
    this.#wasWritable = false;
  }

  close(): void {
    this.#session.close();
  }
}

/** ConnectionsExhausted or AccountsDamaged names the cause. */
function isExplainedRefusal(error: unknown): boolean {
  return isMysqlAccessError(error) || isConnectionLimitError(sqlErrno(error));
}
