// Remembers the writes that an admission webhook altered, for example by raising a memory request.
// The webhook would alter such a write again, so the operator does not repeat it until the object
// or the desired state changes. Entries expire, because the webhook may have been removed. Losing
// an entry is harmless: the write is repeated once.

import type { Clock } from "../../base/clock.ts";
import type { KubeObject } from "../../kube/object.ts";
import { fingerprint } from "./fingerprint.ts";

const MAX_ENTRIES = 10_000;
const ENTRY_TTL_MS = 600_000;

type Entry = { readonly intent: string; readonly content: string; readonly at: number };

export class WebhookMutationCache {
  readonly #clock: Clock;
  /** Keyed by UID, oldest entry first. */
  readonly #known = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records that admission altered a write. `result` is the object that the API server returned,
   * and `intent` is an ID of the requested change.
   */
  note(result: KubeObject, intent: string): void {
    const { uid = "" } = result.metadata;
    this.#known.delete(uid);
    this.#known.set(uid, { intent, content: contentOf(result), at: this.#clock.monotonic() });
    const [oldest = ""] = this.#known.keys();
    if (this.#known.size > MAX_ENTRIES) this.#known.delete(oldest);
  }

  /**
   * Returns the ID of the last change to this object that an admission webhook altered. Returns
   * undefined if that record has expired, or if the object has changed since.
   */
  intentOf(live: KubeObject): string | undefined {
    const known = this.#known.get(live.metadata.uid ?? "");
    if (known === undefined || this.#clock.monotonic() - known.at >= ENTRY_TTL_MS) return undefined;
    return known.content === contentOf(live) ? known.intent : undefined;
  }

  /**
   * For each object, looks up the ID of the last change that an admission webhook altered. The
   * result maps `keyOf(object)` to that ID.
   */
  intentsOf(
    objects: readonly KubeObject[],
    keyOf: (object: KubeObject) => string,
  ): Map<string, string> {
    return new Map(objects.flatMap((object) => {
      const intent = this.intentOf(object);
      return intent === undefined ? [] : [[keyOf(object), intent]];
    }));
  }
}

/**
 * Hashes the object without its status. The resourceVersion cannot be used to detect changes,
 * because every status update changes it too.
 */
function contentOf(object: KubeObject & { status?: unknown }): string {
  const { apiVersion: _version, kind: _kind, status: _status, metadata, ...rest } = object;
  const { annotations, labels, ownerReferences } = metadata;
  return fingerprint({ rest, annotations, labels, ownerReferences });
}
