// Remembers the writes that admission changed, such as a webhook that raises a memory request.
// Repeating such a write has the same result, so it counts as done until the object or the desired
// state changes. An entry expires, because the webhook may have been removed. Losing an entry costs
// one repeated write.

import type { Clock } from "../../base/clock.ts";
import type { KubeObject } from "../../kube/object.ts";
import { fingerprint } from "./fingerprint.ts";

const MAX_ENTRIES = 10_000;
const ENTRY_TTL_MS = 600_000;

type Entry = { readonly intent: string; readonly content: string; readonly at: number };

export class AdmissionOverrides {
  readonly #clock: Clock;
  /** Keyed by UID, oldest entry first. */
  readonly #known = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a write whose result differs from the request. `intent` identifies the request. */
  note(result: KubeObject, intent: string): void {
    const { uid = "" } = result.metadata;
    this.#known.delete(uid);
    this.#known.set(uid, { intent, content: contentOf(result), at: this.#clock.monotonic() });
    const [oldest = ""] = this.#known.keys();
    if (this.#known.size > MAX_ENTRIES) this.#known.delete(oldest);
  }

  /** The intent recorded for this object, unless it has expired or the object has changed. */
  intentOf(live: KubeObject): string | undefined {
    const known = this.#known.get(live.metadata.uid ?? "");
    if (known === undefined || this.#clock.monotonic() - known.at >= ENTRY_TTL_MS) return undefined;
    return known.content === contentOf(live) ? known.intent : undefined;
  }

  /** `intentOf` for several objects, keyed by `keyOf`. */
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

/** Hashes the object without its status. The resourceVersion would change with every status. */
function contentOf(object: KubeObject & { status?: unknown }): string {
  const { apiVersion: _version, kind: _kind, status: _status, metadata, ...rest } = object;
  const { annotations, labels, ownerReferences } = metadata;
  return fingerprint({ rest, annotations, labels, ownerReferences });
}
