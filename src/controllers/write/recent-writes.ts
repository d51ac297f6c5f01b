// Caches the objects that the API server returns for the operator's writes, until the watch catches
// up. Otherwise a reconcile could see the state from before its last write, and repeat the write,
// its log line and its Event.
//
// A cached object is dropped in three cases. At worst, dropping it causes a repeated write.
//   - The watch has reached the object's resourceVersion.
//   - The two resourceVersions cannot be compared.
//   - The entry has expired. The watch may never catch up, because resourceVersions go back when
//     etcd is restored from a backup.

import type { Clock } from "../../base/clock.ts";
import type { KubeObject } from "../../kube/object.ts";
import { compareResourceVersions } from "../../kube/resource.ts";

const MAX_ENTRIES = 10_000;
const ENTRY_TTL_MS = 60_000;

type Write = { readonly result: KubeObject; readonly at: number };

export class WriteResponseCache {
  readonly #clock: Clock;
  /** Keyed by UID, oldest entry first. */
  readonly #writes = new Map<string, Write>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records the response to a write. */
  note(result: KubeObject): void {
    const { uid } = result.metadata;
    if (uid === undefined) return;
    const now = this.#clock.monotonic();
    this.#writes.delete(uid);
    this.#writes.set(uid, { result, at: now });
    // Drop expired entries here, and not only when they are read. An entry may never be read again,
    // and the cached objects are large.
    for (const [old, { at }] of this.#writes) {
      if (this.#writes.size <= MAX_ENTRIES && now - at < ENTRY_TTL_MS) break;
      this.#writes.delete(old);
    }
  }

  /**
   * Returns the object from the watch cache, or the response to our last write if that is newer.
   */
  latest<T extends KubeObject>(stored: T): T {
    const { uid = "", resourceVersion } = stored.metadata;
    const write = this.#writes.get(uid);
    if (write === undefined) return stored;
    const isBehind =
      compareResourceVersions(resourceVersion, write.result.metadata.resourceVersion) < 0;
    if (isBehind && this.#clock.monotonic() - write.at < ENTRY_TTL_MS) return write.result as T;
    this.#writes.delete(uid);
    return stored;
  }
}
