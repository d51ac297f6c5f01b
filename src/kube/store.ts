// The cache of watched objects, fed by one watch or by one watch per namespace.
//
// Readers always see a consistent state. The result of a relist replaces the cached objects in one
// step, and objects missing from the new list are reported as deleted. If an update is malformed,
// the cache keeps the object's last valid version and marks the object as unreadable.
//
// With lazy parsing (lazy-json.ts), an object's spec and status are parsed only when the object is
// read from the cache. Change notifications and index functions then see only the metadata.
//
// Cached objects are shared and must not be modified.

import { describeError } from "../base/errors.ts";
import { copyUnparsedSpecAndStatus, parseSpecAndStatus } from "./lazy-json.ts";
import type { KubeObject } from "./object.ts";
import { compareResourceVersions } from "./resource.ts";
import type { CacheUpdateEvent, WatchedObjectEvent } from "./watcher.ts";

/**
 * The read-only interface of the cache of watched objects. Keys are "namespace/name", or "name" for
 * cluster-scoped objects.
 */
export type Store<T extends KubeObject> = Pick<
  WritableObjectCache<T>,
  "get" | "list" | "byIndex" | "unreadable" | "synced"
>;

/**
 * A change to one cached object. A deletion has only `before`, a creation has only `after`, and an
 * update has both. If the new version is malformed, `unreadable` gives the reason. `after` may then
 * have only metadata, without spec and status.
 */
export type CachedObjectChange<T> = {
  key: string;
  before?: T | undefined;
  after?: T | undefined;
  unreadable?: string | undefined;
};

// The index functions of a store, by index name. `{ of(…) }["of"]` gives each function the type of
// a method. TypeScript checks method parameters less strictly, so it accepts IndexFunctions<Pod>
// where IndexFunctions<KubeObject> is expected.
export type IndexFunctions<T> = Record<string, { of(object: T): readonly string[] }["of"]>;

/** Returns an object's cache key: "namespace/name", or "name" if the object is cluster-scoped. */
export function keyOf({ metadata: { namespace, name } }: KubeObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

type Entry<T extends KubeObject> = {
  /** The last version of the object that was not malformed. */
  valid?: T | undefined;
  /** The object's spec and status as JSON bytes, if they have not been parsed yet. */
  rest?: Buffer | undefined;
  indexKeys: string[];
  newest: T;
  unreadable?: string;
};

export class WritableObjectCache<T extends KubeObject> {
  readonly #entries = new Map<string, Entry<T>>();
  readonly #indexes: IndexFunctions<T>;
  readonly #indexed = new Map<string, Set<string>>(); // maps "index\0value" to a non-empty set of object keys
  /** The objects received so far for each unfinished list, by namespace ("" means all). */
  readonly #incoming = new Map<string, Map<string, WatchedObjectEvent<T>>>();
  readonly #unsynced: Set<string>; // namespaces whose first list has not completed
  #lastRead: { entry: Entry<T>; parsed: T } | undefined;

  /** The store expects one watch for each entry of `namespaces`. "" stands for all namespaces. */
  constructor(indexes: IndexFunctions<T> = {}, namespaces: readonly string[] = [""]) {
    this.#indexes = indexes;
    this.#unsynced = new Set(namespaces);
  }

  /** True once the initial list has been received for every watched namespace. */
  get synced(): boolean {
    return this.#unsynced.size === 0;
  }

  get(key: string): T | undefined {
    const entry = this.#entries.get(key);
    return entry && this.#withDeferred(entry);
  }

  list(): readonly T[] {
    return [...this.#entries.values()].flatMap((entry) => this.#withDeferred(entry) ?? []);
  }

  /** The objects for which the named index function returns `value`. */
  byIndex(index: string, value: string): readonly T[] {
    if (!Object.hasOwn(this.#indexes, index)) throw new Error(`the store has no index ${index}`);
    const keys = this.#indexed.get(`${index}\0${value}`) ?? [];
    return [...keys].flatMap((key) => this.get(key) ?? []);
  }

  /**
   * If the object's newest version is malformed, returns the reason. In that case get() returns an
   * older version or undefined.
   */
  unreadable(key: string): string | undefined {
    this.get(key);
    return this.#entries.get(key)?.unreadable;
  }

  /**
   * Updates the cache with one event from the watch on `namespace`. Returns the resulting changes
   * to the cached objects.
   */
  handle(event: CacheUpdateEvent<T>, namespace = ""): CachedObjectChange<T>[] {
    const incoming = this.#incoming.get(namespace);
    if (event.type === "initDone") return this.#swap(namespace, incoming ?? new Map());
    if (event.type === "init") this.#incoming.set(namespace, new Map());
    else if (!incoming) return this.#set(keyOf(event.object), event);
    else if (event.type === "delete") incoming.delete(keyOf(event.object));
    else {
      incoming.set(keyOf(event.object), {
        ...event,
        rest: copyUnparsedSpecAndStatus(event.rest),
      });
    }
    return [];
  }

  // Returns the object with its spec and status parsed. A parsed object takes several times the
  // memory of its JSON text, so only the last result is kept. (A cache of WeakRefs would hold too
  // much memory, because only a full garbage collection clears them.)
  //
  // Parsing should never fail, because the API server sends valid JSON. If it does fail, the object
  // is marked as unreadable and the result is undefined.
  #withDeferred(entry: Entry<T>): T | undefined {
    const { valid, rest } = entry;
    if (rest === undefined || valid === undefined) return valid;
    if (this.#lastRead?.entry === entry) return this.#lastRead.parsed;
    try {
      this.#lastRead = { entry, parsed: { ...valid, ...parseSpecAndStatus(rest) } };
      return this.#lastRead.parsed;
    } catch (error) {
      entry.valid = entry.rest = undefined;
      entry.unreadable = describeError(error);
      return undefined;
    }
  }

  #swap(namespace: string, incoming: Map<string, WatchedObjectEvent<T>>): CachedObjectChange<T>[] {
    this.#incoming.delete(namespace);
    this.#unsynced.delete(namespace);
    const prefix = namespace === "" ? "" : `${namespace}/`;
    const old = [...this.#entries.keys()].filter((key) => key.startsWith(prefix));
    return [...old.filter((key) => !incoming.has(key)), ...incoming.keys()]
      .flatMap((key) => this.#set(key, incoming.get(key)));
  }

  #set(key: string, event: WatchedObjectEvent<T> | undefined): CachedObjectChange<T>[] {
    const entry = this.#entries.get(key);
    const before = entry?.valid ?? entry?.newest;
    if (event?.type !== "apply") {
      this.#replace(key, entry, undefined);
      return before ? [{ key, before }] : [];
    }
    const { uid } = event.object.metadata;
    const isRecreated = (before?.metadata.uid ?? uid) !== (uid ?? before?.metadata.uid);
    const next = this.#buildEntry(event, isRecreated ? undefined : entry);
    const { newest: after, unreadable } = next;
    const { resourceVersion } = after.metadata;
    const isSame =
      compareResourceVersions(resourceVersion, entry?.newest.metadata.resourceVersion) === 0;
    if (isSame && !isRecreated && unreadable === entry?.unreadable) return [];
    this.#replace(key, entry, next);
    // The object was recreated under the same name: report a deletion and a creation.
    if (before && isRecreated) return [{ key, before }, { key, after, unreadable }];
    return [{ key, before, after, unreadable }];
  }

  // Builds the cache entry for a new version of an object. If that version is malformed or an index
  // function throws, the entry keeps the last valid version.
  #buildEntry(
    { object, rest, unreadable: why }: WatchedObjectEvent<T>,
    last: Entry<T> | undefined,
  ): Entry<T> {
    try {
      if (why === undefined) {
        const indexKeys = this.#indexKeys(object);
        return {
          newest: object,
          valid: object,
          rest: copyUnparsedSpecAndStatus(rest, last?.rest),
          indexKeys,
        };
      }
    } catch (error) {
      why = `an index function fails on this object: ${describeError(error)}`;
    }
    return { indexKeys: [], ...last, newest: object, unreadable: why };
  }

  #indexKeys(object: T): string[] {
    return Object.entries(this.#indexes).flatMap(([index, valuesOf]) =>
      valuesOf(object).map((value) => `${index}\0${value}`)
    ).slice(); // slice() saves memory, because flatMap() returns an array with spare capacity
  }

  #replace(key: string, entry: Entry<T> | undefined, next: Entry<T> | undefined): void {
    for (const indexKey of entry?.indexKeys ?? []) {
      const keys = this.#indexed.get(indexKey);
      keys?.delete(key);
      if (keys?.size === 0) this.#indexed.delete(indexKey);
    }
    for (const indexKey of next?.indexKeys ?? []) {
      this.#indexed.getOrInsert(indexKey, new Set()).add(key);
    }
    if (next) this.#entries.set(key, next);
    else this.#entries.delete(key);
  }
}
