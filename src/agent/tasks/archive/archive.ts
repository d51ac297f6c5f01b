// Archives the primary's binary logs in the background, for point-in-time recovery, and reports the recovery window. At most
// one interval of writes is not in the storage yet.
//
// Each round uploads what the previous round saw: bytes that the server has not synced yet could still be lost in a crash.

import type { Role } from "../../../api/labels.ts";
import {
  epochOf,
  type History,
  logsFolder,
  parseCheckpoint,
} from "../../../api/backup/log-archive.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { formatTime, startDeadline } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import { readLogPosition, settledGtids } from "../../../mysql/binlog/binary-logs.ts";
import { unionGtidSets } from "../../../mysql/replication/gtid.ts";
import type { Session } from "../../../mysql/session.ts";
import { StoreError } from "../../../objectstore/object-store.ts";
import { getText } from "../../../objectstore/records.ts";
import type { Uses } from "../../context.ts";
import { BackupFinder } from "./archive-window.ts";
import { type ArchivePlace, ArchiveWriter, type Sample } from "./archive-writer.ts";

export type { ArchivePlace } from "./archive-writer.ts";

type ArchiveOptions = Uses<"clock" | "log"> & {
  /** Undefined if the spec has no archive. @throws when it cannot be used */
  readonly place: () => Promise<ArchivePlace | undefined>;
  readonly openSession: () => Promise<Session>;
  /** Whether the server's process exists. */
  readonly isRunning: () => Promise<boolean>;
  readonly dataDirectory: string;
  /** Called with the time of each stored checkpoint, in milliseconds since 1970. */
  readonly reached: (until: number) => void;
};

const RETRY_MS = 5_000;
const POLL_MS = 500;
/** Each change of the window is a write to the API server. */
const PUBLISH_MS = 60_000;
/** Beyond one interval, before an archive without an error counts as lagging. */
const LAG_MS = 30_000;
/** Kubernetes gives a terminating agent some seconds more than its server. */
const LAST_MS = 5_000;

export class LogArchive {
  readonly #options: ArchiveOptions;
  readonly #rounds: Rounds;
  readonly #stop = new AbortController();
  readonly #backups = new BackupFinder();
  #isPrimary = false;
  #place: ArchivePlace | undefined;
  #session: Session | undefined;
  #writer: ArchiveWriter | undefined;
  /** Whether the server has been out of the primary role, and perhaps cloned, since the writer started. */
  #isWriterStale = false;
  #sample: Sample | undefined;
  #error = "";
  #isErrorOfStorage = false;
  /** Monotonic time by which the next checkpoint must be stored. */
  #lagsAt = Infinity;
  #reachedAt: number | undefined;
  #oldestBackup: { readonly time: string | undefined; readonly readAt: number } | undefined;
  #window: RecoveryWindow | undefined;
  /** How far this agent's last writer came. While it catches up, that is beyond the stored checkpoint. */
  #uploaded: { readonly epoch: string; readonly gtids: string } | undefined;

  constructor(options: ArchiveOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  /** Why archiving fails or lags; "" while it works, or is not this agent's job. */
  get failure(): string {
    if (!this.#isPrimary) return "";
    const lags = this.#options.clock.monotonic() > this.#lagsAt;
    const cause = this.#error ||
      (lags ? "the storage is slow or does not answer, or the primary has a backlog" : "");
    if (cause === "" || this.#reachedAt === undefined) return cause;
    return `${cause}; the last restorable time is ${formatTime(this.#reachedAt)}`;
  }

  /** Whether no stored backup can be replayed up to now. */
  get lacksBackup(): boolean {
    return this.#isPrimary && this.#oldestBackup !== undefined && !this.#oldestBackup.time;
  }

  get window(): RecoveryWindow | undefined {
    return this.#isPrimary ? this.#window : undefined;
  }

  /**
   * The transactions for which the archive needs no log of this server, now or after a failover.
   * Undefined if that is not known. @throws when the storage cannot be read
   */
  async readArchived(history: History | undefined): Promise<string | undefined> {
    if (this.#writer !== undefined && !this.#isWriterStale) return this.#writer.beforeLog;
    const epoch = epochOf(history);
    const place = epoch === undefined ? undefined : await this.#options.place();
    if (epoch === undefined || place === undefined) return undefined;
    const key = `${logsFolder(place.root, epoch)}/alive`;
    const text = await getText(place.store, key, this.#stop.signal)
      .finally(() => place.store.close());
    const stored = parseCheckpoint(text)?.gtids;
    if (this.#uploaded?.epoch !== epoch) return stored;
    return unionGtidSets(this.#uploaded.gtids, stored ?? "");
  }

  /** Starts a round if one is due. Does not wait. */
  look(role: Role | undefined, history: History | undefined): void {
    if (role === "primary" && !this.#isPrimary) this.#forgetStatus();
    this.#isPrimary = role === "primary";
    this.#isWriterStale ||= !this.#isPrimary;
    this.#rounds.begin(() => {
      if (role === "primary") return this.#round(history);
      // A secondary is in a group whose new primary has all of its transactions.
      return role === undefined ? this.#sendLast() : this.#release();
    });
  }

  /** Uploads the rest if the server has exited, and stops. */
  async close(): Promise<void> {
    const limit = startDeadline(this.#options.clock, LAST_MS);
    limit.signal.addEventListener("abort", () => this.#stop.abort());
    await this.#sendLast();
    limit.clear();
    this.#stop.abort();
    await this.#release();
  }

  /** Another primary may have archived meanwhile. */
  #forgetStatus(): void {
    this.#error = "";
    this.#lagsAt = Infinity;
    this.#reachedAt = undefined;
    this.#oldestBackup = undefined;
    this.#window = undefined;
  }

  /** The last writes of a primary that has exited may exist nowhere else. */
  async #sendLast(): Promise<number> {
    const { isRunning, log } = this.#options;
    const writer = this.#writer;
    if (writer === undefined || await isRunning()) return POLL_MS;
    try {
      await writer.finish(this.#sample);
    } catch (error) {
      log.warn("the last writes are not archived", { err: describeError(error) });
    }
    return await this.#release();
  }

  async #release(): Promise<number> {
    const place = this.#place;
    const { beforeLog: gtids, epoch = "" } = this.#writer ?? {};
    if (gtids !== undefined) this.#uploaded = { epoch, gtids };
    this.#writer = undefined;
    this.#sample = undefined;
    this.#place = undefined;
    this.#session?.close();
    this.#session = undefined;
    await place?.store.close();
    return POLL_MS;
  }

  async #round(history: History | undefined): Promise<number> {
    const { clock, log, openSession, place } = this.#options;
    const epoch = epochOf(history);
    if (epoch === undefined) return RETRY_MS;
    try {
      // A writer that has failed is kept until now for #sendLast. Opening the place again rereads its keys.
      if (this.#isWriterStale || (this.#writer?.epoch ?? epoch) !== epoch) await this.#release();
      this.#isWriterStale = false;
      this.#place ??= await place();
      if (this.#place === undefined) return 60_000;
      this.#lagsAt = Math.min(this.#lagsAt, clock.monotonic() + this.#place.intervalMs + LAG_MS);
      if (this.#session?.broken !== false) this.#session = await openSession();
      await this.#archive(this.#place, this.#session, epoch);
      return this.#place.intervalMs * 0.4; // two rounds fit into one interval
    } catch (error) {
      this.#isWriterStale = true;
      // Later errors differ in detail, and each change is a write to the API server. So the first one is reported, until the
      // storage fails: that cause is the user's to repair.
      const isOfStorage = error instanceof StoreError;
      if (this.#error !== "" && (this.#isErrorOfStorage || !isOfStorage)) return RETRY_MS;
      this.#isErrorOfStorage = isOfStorage;
      this.#error = describeError(error);
      log.warn("binary logs not archived", { err: this.#error });
      this.#publishWindow(epoch, { isUrgent: true });
      return RETRY_MS;
    }
  }

  async #archive(place: ArchivePlace, session: Session, epoch: string): Promise<void> {
    const { clock, log, reached } = this.#options;
    const signal = this.#stop.signal;
    if (this.#writer === undefined) {
      const writer = new ArchiveWriter({ ...this.#options, place, epoch, signal });
      await writer.start(session);
      this.#writer = writer;
      this.#oldestBackup &&= { ...this.#oldestBackup, readAt: -Infinity }; // it may have found a gap
    }
    const at = clock.now();
    const gtids = await settledGtids(session);
    const { number, position } = await readLogPosition(session);
    await this.#writer.closeLogsBefore(session, number);
    const previous = this.#sample;
    this.#sample = { at, gtids, number, position };
    if (previous === undefined) return;
    await this.#writer.store(previous);
    if (previous.gtids === undefined || this.#writer.checkpoint === undefined) return;
    if (clock.monotonic() - (this.#oldestBackup?.readAt ?? -Infinity) >= place.intervalMs) {
      const time = await this.#backups.findOldest(place, epoch, signal);
      this.#oldestBackup = { time, readAt: clock.monotonic() };
    }
    this.#reachedAt = Date.parse(this.#writer.checkpoint.until);
    this.#lagsAt = clock.monotonic() + place.intervalMs + LAG_MS;
    this.#publishWindow(epoch, { isUrgent: this.#error !== "" });
    if (this.#error !== "") log.info("binary logs are archived again");
    this.#error = "";
    reached(this.#reachedAt);
  }

  #publishWindow(epoch: string, { isUrgent }: { readonly isUrgent: boolean }): void {
    if (this.#reachedAt === undefined) return;
    const before = this.#window;
    const latest = formatTime(this.#reachedAt);
    const oldest = this.#oldestBackup?.time;
    const earliest = oldest !== undefined && oldest <= latest ? oldest : undefined;
    const isCurrent = before?.epoch === epoch && before.earliest === earliest &&
      Math.abs(this.#reachedAt - Date.parse(before.latest)) < PUBLISH_MS;
    if (isCurrent && !isUrgent) return;
    this.#window = { epoch, latest, ...(earliest !== undefined && { earliest }) };
  }
}
