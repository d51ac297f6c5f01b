// What a process watches, once for all of its controllers: each kind has one store and one watch (one for each
// namespace, where only some are watched), however many controllers want keys of its objects.

import { untilAborted } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { KubeClient } from "../kube/client.ts";
import type { KubeObject } from "../kube/object.ts";
import type { ResourceType } from "../kube/resource.ts";
import { type Indexes, type Store, type StoreChange, StoreWriter } from "../kube/store.ts";
import { watch } from "../kube/watch.ts";
import type { WatcherEvent } from "../kube/watcher.ts";
import type { MetricsOptions } from "./metrics.ts";

/** One kind, and which of its objects are watched: all of them, if nothing else is said. */
export interface Watched<T extends KubeObject = KubeObject> {
  type: ResourceType<T>;
  namespaces?: readonly string[];
  labelSelector?: string;
  indexes?: Indexes<T>;
  /** Spec and status are parsed when they are read from the store: not for keys and indexes. */
  deferred?: boolean;
  /** There may be thousands: the whole state is asked for in gzip. */
  compressed?: boolean;
  /** The process is ready without it. */
  isOptional?: boolean;
  /** The watch starts when this resolves: for a kind that may not be installed. */
  after?: Promise<void>;
}

/** The name is in metrics, as their label `controller`. */
export type StoresOptions = MetricsOptions & {
  client: KubeClient;
  watched: readonly Watched[];
  log: Logger;
};

type Tell = (change: StoreChange<KubeObject>) => void;
type Kept = {
  watched: Watched;
  writer: StoreWriter<KubeObject>;
  whole: PromiseWithResolvers<void>;
  told: Tell[];
};

export class Stores {
  readonly #options: StoresOptions;
  readonly #kept: readonly Kept[];

  constructor(options: StoresOptions) {
    this.#options = options;
    this.#kept = options.watched.map((watched) => ({
      watched,
      writer: new StoreWriter(watched.indexes, namespacesOf(watched)),
      whole: Promise.withResolvers(),
      told: [],
    }));
  }

  /** Kinds whose store does not hold a whole state yet, and has to. */
  get missing(): string[] {
    return this.#kept.filter(({ watched, writer }) => !writer.synced && !watched.isOptional)
      .map(({ watched }) => watched.type.kind);
  }

  of<T extends KubeObject>(type: ResourceType<T>): Store<T> {
    return this.#find(type).writer as unknown as Store<T>;
  }

  /** Tells of every change of such an object, after the store has it. `tell` must not throw. */
  follow(type: ResourceType<KubeObject>, tell: Tell): void {
    this.#find(type).told.push(tell);
  }

  /** Resolves when each of these has a whole state. */
  async whole(types: readonly ResourceType<KubeObject>[]): Promise<void> {
    await Promise.all(types.map((type) => this.#find(type).whole.promise));
  }

  /** Watches until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const watches = this.#kept.flatMap((kept) =>
      namespacesOf(kept.watched).map((namespace) => this.#watch(kept, namespace, signal))
    );
    await Promise.all(watches);
  }

  #find({ group, kind }: ResourceType<KubeObject>): Kept {
    const found = this.#kept.find(({ watched: { type } }) =>
      type.kind === kind && type.group === group
    );
    if (!found) throw new Error(`${kind} is not watched`);
    return found;
  }

  async #watch(kept: Kept, namespace: string, signal: AbortSignal): Promise<void> {
    const { client, clock, log, metrics, name } = this.#options;
    const { counter } = metrics.labelled({ controller: name, kind: kept.watched.type.kind });
    const options = {
      ...kept.watched,
      ...{ client, clock, log, namespace: namespace || undefined },
      take: (event: WatcherEvent<KubeObject>) => {
        const changes = kept.writer.handle(event, namespace);
        for (const change of changes) for (const tell of kept.told) tell(change);
        if (event.type === "initDone" && kept.writer.synced) kept.whole.resolve();
      },
      onRestart: counter("watch_restarts_total", "Watches opened again"),
      onUnreadable: counter("watch_unreadable_total", "Not understood"),
    };
    if (kept.watched.after) await Promise.race([kept.watched.after, untilAborted(signal)]);
    await watch(options, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error; // it ends by abort only
    });
  }
}

/** Each has a watch of its own; "" is all there are. */
function namespacesOf({ namespaces }: Watched): readonly string[] {
  return namespaces?.length ? namespaces : [""];
}
