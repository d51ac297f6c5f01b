// Keeps the recovery window true. The primary checks the storage, and stores the result there, from
// where the archiver reports it. Every member fills the hole that the result names, if it can.

import {
  type ArchiveCheck,
  binlogArchiveFolder,
  parseArchiveCheck,
  parseArchivePosition,
  transactionHistoryId,
} from "../../../api/backup/log-archive.ts";
import { classifyBackups, readStoredState } from "../../../archive/check.ts";
import { readGaps } from "../../../archive/gaps.ts";
import { formatTime } from "../../../base/clock.ts";
import { shortHash } from "../../../base/hash.ts";
import { sameJson } from "../../../base/json.ts";
import { rotateBinaryLog } from "../../../mysql/binlog/binary-logs.ts";
import type { Session } from "../../../mysql/session.ts";
import { requestEach, StoreError } from "../../../objectstore/object-store.ts";
import { getObjectText, putJsonObject } from "../../../objectstore/records.ts";
import {
  isLostConnection,
  type RunResult,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";
import type { BinlogArchiver } from "./archive.ts";
import { fillHole, type FillOptions } from "./fill-hole.ts";
import { numberingOf } from "./log-sample.ts";

type CheckerOptions = Omit<FillOptions, "epochFolder" | "location" | "signal"> & {
  readonly archiver: Pick<BinlogArchiver, "failure" | "isNeeded" | "window">;
  readonly place: () => Promise<BinlogArchiveLocation | undefined>;
  readonly openSession: () => Promise<Session>;
};

type Place = {
  readonly location: BinlogArchiveLocation;
  readonly epoch: string;
  readonly epochFolder: string;
};

const MAX_POLL_MS = 30_000;
const CHECK_INTERVALS = 30;
/** The pause after a check is at least this multiple of its duration, which bounds the requests. */
const PAUSE_FACTOR = 100;
const MAX_PAUSE_MS = 21_600_000;

export class ArchiveChecker implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "archive-check",
    runsOn: "online",
    whilePaused: "observe",
    writes: [
      "the archive's check record",
      "logs that fill a gap in the archive, and their rotation",
    ],
    intervalMs: MAX_POLL_MS,
    activity: "checking the archive",
    effect: "Until this succeeds, the recovery window may be too long",
    testedBy: "contract/archive-repair.test.ts",
  };

  readonly #options: CheckerOptions;
  readonly #stop = new AbortController();
  #location: BinlogArchiveLocation | undefined;
  /** The hole for which this member has done what it can. */
  #handled: ArchiveCheck["hole"];

  constructor(options: CheckerOptions) {
    this.#options = options;
  }

  isNeeded({ archiveRole, local }: TaskView): boolean {
    const { archiver } = this.#options;
    if (!archiver.isNeeded() || numberingOf(local) !== "right") return false;
    return archiveRole !== "primary" || archiver.window !== undefined && archiver.failure === "";
  }

  /** The primary reports a storage that fails. */
  isExpected(error: unknown, { archiveRole }: TaskView): boolean {
    return isLostConnection(error) || error instanceof StoreError && archiveRole !== "primary";
  }

  async run({ archiveRole, cluster, isSteady, mayWrite }: TaskView): Promise<RunResult> {
    const { clock, place: openLocation } = this.#options;
    const epoch = transactionHistoryId(cluster);
    const location = this.#location ??= await openLocation();
    if (epoch === undefined || location === undefined) return "skipped";
    const startedAt = clock.monotonic();
    const place = { location, epoch, epochFolder: binlogArchiveFolder(location.root, epoch) };
    const stored = parseArchiveCheck(await this.#read(place, "check"));
    const check = archiveRole === "primary"
      ? await this.#checkIfDue(place, stored, mayWrite)
      : stored;
    const checkMs = clock.monotonic() - startedAt;
    if (check !== undefined && isSteady) await this.#fill(place, check);
    const delayMs = Math.max(Math.min(3 * location.intervalMs, MAX_POLL_MS), checkMs);
    const isFillPending = check?.hole !== undefined && !sameJson(check.hole, this.#handled);
    return isFillPending ? { skippedForMs: delayMs } : delayMs;
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.#location?.store.close();
  }

  async #checkIfDue(
    place: Place,
    before: ArchiveCheck | undefined,
    mayWrite: boolean,
  ): Promise<ArchiveCheck> {
    const { clock, openSession } = this.#options;
    const { epoch, location } = place;
    const keys = (await location.readKeys?.())?.ids ?? [];
    const { gap } = await readGaps({ ...place, store: location.store }, this.#stop.signal);
    const [pruned, backup] = await requestEach(
      ["pruned", "backup"],
      async (name) => parseArchivePosition(await this.#read(place, name)),
    );
    const inputs = shortHash(JSON.stringify([keys, gap, pruned, backup]));
    const startedAt = clock.now();
    if (before?.inputs === inputs && startedAt < Date.parse(before.next)) return before;

    const state = await readStoredState({ ...location, epoch }, this.#stop.signal);
    // The archiver keeps rewriting it, and some storages return an empty object meanwhile.
    if (state.index.head === undefined) {
      throw new Error(`the checkpoint ${place.epochFolder}/alive is missing or unreadable`);
    }
    const { causes, hole, needsNewLog, usable } = classifyBackups({
      ...state,
      keys,
      knownGaps: [gap, pruned],
    });
    const damaged = Object.fromEntries(
      [...causes].map((
        [folder, cause],
      ) => [folder, { until: before?.damaged[folder]?.until ?? formatTime(startedAt), cause }]),
    );
    const rotates = needsNewLog && mayWrite;
    const pauseMs = rotates
      ? location.intervalMs
      : Math.max(CHECK_INTERVALS * location.intervalMs, PAUSE_FACTOR * (clock.now() - startedAt));
    const next = formatTime(clock.now() + Math.min(pauseMs, MAX_PAUSE_MS));
    const check = { next, inputs, gap: gap?.gtids, usable, damaged, absent: state.absent, hole };
    await this.#store(place, check);
    if (rotates) {
      using session = await openSession();
      await rotateBinaryLog(session);
    }
    return check;
  }

  async #fill(place: Place, check: ArchiveCheck): Promise<void> {
    const { hole } = check;
    if (hole !== undefined && !sameJson(hole, this.#handled)) {
      const location = { ...place.location, key: (await place.location.readKeys?.())?.current };
      const session = await this.#options.openSession();
      const result = await fillHole(session, hole, {
        ...this.#options,
        ...place,
        location,
        signal: this.#stop.signal,
      }).finally(() => session.close());
      if (result === "later") return;
      const latest = parseArchiveCheck(await this.#read(place, "check"));
      // Only the primary's next check can lengthen the window.
      if (result === "filled" && latest?.hole) await this.#store(place, { ...latest, inputs: "" });
    }
    this.#handled = hole;
  }

  #read({ epochFolder, location }: Place, name: string): Promise<string | undefined> {
    return getObjectText(location.store, `${epochFolder}/${name}`, this.#stop.signal);
  }

  #store({ epochFolder, location }: Place, record: ArchiveCheck): Promise<void> {
    return putJsonObject(
      location.store,
      { key: `${epochFolder}/check`, record },
      this.#stop.signal,
    );
  }
}
