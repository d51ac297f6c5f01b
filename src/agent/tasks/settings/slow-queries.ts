// With spec.logs.slowQueries, copies mysqld's slow query log to the agent's log.
//
// mysqld writes to a small memory-backed volume, so the log stays bounded even if no agent reads
// it. In each round the agent renames the file, lets mysqld start a new one, prints a limited
// number of entries and deletes the old file.

import { existsSync } from "node:fs";
import { open, rename, rm, stat, truncate } from "node:fs/promises";
import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { acquireAgentTaskLock } from "../../../mysql/binlog/binary-logs.ts";
import { parseOptionValues } from "../../../mysql/config/live-variables.ts";
import type { Session } from "../../../mysql/session.ts";
import {
  parseSlowLog,
  readSlowLogState,
  reopenSlowLog,
  SLOW_LOG_VARIABLES,
  startSlowLog,
  stopSlowLog,
} from "../../../mysql/slow-log.ts";
import { ignoreNotFound } from "../../../objectstore/folder.ts";
import type { ContextFields } from "../../context.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

type SlowQueryLoggerOptions = ContextFields<"log"> & {
  readonly local: Pick<LocalServerObserver, "session" | "withSession">;
  /** The mount point of the log's volume. */
  readonly directory: string;
  /** Reads the my.cnf of this Pod. */
  readonly readMyCnf: () => Promise<string>;
};

const INTERVAL_MS = 2_000;
const MAX_ENTRIES_PER_ROUND = 40;
const MAX_BYTES_PER_ROUND = 2 ** 20;
const MAX_STATEMENT_LENGTH = 2_000;
/** The accounts of the agents and of Group Replication, whose statements wait on purpose. */
const OWN_ACCOUNT = new RegExp(`^(${AGENT_USER}$|mysql_innodb_cluster_|mysql\\.session$)`);

export class SlowQueryLogger implements Task {
  readonly name = "slow-queries";
  readonly #options: SlowQueryLoggerOptions;
  readonly #file: string;
  readonly #oldFile: string;
  readonly #failure = new ConsecutiveFailureCounter(
    "logging slow queries",
    "See the agent's log on this member, or remove spec.logs.slowQueries",
  );
  #threshold: number | undefined;
  #obstacle: string | undefined;
  #database: string | undefined;

  constructor(options: SlowQueryLoggerOptions) {
    this.#options = options;
    this.#file = `${options.directory}/slow.log`;
    this.#oldFile = `${this.#file}.old`;
  }

  get findings(): readonly Finding[] {
    if (this.#obstacle === undefined) return this.#failure.findings;
    const message = `spec.logs.slowQueries has no effect, because ${this.#obstacle}`;
    return [{ reason: "SlowLogUnavailable", message }];
  }

  poll({ cluster }: TaskInput, scheduler: TaskScheduler): void {
    const { session } = this.#options.local;
    if (cluster?.spec !== undefined && !cluster.paused) {
      this.#threshold = cluster.spec.logs?.slowQueries?.thresholdSeconds;
    } else if (this.#threshold === undefined) return;
    if (session === undefined) return;
    scheduler.startIfDue(() => this.#failure.track(this.#round(session, this.#threshold)));
  }

  async #round(session: Session, thresholdSeconds: number | undefined): Promise<number> {
    // An old file is left if the agent died during a round. It may be filling the volume.
    await this.#printOldFile();
    if (thresholdSeconds === undefined) this.#obstacle = undefined;
    if (thresholdSeconds === undefined && !existsSync(this.#file)) return INTERVAL_MS;
    const myCnf = await this.#options.readMyCnf();
    const options = parseOptionValues(myCnf);
    const conflicts = SLOW_LOG_VARIABLES.filter((name) => options.has(name));
    const state = await readSlowLogState(session);
    if (thresholdSeconds !== undefined) {
      this.#obstacle = this.#findObstacle(state.writesFiles ? conflicts : ["log_output"]);
    }
    const isOwn = state.file === this.#file;
    if (thresholdSeconds === undefined || this.#obstacle !== undefined) {
      if (isOwn) await this.#change(myCnf, (locked) => stopSlowLog(locked, conflicts));
      await this.#rotate(() => Promise.resolve());
    } else if (
      !isOwn || !state.isOn || Math.abs(state.thresholdSeconds - thresholdSeconds) > 1e-6
    ) {
      await this.#change(myCnf, (locked) =>
        this.#rotate(async () => {
          await startSlowLog(locked, { file: this.#file, thresholdSeconds });
          await reopenSlowLog(locked);
        }));
    } else if ((await readStart(this.#file))?.includes("# Time: ") !== false) {
      await this.#rotate(() => reopenSlowLog(session));
    }
    return INTERVAL_MS;
  }

  /**
   * Runs `change` unless my.cnf has changed. The agent applies a user's setting to mysqld before it
   * writes my.cnf, and holds the lock for both, so `change` cannot overwrite that setting.
   */
  async #change(myCnf: string, change: (session: Session) => Promise<void>): Promise<void> {
    const { local, readMyCnf } = this.#options;
    await local.withSession(async (session) => {
      await acquireAgentTaskLock(session, "sizes");
      if (await readMyCnf() === myCnf) await change(session);
    });
  }

  /** Moves the file aside, lets `reopen` make mysqld start a new one, and prints the old one. */
  async #rotate(reopen: () => Promise<void>): Promise<void> {
    await rename(this.#file, this.#oldFile).catch(ignoreNotFound);
    // Free the space first, because mysqld cannot start a file on a full volume.
    const { size = 0 } = await stat(this.#oldFile).catch(ignoreNotFound) ?? {};
    if (size > MAX_BYTES_PER_ROUND) await truncate(this.#oldFile, MAX_BYTES_PER_ROUND);
    await reopen().finally(() => this.#printOldFile(size));
  }

  #findObstacle(conflicts: readonly string[]): string | undefined {
    if (!existsSync(this.#options.directory)) {
      return "an older operator created this Pod without the log's volume. " +
        "Request a rolling restart";
    }
    if (conflicts.length === 0) return undefined;
    return `you have set ${conflicts.join(", ")}. Remove that setting`;
  }

  /** Prints and deletes the old file. `size` is the file's size before it was truncated. */
  async #printOldFile(size = 0): Promise<void> {
    const { log } = this.#options;
    if (!existsSync(this.#oldFile)) return;
    const text = await readStart(this.#oldFile) ?? "";
    await rm(this.#oldFile, { force: true });
    const unreadBytes = Math.max(size - MAX_BYTES_PER_ROUND, 0);
    const all = parseSlowLog(text).map((entry) => {
      this.#database = entry.database ?? this.#database;
      return { ...entry, database: this.#database };
    });
    if (unreadBytes > 0) this.#database = undefined;
    const entries = all.filter(({ user }) => !OWN_ACCOUNT.test(user));
    const slowest = new Set(
      entries.toSorted((a, b) => b.seconds - a.seconds).slice(0, MAX_ENTRIES_PER_ROUND),
    );
    for (const entry of entries.filter((one) => slowest.has(one))) {
      const statement = entry.statement.slice(0, MAX_STATEMENT_LENGTH);
      const isCut = statement.length < entry.statement.length;
      log.info("slow query", { ...entry, statement, ...isCut && { truncated: true } });
    }
    const skipped = entries.length - slowest.size;
    if (skipped > 0 || unreadBytes > 0) {
      log.warn("too many slow queries; some were not logged", { skipped, unreadBytes });
    }
  }
}

/** Reads at most MAX_BYTES_PER_ROUND of a file. Undefined if the file does not exist. */
async function readStart(path: string): Promise<string | undefined> {
  const file = await open(path).catch(ignoreNotFound);
  if (file === undefined) return undefined;
  try {
    const { size } = await file.stat();
    const buffer = Buffer.alloc(Math.min(size, MAX_BYTES_PER_ROUND));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, 0);
    return buffer.toString("utf8", 0, bytesRead);
  } finally {
    await file.close();
  }
}
