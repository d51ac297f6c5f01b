// Archives the primary's binary logs for point-in-time recovery, and reports the recovery window.
// The archive is at most spec.archive.intervalSeconds behind the primary.
//
// Each run of this task uploads only up to the log position that the previous run read. Newer bytes
// may not be synced to disk yet, and could be lost in a crash.

import type { Finding } from "../../../api/agent/findings.ts";
import {
  binlogArchiveFolder,
  transactionHistoryId,
  type TransactionHistoryIdInputs,
} from "../../../api/backup/log-archive.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { formatTime, startDeadline, untilAborted } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { unionGtidSets } from "../../../mysql/replication/gtid.ts";
import { KeptSession } from "../../../mysql/kept-session.ts";
import type { Session } from "../../../mysql/session.ts";
import { StoreError } from "../../../objectstore/object-store.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerState } from "../../decide/facts.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import { ArchiveClosedMarker } from "./archive-closing.ts";
import { readArchivedGtids } from "./archive-end.ts";
import { OldestUsableBackupFinder } from "./archive-window.ts";
import { type BinlogArchiveLocation, BinlogArchiveWriter } from "./archive-writer.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";
import {
  type BinlogPositionSample,
  numberingOf,
  readLogSample,
  type SampleOptions,
} from "./log-sample.ts";
import { RecoveryWindowTracker, type WindowTrackerOptions } from "./window-tracker.ts";

export type { BinlogArchiveLocation } from "./archive-writer.ts";

type ArchiveOptions = ContextFields<"archive"> & WindowTrackerOptions & SampleOptions & {
  /**
   * Opens the archive's storage. Resolves to undefined if the Cluster has no spec.archive.
   * @throws if the storage is unusable
   */
  readonly place: () => Promise<BinlogArchiveLocation | undefined>;
  /** Opens a session that can see the applications' views. The default is `openSession`. */
  readonly openRootSession?: () => Promise<Session>;
  /** Whether the server's process exists. */
  readonly isRunning: () => Promise<boolean>;
  readonly dataDirectory: string;
};

const RETRY_DELAY_MS = 5_000;
const IDLE_POLL_INTERVAL_MS = 500;
/** Archiving is reported as lagging once an upload is overdue by this long. */
const MAX_CHECKPOINT_LAG_MS = 30_000;
/**
 * The timeout of the last binary log upload at shutdown. It is short because the agent's container
 * is killed a few seconds after mysqld stops.
 */
const FINAL_UPLOAD_TIMEOUT_MS = 5_000;

const MISNUMBERED_MESSAGE = "the primary assigns other GTIDs than its peers, so its logs are " +
  "not archived. Switch over to another member, which archives the missing transactions";

export class BinlogArchiver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "binary-log-archive",
    runsOn: "any",
    whilePaused: "run",
    writes: ["the binary log archive", "the rotation of an old binary log"],
    intervalMs: IDLE_POLL_INTERVAL_MS,
    retryMs: RETRY_DELAY_MS,
    activity: "archiving binary logs",
    testedBy: "contract/binary-logs.test.ts",
  };
  readonly #options: ArchiveOptions;
  readonly #stop = new AbortController();
  readonly #backups = new OldestUsableBackupFinder();
  readonly #closedMarker: ArchiveClosedMarker;
  #lastRun: Promise<number> | undefined;
  #isPrimary = false;
  #location: BinlogArchiveLocation | undefined;
  readonly #session = new KeptSession();
  #writer: BinlogArchiveWriter | undefined;
  /**
   * True if the BinlogArchiveWriter must be replaced because its upload position may be wrong. This
   * happens after an error. It also happens when the server stops being the primary, because a
   * clone may then replace its binary logs.
   */
  #isWriterStale = false;
  #sample: BinlogPositionSample | undefined;
  #error = "";
  #hasStorageError = false;
  /** The monotonic time after which archiving is reported as lagging, unless it makes progress. */
  #checkpointDeadline = Infinity;
  #archivedUntil: number | undefined;
  #tracker: RecoveryWindowTracker;
  /**
   * The transactions that this agent had uploaded when it last stopped archiving. The agent
   * remembers them because the checkpoint in the archive can lag behind the uploads: no checkpoint
   * is written while the server has an applier backlog.
   */
  #uploaded: { readonly epoch: string; readonly gtids: string } | undefined;

  constructor(options: ArchiveOptions) {
    this.#options = options;
    this.#closedMarker = new ArchiveClosedMarker(options, this.#stop.signal);
    this.#tracker = new RecoveryWindowTracker(options);
  }

  get findings(): readonly Finding[] {
    return this.#isPrimary ? this.#tracker.findings : [];
  }

  /** Why archiving fails or lags. Empty if archiving works or this member is not the primary. */
  get failure(): string {
    if (!this.#isPrimary) return "";
    const lags = this.#options.clock.monotonic() > this.#checkpointDeadline;
    const cause = [this.#error, this.#closedMarker.failure].filter(Boolean).join("; ") ||
      (lags
        ? "archiving lags: either the storage is slow or does not answer, or the primary awaits its GTID check or has an applier backlog"
        : "");
    if (cause === "" || this.#archivedUntil === undefined) return cause;
    return `${cause}; the last restorable time is ${formatTime(this.#archivedUntil)}`;
  }

  /** True if no stored backup can be rolled forward to the present with the archived logs. */
  get lacksBackup(): boolean {
    return this.#isPrimary && this.#tracker.lacksBackup;
  }

  get window(): RecoveryWindow | undefined {
    return this.#isPrimary ? this.#tracker.window : undefined;
  }

  /**
   * Returns the GTID set of the transactions that are already archived, or undefined if that set is
   * unknown. Binary logs that contain only these transactions can be purged without causing a gap
   * in the archive.
   * @throws if the storage cannot be read
   */
  async readArchived(history: TransactionHistoryIdInputs | undefined): Promise<string | undefined> {
    if (this.#writer !== undefined && !this.#isWriterStale) {
      return this.#writer.gtidsBeforeCurrentLog;
    }
    const epoch = transactionHistoryId(history);
    const location = epoch === undefined ? undefined : await this.#options.place();
    if (epoch === undefined || location === undefined) return undefined;
    const folder = binlogArchiveFolder(location.root, epoch);
    const stored = await readArchivedGtids(location.store, folder, this.#stop.signal)
      .finally(() => location.store.close());
    if (this.#uploaded?.epoch !== epoch) return stored;
    return unionGtidSets(this.#uploaded.gtids, stored ?? "");
  }

  get report(): InstanceReportTaskFields {
    return { archive: this.failure, lacksBackup: this.lacksBackup, archived: this.window };
  }

  observe({ archiveRole: role, cluster }: TaskView): void {
    if (role === "primary" && !this.#isPrimary) this.#resetStatus();
    this.#isPrimary = role === "primary";
    this.#isWriterStale ||= !this.#isPrimary;
    this.#closedMarker.poll(cluster);
  }

  isNeeded(): boolean {
    return this.#options.archive !== undefined;
  }

  run({ archiveRole: role, cluster, local }: TaskView): Promise<number> {
    if (role === "primary") return this.#lastRun = this.#round(cluster, local);
    // A secondary just stops. The new primary has all of its transactions and archives them.
    return this.#lastRun = role === undefined ? this.#finalUpload() : this.#release();
  }

  /** Uploads the rest of the binary log if mysqld has exited, then stops archiving. */
  async close(): Promise<void> {
    const limit = startDeadline(this.#options.clock, FINAL_UPLOAD_TIMEOUT_MS);
    limit.signal.addEventListener("abort", () => this.#stop.abort());
    // Two uploads of one log must not overlap, because they share the upload position.
    await Promise.race([
      Promise.allSettled([this.#lastRun, this.#closedMarker.settled]),
      untilAborted(limit.signal),
    ]);
    if (!limit.signal.aborted) await this.#finalUpload();
    limit.clear();
    this.#stop.abort();
    await this.#release();
  }

  /**
   * Clears the reported archive status when this member becomes the primary. The old status is
   * outdated, because another member may have archived meanwhile.
   */
  #resetStatus(): void {
    this.#error = "";
    this.#checkpointDeadline = Infinity;
    this.#archivedUntil = undefined;
    this.#tracker.expire();
    this.#tracker = new RecoveryWindowTracker(this.#options);
  }

  /**
   * Uploads the rest of the binary log after mysqld has exited. This matters because the primary's
   * last transactions may not exist on any other member.
   */
  async #finalUpload(): Promise<number> {
    const { isRunning, log } = this.#options;
    const writer = this.#writer;
    if (writer === undefined || await isRunning()) return IDLE_POLL_INTERVAL_MS;
    try {
      await writer.finish(this.#sample);
    } catch (error) {
      log.warn("cannot archive the end of the binary log after mysqld exited", {
        err: describeError(error),
      });
    }
    return await this.#release();
  }

  async #release(): Promise<number> {
    const location = this.#location;
    const { gtidsBeforeCurrentLog: gtids, epoch = "" } = this.#writer ?? {};
    if (gtids !== undefined) this.#uploaded = { epoch, gtids };
    this.#tracker.expire();
    this.#writer = undefined;
    this.#sample = undefined;
    this.#location = undefined;
    this.#session.close();
    await location?.store.close();
    return IDLE_POLL_INTERVAL_MS;
  }

  async #round(
    history: TransactionHistoryIdInputs | undefined,
    local: LocalServerState,
  ): Promise<number> {
    const { clock, log, openSession, place: openLocation } = this.#options;
    const epoch = transactionHistoryId(history);
    if (epoch === undefined) return RETRY_DELAY_MS;
    try {
      // Discard the archive writer if its last run failed or the transaction history (the epoch)
      // has changed. The next writer reads the storage credentials again.
      //
      // A failed writer is kept until this point, because mysqld may exit between two runs. In that
      // case #finalUpload uses it to upload the end of the binary log.
      if (this.#isWriterStale || (this.#writer?.epoch ?? epoch) !== epoch) await this.#release();
      this.#isWriterStale = false;
      this.#location ??= await openLocation();
      if (this.#location === undefined) return 60_000;
      this.#checkpointDeadline = Math.min(
        this.#checkpointDeadline,
        clock.monotonic() + this.#location.intervalMs + MAX_CHECKPOINT_LAG_MS,
      );
      const numbering = numberingOf(local);
      // Logs with shifted GTIDs would make a replay skip a transaction of the next primary.
      if (numbering === "wrong") throw new Error(MISNUMBERED_MESSAGE);
      if (numbering === "unchecked") return IDLE_POLL_INTERVAL_MS;
      const session = await this.#session.get(openSession);
      await this.#archive(this.#location, session, { epoch, local });
      return this.#location.intervalMs * 0.4; // run at least twice per archive interval
    } catch (error) {
      this.#isWriterStale = true;
      // Keep reporting the first error, because each change of the message causes a write to the
      // API server. As an exception, an object storage error replaces an earlier error of another
      // kind, because the user has to fix the storage.
      const isStorageError = error instanceof StoreError;
      if (this.#error !== "" && (this.#hasStorageError || !isStorageError)) return RETRY_DELAY_MS;
      this.#hasStorageError = isStorageError;
      this.#error = describeError(error);
      log.warn("cannot archive the binary logs", { err: this.#error });
      this.#tracker.flush();
      return RETRY_DELAY_MS;
    }
  }

  async #archive(
    location: BinlogArchiveLocation,
    session: Session,
    { epoch, local }: { readonly epoch: string; readonly local: LocalServerState },
  ): Promise<void> {
    const { clock, log } = this.#options;
    const signal = this.#stop.signal;
    if (this.#writer === undefined) {
      const writer = new BinlogArchiveWriter({
        ...this.#options,
        location,
        epoch,
        signal,
        openRootSession: this.#options.openRootSession ?? this.#options.openSession,
        // A gap makes earlier backups unusable, so look up the oldest usable backup again.
        onGap: () => this.#tracker.expire(),
      });
      await writer.start(session);
      this.#writer = writer;
    }
    const sample = await readLogSample(session, local, this.#options);
    await this.#writer.finishLogsBefore(session, sample.number);
    const previous = this.#sample;
    this.#sample = sample;
    if (previous === undefined) return;
    await this.#writer.store(previous);
    await this.#writer.rotateIfOld(session, previous, this.#sample);
    if (previous.gtids === undefined || this.#writer.checkpoint === undefined) return;
    if (this.#tracker.isDue) {
      const keys = await location.readKeys?.();
      if (keys && keys.current?.id !== location.key?.id) this.#isWriterStale = true;
    }
    this.#archivedUntil = Date.parse(this.#writer.checkpoint.until);
    this.#checkpointDeadline = clock.monotonic() + location.intervalMs + MAX_CHECKPOINT_LAG_MS;
    if (this.#error !== "") log.info("binary log archiving has resumed");
    this.#error = "";
    this.#tracker.advance(
      { epoch, until: this.#archivedUntil },
      {
        intervalMs: location.intervalMs,
        read: async (signal) => {
          await this.#closedMarker.removeIfObsolete(location);
          return await this.#backups.findOldest(location, epoch, signal);
        },
      },
    );
  }
}
