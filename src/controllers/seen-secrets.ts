// A short-lived cache of which Secrets exist and which keys they have, so that not every reconcile
// has to fetch them. It never holds values. Secrets are not watched, because a watch would keep all
// of them in memory.

import { type Secret, secrets } from "../api/kinds.ts";
import type { Clock } from "../base/clock.ts";
import type { KubeClient } from "../kube/client.ts";
import { describeObjectRef, type ObjectRef } from "../kube/resource.ts";

type Seen = { readonly secret: Secret; readonly at: number };

export class SecretKeyNamesCache {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #keepMs: number;
  /** Oldest entry first. */
  readonly #seen = new Map<string, Seen>();

  constructor(clock: Pick<Clock, "monotonic">, keepMs: number) {
    this.#clock = clock;
    this.#keepMs = keepMs;
  }

  /**
   * Returns the Secret with every value replaced by "". It may be stale unless `bypassCache` is
   * true.
   */
  async get(
    client: KubeClient,
    { bypassCache, ...ref }: ObjectRef & { readonly bypassCache: boolean },
    signal: AbortSignal,
  ): Promise<Secret | undefined> {
    const key = describeObjectRef(secrets, ref);
    const now = this.#clock.monotonic();
    for (const [old, { at }] of this.#seen) {
      if (now - at < this.#keepMs) break;
      this.#seen.delete(old);
    }
    const known = this.#seen.get(key);
    if (known !== undefined && !bypassCache) return known.secret;
    const found = await client.of(secrets).get(ref, signal);
    this.#seen.delete(key);
    if (found === undefined) return undefined;
    const secret = withoutValues(found);
    this.#seen.set(key, { secret, at: now });
    return secret;
  }

  /** The time until `get` reads the Secret again. Infinity if it is not cached. */
  expiresInMs(ref: ObjectRef): number {
    const at = this.#seen.get(describeObjectRef(secrets, ref))?.at ?? Infinity;
    return Math.max(at + this.#keepMs - this.#clock.monotonic(), 0);
  }
}

/**
 * Copies a Secret without its values. The annotations are dropped too, because `kubectl apply`
 * copies the values into one of them.
 */
function withoutValues({ apiVersion, data = {}, kind, metadata }: Secret): Secret {
  const { labels = {}, name, namespace = "", ownerReferences = [], uid = "" } = metadata;
  return {
    apiVersion,
    kind,
    metadata: { name, namespace, uid, labels, ownerReferences },
    data: Object.fromEntries(Object.keys(data).map((key) => [key, ""])),
  };
}
