// Warns if a client keeps a healthy primary from taking writes. The agent leaves that alone, because
// it may be maintenance or a backup.

import type { Finding } from "../../api/agent/findings.ts";
import { IS_SET_BY_CURRENT_USER_SQL } from "../../mysql/config/variables.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import { isPrimary } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import {
  isLostConnection,
  type ServerView,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
} from "./task.ts";

type Options = SiteRoleOption & { readonly local: Pick<LocalServerObserver, "open"> };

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

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    if (this.#observations < MIN_OBSERVATIONS) return [];
    return [{ reason: "WritesBlocked", message: this.#message }];
  }

  /** A standby is read-only on purpose. */
  isNeeded({ local: { member } }: ServerView): boolean {
    return isPrimary(member) && siteRoleOf(this.#options) === "active";
  }

  async run(): Promise<void> {
    const session = await this.#session.get(() => this.#options.local.open());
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

  standDown(): void {
    this.#observations = 0;
    this.#wasWritable = false;
  }

  close(): void {
    this.#session.close();
  }
}
