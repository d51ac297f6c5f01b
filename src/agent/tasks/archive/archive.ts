// Archives the primary's binary logs for point-in-time recovery, and reports the recovery window.
// The archive is at most one interval behind the primary.
//
// Each round uploads only up to the position that the previous round read, because newer bytes may
// not be synced to disk yet and could be lost in a crash.

import {
  epochOf,
  type History,
  logsFolder,
  parseCheckpoint,
} from "../../../api/backup/log-archive.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { formatTime, startDeadline } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { readCaughtUpGtids, readLogPosition } from "../../../mysql/binlog/binary-logs.ts";
import { unionGtidSets } from "../../../mysql/replication/gtid.ts";
import type { Session } from "../../../mysql/session.ts";
import { StoreError } from "../../../objectstore/object-store.ts";
import { getText } from "../../../objectstore/records.ts";
import type { Uses } from "../../context.ts";
import type { TaskReport } from "../../publish/report.ts";
import { BackupFinder } from "./archive-window.ts";
import { type ArchiveLocation, ArchiveWriter, type Sample } from "./archive-writer.ts";
import type { Task, TaskRounds, TaskView } from "../task.ts";

export type { ArchiveLocation } from "./archive-writer.ts";

type ArchiveOptions = Uses<"clock" | "log"> & {
  /**
   * Opens the archive's storage; undefined if the spec has no archive. @throws if it is unusable
   */
  readonly place: () => Promise<ArchiveLocation | undefined>;
  readonly openSession: () => Promise<Session>;
  /** Whether the server's process exists. */
  readonly isRunning: () => Promise<boolean>;
  readonly dataDirectory: string;
  /** Called with the time of each stored checkpoint, in milliseconds since 1970. */
  readonly reached: (until: number) => void;
};

const RETRY_MS = 5_000;
const POLL_MS = 500;
/**
 * The published window advances only this often, because each change is a write to the API server.
 */
const PUBLISH_MS = 60_000;
/** The archive counts as lagging when a checkpoint is this much later than one interval. */
const LAG_MS = 30_000;
/**
 * The timeout of the final upload. A terminating agent has only a few seconds more than its server.
 */
const FINAL_UPLOAD_TIMEOUT_MS = 5_000;

export class LogArchive implements Task {
  readonly name = "binary-log-archive";
  readonly #options: ArchiveOptions;
  readonly #stop = new AbortController();
  readonly #backups = new BackupFinder();
  #isPrimary = false;
  #location: ArchiveLocation | undefined;
  #session: Session | undefined;
  #writer: ArchiveWriter | undefined;
  /**
   * True if the writer must be restarted: it has failed, or the server has lost the primary role
   * since it started and may have been cloned.
   */
  #isWriterStale = false;
  #sample: Sample | undefined;
  #error = "";
  #hasStorageError = false;
  /** Monotonic time by which the next checkpoint must be stored. */
  #checkpointDeadline = Infinity;
  #archivedUntil: number | undefined;
  #oldestBackup: { readonly time: string | undefined; readonly readAt: number } | undefined;
  #window: RecoveryWindow | undefined;
  /**
   * The GTID set that this agent's last writer uploaded. During a catch-up it is ahead of the
   * stored checkpoint.
   */
  #uploaded: { readonly epoch: string; readonly gtids: string } | undefined;

  constructor(options: ArchiveOptions) {
    this.#options = options;
  }

  /** Why archiving fails or lags; "" while it works, or is not this agent's job. */
  get failure(): string {
    if (!this.#isPrimary) return "";
    const lags = this.#options.clock.monotonic() > this.#checkpointDeadline;
    const cause = this.#error ||
      (lags ? "the storage is slow or does not answer, or the primary has a backlog" : "");
    if (cause === "" || this.#archivedUntil === undefined) return cause;
    return `${cause}; the last restorable time is ${formatTime(this.#archivedUntil)}`;
  }

  /** True if no stored backup can be rolled forward to the present with the archived logs. */
  get lacksBackup(): boolean {
    return this.#isPrimary && this.#oldestBackup !== undefined && !this.#oldestBackup.time;
  }

  get window(): RecoveryWindow | undefined {
    return this.#isPrimary ? this.#window : undefined;
  }

  /**
   * Returns the transactions that are safely archived, so that this server's logs of them are not
   * needed, even after a failover. Undefined if unknown. @throws if the storage cannot be read
   */
  async readArchived(history: History | undefined): Promise<string | undefined> {
    if (this.#writer !== undefined && !this.#isWriterStale) return this.#writer.beforeLog;
    const epoch = epochOf(history);
    const location = epoch === undefined ? undefined : await this.#options.place();
    if (epoch === undefined || location === undefined) return undefined;
    const key = `${logsFolder(location.root, epoch)}/alive`;
    const text = await getText(location.store, key, this.#stop.signal)
      .finally(() => location.store.close());
    const stored = parseCheckpoint(text)?.gtids;
    if (this.#uploaded?.epoch !== epoch) return stored;
    return unionGtidSets(this.#uploaded.gtids, stored ?? "");
  }

  get report(): TaskReport {
    return { archive: this.failure, lacksBackup: this.lacksBackup, archived: this.window };
  }

  poll(
    { archiveRole: role, cluster }: Pick<TaskView, "archiveRole" | "cluster">,
    rounds: TaskRounds,
  ): void {
    if (role === "primary" && !this.#isPrimary) this.#resetStatus();
    this.#isPrimary = role === "primary";
    this.#isWriterStale ||= !this.#isPrimary;
    rounds.startIfDue(() => {
      if (role === "primary") return this.#round(cluster);
      // A secondary needs no final upload, because the new primary has all of its transactions.
      return role === undefined ? this.#finalUpload() : this.#release();
    });
  }

  /** Uploads the rest if the server has exited, and stops. */
  async close(): Promise<void> {
    const limit = startDeadline(this.#options.clock, FINAL_UPLOAD_TIMEOUT_MS);
    limit.signal.addEventListener("abort", () => this.#stop.abort());
    await this.#finalUpload();
    limit.clear();
    this.#stop.abort();
    await this.#release();
  }

  /**
   * Resets the status on becoming the primary, because another member may have archived meanwhile.
   */
  #resetStatus(): void {
    this.#error = "";
    this.#checkpointDeadline = Infinity;
    this.#archivedUntil = undefined;
    this.#oldestBackup = undefined;
    this.#window = undefined;
  }

  /** The final upload after mysqld has exited. A primary's last writes may exist nowhere else. */
  async #finalUpload(): Promise<number> {
    const { isRunning, log } = this.#options;
    const writer = this.#writer;
    if (writer === undefined || await isRunning()) return POLL_MS;
    try {
      await writer.finish(this.#sample);
    } catch (error) {
      log.warn("cannot archive the last writes", { err: describeError(error) });
    }
    return await this.#release();
  }

  async #release(): Promise<number> {
    const location = this.#location;
    const { beforeLog: gtids, epoch = "" } = this.#writer ?? {};
    if (gtids !== undefined) this.#uploaded = { epoch, gtids };
    this.#writer = undefined;
    this.#sample = undefined;
    this.#location = undefined;
    this.#session?.close();
    this.#session = undefined;
    await location?.store.close();
    return POLL_MS;
  }

  async #round(history: History | undefined): Promise<number> {
    const { clock, log, openSession, place: openLocation } = this.#options;
    const epoch = epochOf(history);
    if (epoch === undefined) return RETRY_MS;
    try {
      // A failed writer is released only now, because #finalUpload may have needed it. Reopening
      // the storage rereads its credentials.
      if (this.#isWriterStale || (this.#writer?.epoch ?? epoch) !== epoch) await this.#release();
      this.#isWriterStale = false;
      this.#location ??= await openLocation();
      if (this.#location === undefined) return 60_000;
      this.#checkpointDeadline = Math.min(
        this.#checkpointDeadline,
        clock.monotonic() + this.#location.intervalMs + LAG_MS,
      );
      if (this.#session?.broken !== false) this.#session = await openSession();
      await this.#archive(this.#location, this.#session, epoch);
      return this.#location.intervalMs * 0.4; // two rounds fit into one interval
    } catch (error) {
      this.#isWriterStale = true;
      // Keep reporting the first error, because later ones differ in detail and each change is a
      // write to the API server. Only a storage error replaces it, because the user has to fix
      // that.
      const isStorageError = error instanceof StoreError;
      if (this.#error !== "" && (this.#hasStorageError || !isStorageError)) return RETRY_MS;
      this.#hasStorageError = isStorageError;
      this.#error = describeError(error);
      log.warn("cannot archive the binary logs", { err: this.#error });
      this.#publishWindow(epoch, { isUrgent: true });
      return RETRY_MS;
    }
  }

  async #archive(location: ArchiveLocation, session: Session, epoch: string): Promise<void> {
    const { clock, log, reached } = this.#options;
    const signal = this.#stop.signal;
    if (this.#writer === undefined) {
      const writer = new ArchiveWriter({ ...this.#options, location, epoch, signal });
      await writer.start(session);
      this.#writer = writer;
      // start() may have recorded a gap, so the oldest usable backup has to be looked up again.
      this.#oldestBackup &&= { ...this.#oldestBackup, readAt: -Infinity };
    }
    const at = clock.now();
    const gtids = await readCaughtUpGtids(session);
    const { number, position } = await readLogPosition(session);
    await this.#writer.closeLogsBefore(session, number);
    const previous = this.#sample;
    this.#sample = { at, gtids, number, position };
    if (previous === undefined) return;
    await this.#writer.store(previous);
    if (previous.gtids === undefined || this.#writer.checkpoint === undefined) return;
    if (clock.monotonic() - (this.#oldestBackup?.readAt ?? -Infinity) >= location.intervalMs) {
      const time = await this.#backups.findOldest(location, epoch, signal);
      this.#oldestBackup = { time, readAt: clock.monotonic() };
    }
    this.#archivedUntil = Date.parse(this.#writer.checkpoint.until);
    this.#checkpointDeadline = clock.monotonic() + location.intervalMs + LAG_MS;
    this.#publishWindow(epoch, { isUrgent: this.#error !== "" });
    if (this.#error !== "") log.info("binary log archiving has resumed");
    this.#error = "";
    reached(this.#archivedUntil);
  }

  #publishWindow(epoch: string, { isUrgent }: { readonly isUrgent: boolean }): void {
    if (this.#archivedUntil === undefined) return;
    const before = this.#window;
    const latest = formatTime(this.#archivedUntil);
    const oldest = this.#oldestBackup?.time;
    const earliest = oldest !== undefined && oldest <= latest ? oldest : undefined;
    const isCurrent = before?.epoch === epoch && before.earliest === earliest &&
      Math.abs(this.#archivedUntil - Date.parse(before.latest)) < PUBLISH_MS;
    if (isCurrent && !isUrgent) return;
    this.#window = { epoch, latest, ...(earliest !== undefined && { earliest }) };
  }
}
