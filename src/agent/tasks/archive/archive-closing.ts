// Marks an archive as closed when spec.archive is removed or names another storage. A restore reads
// only the backup's storage, where nothing else would show that the Cluster went on elsewhere.
//
// Every agent whose Pod still has the old storage writes the marker, until the rolling restart
// replaces that Pod. A primary that archives to the storage again removes the marker.

import { archiveClosedKey } from "../../../api/backup/log-archive.ts";
import { isSameStorage, type StorageProvider } from "../../../api/backup/storage-provider.ts";
import { formatTime } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { putJsonObject } from "../../../objectstore/records.ts";
import type { ContextFields } from "../../context.ts";
import type { ClusterFacts } from "../../decide/facts.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";

type MarkerOptions = ContextFields<"clock" | "log"> & {
  /** The archive settings with which this Pod was started. */
  readonly archive?: { readonly storageProvider: StorageProvider } | undefined;
  readonly place: () => Promise<BinlogArchiveLocation | undefined>;
};

/** The marker is written repeatedly, in case a primary with an outdated spec has removed it. */
const WRITE_INTERVAL_MS = 5_000;

export class ArchiveClosedMarker {
  readonly #options: MarkerOptions;
  readonly #signal: AbortSignal;
  #spec: "unknown" | "here" | "elsewhere" = "unknown";
  #writing: Promise<void> | undefined;
  #nextWriteAt = -Infinity;
  #error = "";

  constructor(options: MarkerOptions, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
  }

  /** Why the marker is missing although it is needed; otherwise "". */
  get failure(): string {
    if (this.#spec !== "elsewhere" || this.#error === "") return "";
    return "the previous storage of spec.archive cannot be marked as closed, so until.latest " +
      `with a backup there may restore old data; use until.time with those backups (${this.#error})`;
  }

  /** Resolves when the running write has ended. */
  get settled(): Promise<void> | undefined {
    return this.#writing;
  }

  /** Starts a write in the background if one is due. It does not wait for the uploads' schedule. */
  poll(cluster: Pick<ClusterFacts, "invalidSpec" | "spec"> | undefined): void {
    const { archive, clock } = this.#options;
    if (archive !== undefined && cluster?.spec !== undefined && !cluster.invalidSpec) {
      const wanted = cluster.spec.archive?.storageProvider;
      this.#spec = wanted && isSameStorage(wanted, archive.storageProvider) ? "here" : "elsewhere";
    }
    if (this.#spec !== "elsewhere" || this.#writing || clock.monotonic() < this.#nextWriteAt) {
      return;
    }
    this.#writing = this.#write().finally(() => {
      this.#writing = undefined;
      this.#nextWriteAt = clock.monotonic() + WRITE_INTERVAL_MS;
    });
  }

  /** Call when the archive is current. @throws StoreError */
  async removeIfObsolete({ root, store }: BinlogArchiveLocation): Promise<void> {
    if (this.#spec !== "here") return;
    const key = archiveClosedKey(root);
    // Read first, because each deletion would add a version to a versioned bucket.
    const isMarked = await store.get(key, this.#signal) !== undefined;
    if (isMarked && this.#spec === "here") await store.delete(key, this.#signal);
  }

  async #write(): Promise<void> {
    const { clock, log, place } = this.#options;
    try {
      const location = await place();
      if (location === undefined) return;
      await using store = location.store;
      const key = archiveClosedKey(location.root);
      const marker = { key, record: { until: formatTime(clock.now()) } };
      if (!await store.get(key, this.#signal)) await putJsonObject(store, marker, this.#signal);
      this.#error = "";
    } catch (error) {
      if (this.#error !== "") return;
      this.#error = describeError(error);
      log.warn("cannot mark the previous archive storage as closed", { err: this.#error });
    }
  }
}
