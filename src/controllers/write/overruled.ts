// Remembers the writes that admission changed, such as a webhook that raises a memory request.
// Repeating such a write has the same result, so it counts as done until the object or the desired
// state changes. An entry expires, because the webhook may be gone by then. Losing one costs one write.

import type { Clock } from "../../base/clock.ts";
import type { KubeObject } from "../../kube/object.ts";
import { fingerprint } from "./fingerprint.ts";

const MOST_REMEMBERED = 10_000;
const LONGEST_MS = 600_000;

type Entry = { readonly intent: string; readonly content: string; readonly at: number };

export class Overruled {
  readonly #clock: Clock;
  /** By uid, the oldest first. */
  readonly #known = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes a write whose result lacks something that was sent. `intent` identifies what was sent. */
  note(result: KubeObject, intent: string): void {
    const { uid = "" } = result.metadata;
    this.#known.delete(uid);
    this.#known.set(uid, { intent, content: contentOf(result), at: this.#clock.monotonic() });
    const [oldest = ""] = this.#known.keys();
    if (this.#known.size > MOST_REMEMBERED) this.#known.delete(oldest);
  }

  /** The intent of the changed write whose result this object still is. */
  intentOf(live: KubeObject): string | undefined {
    const known = this.#known.get(live.metadata.uid ?? "");
    if (known === undefined || this.#clock.monotonic() - known.at >= LONGEST_MS) return undefined;
    return known.content === contentOf(live) ? known.intent : undefined;
  }

  /** The same for several objects, under the keys that `keyOf` gives. */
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

/** Not the resourceVersion: every status update changes that. */
function contentOf(object: KubeObject & { status?: unknown }): string {
  const { apiVersion: _version, kind: _kind, status: _status, metadata, ...rest } = object;
  const { annotations, labels, ownerReferences } = metadata;
  return fingerprint({ rest, annotations, labels, ownerReferences });
}
