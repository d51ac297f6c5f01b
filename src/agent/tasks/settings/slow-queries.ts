// With spec.logs.slowQueries, copies mysqld's slow query log to the agent's log.
//
// mysqld writes to a small memory-backed volume, so the log stays bounded even if no agent reads
// it. In each round the agent renames the file, lets mysqld start a new one, prints a limited
// number of entries and deletes the old file.

import { existsSync } from "node:fs";
import { open, rename, rm, stat, truncate } from "node:fs/promises";
import { AGENT_USER } from "../../../api/names.ts";
import { ignoreNotFound } from "../../../base/errors.ts";
import { isSlowLogWrittenTo, parseSlowLog, reopenSlowLog } from "../../../mysql/slow-log.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "../task.ts";

type SlowQueryLoggerOptions = ContextFields<"log"> & {
  readonly local: Pick<LocalServerObserver, "session">;
  readonly slowLogFile: string;
};

const MAX_ENTRIES_PER_ROUND = 40;
const MAX_BYTES_PER_ROUND = 2 ** 20;
const MAX_STATEMENT_LENGTH = 2_000;
/** The accounts of the agents and of Group Replication, whose statements wait on purpose. */
const OWN_ACCOUNT = new RegExp(`^(${AGENT_USER}$|mysql_innodb_cluster_|mysql\\.session$)`);

export class SlowQueryLogger implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "slow-queries",
    runsOn: "server",
    whilePaused: "run",
    writes: ["the slow query log's file"],
    intervalMs: 2_000,
    activity: "logging slow queries",
    testedBy: "contract/tuning.test.ts",
  };
  readonly #options: SlowQueryLoggerOptions;
  readonly #file: string;
  readonly #oldFile: string;
  #mayHaveFiles = true;
  #database: string | undefined;

  constructor(options: SlowQueryLoggerOptions) {
    this.#options = options;
    this.#file = options.slowLogFile;
    this.#oldFile = `${this.#file}.old`;
  }

  isNeeded({ spec }: TaskView): boolean {
    return spec?.logs?.slowQueries !== undefined || this.#mayHaveFiles;
  }

  async run(): Promise<RunResult> {
    const { session } = this.#options.local;
    // An old file is left if the agent died during a round. It may be filling the volume.
    await this.#printOldFile();
    if (session === undefined) return "skipped";
    const isInUse = await isSlowLogWrittenTo(session, this.#file);
    if (!isInUse) await this.#rotate(() => Promise.resolve());
    else if ((await readStart(this.#file))?.includes("# Time: ") !== false) {
      await this.#rotate(() => reopenSlowLog(session));
    }
    this.#mayHaveFiles = isInUse;
  }

  /** Moves the file aside, lets `reopen` make mysqld start a new one, and prints the old one. */
  async #rotate(reopen: () => Promise<void>): Promise<void> {
    await rename(this.#file, this.#oldFile).catch(ignoreNotFound);
    // Free the space first, because mysqld cannot start a file on a full volume.
    const { size = 0 } = await stat(this.#oldFile).catch(ignoreNotFound) ?? {};
    if (size > MAX_BYTES_PER_ROUND) await truncate(this.#oldFile, MAX_BYTES_PER_ROUND);
    await reopen().finally(() => this.#printOldFile(size));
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
  await using file = await open(path).catch(ignoreNotFound);
  if (file === undefined) return undefined;
  const { size } = await file.stat();
  const buffer = Buffer.alloc(Math.min(size, MAX_BYTES_PER_ROUND));
  const { bytesRead } = await file.read(buffer, 0, buffer.length, 0);
  return buffer.toString("utf8", 0, bytesRead);
}
