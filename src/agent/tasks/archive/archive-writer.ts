// Uploads one server's binary logs to the archive. The archive has one folder for each epoch. An
// epoch is one unbroken transaction history of the Cluster. The writer also stores checkpoints. A
// checkpoint records the time and GTID set up to which the archive is complete.
//
// The writer reads the log files from the data volume. It queries the server only for log positions
// and GTID sets.

import { stat } from "node:fs/promises";
import {
  type ArchiveCheckpoint,
  archivedLogFolderBound,
  archivedLogFolderName,
  archivedLogId,
  binlogArchiveFolder,
  type BinlogArchiveJsonRecord,
  buildBinlogFileStartRecord,
  parseArchiveCheckpoint,
  parseArchivePosition,
  parseBinlogFileStartRecord,
} from "../../../api/backup/log-archive.ts";
import { recordGap } from "../../../archive/gaps.ts";
import { formatTime, parseTime } from "../../../base/clock.ts";
import { ignoreNotFound } from "../../../base/errors.ts";
import {
  binlogFileName,
  readBinlogPosition,
  readPreviousGtids,
  rotateBinaryLog,
} from "../../../mysql/binlog/binary-logs.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ObjectStore } from "../../../objectstore/object-store.ts";
import { getObjectText, putJsonObject } from "../../../objectstore/records.ts";
import type { EncryptionKey } from "../../../base/seal.ts";
import { findArchiveEnd, readStoredBytes } from "./archive-end.ts";
import { BinlogInspector, type LogInspectorOptions } from "./log-inspector.ts";
import type { BinlogPositionSample } from "./log-sample.ts";
import { uploadLog } from "./upload-log.ts";

export type BinlogArchiveLocation = {
  readonly store: ObjectStore;
  readonly key?: EncryptionKey | undefined;
  /** Reads the Secret again. `ids` include the former keys. */
  readonly readKeys?: () => Promise<
    { readonly current: EncryptionKey | undefined; readonly ids: readonly string[] }
  >;
  /** The prefix of this Cluster's objects in the store. */
  readonly root: string;
  readonly intervalMs: number;
};

type WriterOptions = LogInspectorOptions & {
  readonly location: BinlogArchiveLocation;
  readonly epoch: string;
  readonly dataDirectory: string;
};

/** The log that is being uploaded, and how many of its bytes are stored. */
type LogInProgress = { readonly folder: string; readonly number: number; stored: number };

/** With 2.5 uploads in each interval, a log of this age has at most 21,600 chunks. */
const MAX_LOG_INTERVALS = 8_640;
const MAX_LOG_MS = 86_400_000;

export class BinlogArchiveWriter {
  readonly epoch: string;
  readonly #options: WriterOptions;
  readonly #epochFolder: string;
  #log: LogInProgress = { folder: "", number: 0, stored: 0 };
  #inspector: BinlogInspector | undefined;
  #checkpoint: ArchiveCheckpoint | undefined;
  #gtidsBeforeCurrentLog: string | undefined;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.epoch = options.epoch;
    this.#epochFolder = binlogArchiveFolder(options.location.root, options.epoch);
  }

  /** The newest stored checkpoint: the time and GTID set up to which the archive is complete. */
  get checkpoint(): ArchiveCheckpoint | undefined {
    return this.#checkpoint;
  }

  /**
   * The Previous_gtids set of the binary log that is being uploaded. These transactions are already
   * archived, so the archive no longer needs the older binary logs.
   */
  get gtidsBeforeCurrentLog(): string | undefined {
    return this.#gtidsBeforeCurrentLog;
  }

  /**
   * Chooses the binary log at which uploading starts. If the archive's last log came from this
   * server, the upload of that log resumes, unless the key has changed.
   *
   * Otherwise, as after a failover, uploading starts at the newest local log whose Previous_gtids
   * are all archived. If there is no such log, this method records a gap in the archive.
   */
  async start(session: Session): Promise<void> {
    const { clock, log, location: { store }, signal } = this.#options;
    this.#checkpoint = parseArchiveCheckpoint(await this.#read(`${this.#epochFolder}/alive`));
    const place = { epochFolder: this.#epochFolder, now: clock.now() };
    const { end, isLastClosed, last } = await findArchiveEnd(store, place, signal);
    const { number: current, numbers, server } = await readBinlogPosition(session);
    const begin = last && parseBinlogFileStartRecord(await this.#read(`${last.folder}/begin.json`));
    const isOwn = last !== undefined && !isLastClosed && server.startsWith(last.server) &&
      numbers.includes(last.number) && (begin?.key ?? this.#keyId) === this.#keyId;
    // Compare Previous_gtids to confirm that the archived log and the local log are the same file.
    // The server UUID and log number are not enough, because a clone restarts the numbering at 1.
    if (isOwn && begin?.previous === await readPreviousGtids(session, last.number)) {
      const { folder, number } = last;
      // Stored data up to 0.3.0: an old log can have any number of chunks, as no agent closed it.
      const trusted = this.#isOld(folder) ? this.#checkpointOffsetIn(folder) : 0;
      const stored = await readStoredBytes(store, { folder, trusted }, signal);
      return this.#continueWith({ folder, number, stored }, begin.previous);
    }
    const known = [this.#checkpoint?.gtids, begin?.previous, end?.after]
      .filter((set) => set !== undefined);
    const covered = new GtidSet(known.join(","));
    for (const number of known.length === 0 ? [] : numbers.toReversed()) {
      const previous = new GtidSet(await readPreviousGtids(session, number));
      if (covered.contains(previous)) return await this.#openLog(session, number);
    }
    log.info(
      "some transactions are neither archived nor in this server's binary logs",
    );
    // Stored data up to 0.2.0: a backup's record has only a time. The gap's time is rounded up, so
    // that such a backup from just before the gap does not count as later.
    const until = formatTime(clock.now() + 999);
    const gtids = await readPreviousGtids(session, current);
    await recordGap({ store, epochFolder: this.#epochFolder }, { until, gtids }, signal);
    this.#options.onGap();
    await this.#openLog(session, current);
  }

  /** Finishes uploading every binary log numbered below `current`, and marks each as complete. */
  async finishLogsBefore(session: Session, current: number): Promise<void> {
    while (this.#log.number < current) {
      const { folder, number } = this.#log;
      const bytes = await this.#sendRest();
      const after = await readPreviousGtids(session, number + 1);
      await this.#inspector?.noteUploaded(after);
      await this.#write(`${folder}/end.json`, { after, bytes });
      await this.#openLog(session, number + 1);
    }
  }

  /**
   * Uploads the rest of the binary log after mysqld has exited. `sample` is the last log position
   * that was read from the server. It is stored as the archive's checkpoint, unless a new primary
   * has already stored a later checkpoint.
   */
  async finish(sample: BinlogPositionSample | undefined): Promise<void> {
    await this.#sendRest();
    const newest = parseArchivePosition(await this.#read(`${this.#epochFolder}/alive`));
    if (sample === undefined || newest && Date.parse(newest.until) >= sample.at) return;
    this.#checkpoint = undefined;
    await this.store(sample);
  }

  /**
   * Uploads the binary log up to the given position, then stores a checkpoint with the given time
   * and GTID set. Checkpoints are also stored while the server is idle, so that the latest
   * restorable time keeps advancing.
   */
  async store({ at, completeUntil, gtids, number, position }: BinlogPositionSample): Promise<void> {
    const isCurrent = number === this.#log.number;
    if (isCurrent) await this.#send(position);
    if (gtids === undefined) return;
    await this.#inspector?.noteUploaded(gtids);
    const before = this.#checkpoint;
    const isRecent = before?.gtids === gtids &&
      Math.abs(at - Date.parse(before.until)) < this.#options.location.intervalMs / 2;
    if (isRecent) return;
    const checkpoint = {
      until: new Date(at).toISOString(),
      gtids,
      log: archivedLogId(this.#log.folder),
      bytes: isCurrent ? position : 0,
      ...(completeUntil !== undefined &&
        {
          completeUntil: new Date(
            Math.max(completeUntil, parseTime(before?.completeUntil) ?? 0),
          ).toISOString(),
        }),
    };
    await this.#write(`${this.#epochFolder}/alive`, checkpoint);
    this.#checkpoint = checkpoint;
  }

  /**
   * Makes the server start a new log if the current one is old and still grows. Slow writes would
   * otherwise need months to fill a log, and a log can only be restored or pruned as a whole.
   */
  async rotateIfOld(
    session: Session,
    previous: BinlogPositionSample,
    current: BinlogPositionSample,
  ): Promise<void> {
    const isGrowing = current.number === previous.number && current.position > previous.position;
    if (isGrowing && this.#isOld(this.#log.folder)) await rotateBinaryLog(session);
  }

  async #openLog(session: Session, number: number): Promise<void> {
    const { clock, log } = this.#options;
    const { server } = await readBinlogPosition(session);
    const name = archivedLogFolderName({ time: formatTime(clock.now()), server, number });
    const folder = `${this.#epochFolder}/${name}`;
    const previous = await readPreviousGtids(session, number);
    const begin = buildBinlogFileStartRecord({
      previous,
      log: archivedLogId(folder),
      checkpoint: this.#checkpoint,
      key: this.#keyId,
    });
    await this.#write(`${folder}/begin.json`, begin);
    log.info("archiving a binary log", { folder });
    this.#continueWith({ folder, number, stored: 0 }, previous);
  }

  #continueWith(log: LogInProgress, previous: string): void {
    this.#log = log;
    this.#gtidsBeforeCurrentLog = previous;
    const checked = this.#checkpointOffsetIn(log.folder);
    this.#inspector = new BinlogInspector(this.#options, {
      store: this.#options.location.store,
      epochFolder: this.#epochFolder,
      path: this.#path,
      previous,
      inspected: checked <= log.stored ? checked : 0,
    });
  }

  #checkpointOffsetIn(folder: string): number {
    return this.#checkpoint?.log === archivedLogId(folder) ? this.#checkpoint.bytes : 0;
  }

  #isOld(folder: string): boolean {
    const { clock, location: { intervalMs } } = this.#options;
    const limit = formatTime(clock.now() - Math.min(MAX_LOG_INTERVALS * intervalMs, MAX_LOG_MS));
    return folder < archivedLogFolderBound(this.#epochFolder, limit);
  }

  /** Uploads the rest of a log that the server no longer writes to. Returns the log's size. */
  async #sendRest(): Promise<number> {
    const { size } = await stat(this.#path).catch(ignoreNotFound) ?? {};
    if (size === undefined) {
      throw new Error(`binary log ${this.#log.number} was purged before it was archived`);
    }
    await this.#send(size);
    return size;
  }

  async #send(until: number): Promise<void> {
    const { location, signal } = this.#options;
    await uploadLog(
      this.#log,
      { ...location, path: this.#path, until, inspector: this.#inspector },
      signal,
    );
  }

  get #keyId(): string {
    return this.#options.location.key?.id ?? "";
  }

  get #path(): string {
    return `${this.#options.dataDirectory}/${binlogFileName(this.#log.number)}`;
  }

  #read(key: string): Promise<string | undefined> {
    return getObjectText(this.#options.location.store, key, this.#options.signal);
  }

  #write(key: string, record: BinlogArchiveJsonRecord): Promise<void> {
    return putJsonObject(this.#options.location.store, { key, record }, this.#options.signal);
  }
}
