// The caches that all controllers of a process share. Each kind has one store and one watch, or one
// watch per namespace if only some namespaces are watched.

import { untilAborted } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { KubeClient } from "../kube/client.ts";
import type { KubeObject } from "../kube/object.ts";
import type { ResourceType } from "../kube/resource.ts";
import {
  type CachedObjectChange,
  type IndexFunctions,
  type Store,
  WritableObjectCache,
} from "../kube/store.ts";
import { watch } from "../kube/watch.ts";
import type { CacheUpdateEvent } from "../kube/watcher.ts";
import type { ControllerMetricsOptions } from "./metrics.ts";

/** A kind to watch. By default all its objects in all namespaces are watched. */
export interface WatchedKind<T extends KubeObject = KubeObject> {
  type: ResourceType<T>;
  namespaces?: readonly string[];
  labelSelector?: string;
  indexes?: IndexFunctions<T>;
  /**
   * If true, an object's spec and status are parsed lazily, when the object is read from the store.
   * Index functions and WatchSource.keys() run when the object arrives, so they see only its
   * metadata.
   */
  deferred?: boolean;
  /**
   * Requests the initial list with gzip compression. Use it for kinds with thousands of objects.
   */
  compressed?: boolean;
  /** If true, the process can become ready before this kind's store has synced. */
  isOptional?: boolean;
  /**
   * The watch starts only after this promise resolves. Use it for a kind whose CRD may not be
   * installed yet.
   */
  after?: Promise<void>;
}

/**
 * Options for the watch caches that the controllers share. `watched` lists the kinds to cache. The
 * inherited field `name` becomes the label "controller" of the watch metrics.
 */
export type SharedCacheOptions = ControllerMetricsOptions & {
  client: KubeClient;
  watched: readonly WatchedKind[];
  log: Logger;
};

type Listener = (change: CachedObjectChange<KubeObject>) => void;
type Cache = {
  watched: WatchedKind;
  writer: WritableObjectCache<KubeObject>;
  synced: PromiseWithResolvers<void>;
  listeners: Listener[];
};

/** The in-memory caches of watched Kubernetes objects, one per kind, like client-go's informers. */
export class Stores {
  readonly #options: SharedCacheOptions;
  readonly #caches: readonly Cache[];

  constructor(options: SharedCacheOptions) {
    this.#options = options;
    this.#caches = options.watched.map((watched) => ({
      watched,
      writer: new WritableObjectCache(watched.indexes, namespacesOf(watched)),
      synced: Promise.withResolvers(),
      listeners: [],
    }));
  }

  /** The kinds whose caches have not received their initial list yet, except optional kinds. */
  get missing(): string[] {
    return this.#caches.filter(({ watched, writer }) => !writer.synced && !watched.isOptional)
      .map(({ watched }) => watched.type.kind);
  }

  of<T extends KubeObject>(type: ResourceType<T>): Store<T> {
    return this.#find(type).writer as unknown as Store<T>;
  }

  /**
   * Calls `listener` after each change to a cached object of this kind. `listener` must not throw.
   */
  follow(type: ResourceType<KubeObject>, listener: Listener): void {
    this.#find(type).listeners.push(listener);
  }

  /** Resolves when the stores of all these kinds have synced. */
  async untilSynced(types: readonly ResourceType<KubeObject>[]): Promise<void> {
    await Promise.all(types.map((type) => this.#find(type).synced.promise));
  }

  /** Watches until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const watches = this.#caches.flatMap((cache) =>
      namespacesOf(cache.watched).map((namespace) => this.#watch(cache, namespace, signal))
    );
    await Promise.all(watches);
  }

  #find({ group, kind }: ResourceType<KubeObject>): Cache {
    const found = this.#caches.find(({ watched: { type } }) =>
      type.kind === kind && type.group === group
    );
    if (!found) throw new Error(`${kind} is not watched`);
    return found;
  }

  async #watch(cache: Cache, namespace: string, signal: AbortSignal): Promise<void> {
    const { client, clock, log, metrics, name } = this.#options;
    const { counter } = metrics.labelled({ controller: name, kind: cache.watched.type.kind });
    const options = {
      ...cache.watched,
      client,
      clock,
      log,
      namespace: namespace || undefined,
      take: (event: CacheUpdateEvent<KubeObject>) => {
        const changes = cache.writer.handle(event, namespace);
        for (const change of changes) for (const listener of cache.listeners) listener(change);
        if (event.type === "initDone" && cache.writer.synced) cache.synced.resolve();
      },
      onRestart: counter("watch_restarts_total", "Watches that had to be reopened"),
      onUnreadable: counter("watch_unreadable_total", "Watch events that could not be parsed"),
    };
    if (cache.watched.after) await Promise.race([cache.watched.after, untilAborted(signal)]);
    await watch(options, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error; // an abort is the normal way for a watch to end
    });
  }
}

/** Returns the namespaces to watch, with one watch for each. "" stands for all namespaces. */
function namespacesOf({ namespaces }: WatchedKind): readonly string[] {
  return namespaces?.length ? namespaces : [""];
}
