// The controller loop. When a cached object changes, the keys of the objects to reconcile are added
// to a workqueue, from which workers take them. The loop is level-triggered: the reconcile function
// gets only a key, and reads the current state from the stores (caches). Workers start when all
// stores that they need are synced.
//
// classifyReconcileOutcome() decides when a key is retried. A failing reconcile can call
// retryWithin() to be retried sooner than its backoff allows.

import { startDeadline, untilAborted } from "../base/clock.ts";
import { errorLogFields, isProgrammingError, TerminalError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { KubeObject } from "../kube/object.ts";
import type { ResourceType } from "../kube/resource.ts";
import type { CachedObjectChange } from "../kube/store.ts";
import { type ReconcileResultLabel, registerReconcileMetrics } from "./metrics.ts";
import type { Stores } from "./stores.ts";
import { Workqueue, type WorkqueueOptions } from "./workqueue.ts";

export type ReconcileResult = { requeueAfterMs?: number };
type ReconcileContext = {
  /** Describes the change that first queued the key, such as "Pod changed". Used for logging. */
  reason: string;
  log: Logger;
  /**
   * A reconcile function can call this before it throws an error. The failed reconcile is then
   * retried after at most `ms`, even if the backoff is longer.
   */
  retryWithin: (ms: number) => void;
};

/** A watched kind, with a function that maps each of its objects to the keys to reconcile. */
export interface WatchSource<T extends KubeObject = KubeObject> {
  type: ResourceType<T>;
  /**
   * Returns the keys to reconcile when this object changes. Keep the method syntax: with a function
   * property, TypeScript would reject a WatchSource<Pod> where a WatchSource is expected.
   */
  keys(object: T): readonly string[];
  /** True for a change that needs no reconcile. */
  ignores?(change: CachedObjectChange<T>): boolean;
}

/** A reconcile that takes longer than this is aborted, and its worker takes the next key. */
const RECONCILE_TIMEOUT_MS = 120_000;

export interface ControllerOptions extends WorkqueueOptions {
  workers: number; // the number of concurrent reconciles
  stores: Stores; // may be shared with other controllers
  sources: readonly WatchSource[];
  /**
   * Workers start only after this resolves, for example after leader election. The stores already
   * sync while the workers wait.
   */
  startWhen?: Promise<void>;
  /** Reconciles one key. If it throws, the key is retried with backoff. */
  reconcile(key: string, context: ReconcileContext, signal: AbortSignal): Promise<ReconcileResult>;
  log: Logger;
}

/**
 * The result or error of one reconcile. `expired` is true if the reconcile timed out, and `aborted`
 * is true if the controller is shutting down.
 */
export type ReconcileResultOrError =
  | { result: ReconcileResult }
  | { error: unknown; expired: boolean; aborted: boolean };

/**
 * Classifies a reconcile for the metrics, and decides whether to requeue its key: not at all, with
 * backoff, or after a number of milliseconds.
 */
export function classifyReconcileOutcome(
  outcome: ReconcileResultOrError,
): { end: ReconcileResultLabel; again: "no" | "backoff" | number } {
  if ("result" in outcome) {
    const { requeueAfterMs } = outcome.result;
    if (requeueAfterMs === undefined) return { end: "success", again: "no" };
    return { end: "requeue_after", again: requeueAfterMs };
  }
  const { error, expired, aborted } = outcome;
  if (expired) return { end: "timeout", again: "backoff" };
  if (aborted) return { end: "aborted", again: "no" };
  if (error instanceof TerminalError) return { end: "terminal", again: "no" };
  return { end: isProgrammingError(error) ? "panic" : "error", again: "backoff" };
}

export class Controller {
  readonly #options: ControllerOptions;
  readonly #log: Logger;
  readonly #queue: Workqueue;
  readonly #reasons = new Map<string, string>(); // why each waiting key was first queued
  readonly #recordStart: ReturnType<typeof registerReconcileMetrics>;

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#log = options.log.with({ controller: options.name });
    this.#queue = new Workqueue(options);
    this.#recordStart = registerReconcileMetrics(options);
    for (const source of options.sources) this.follow(source);
  }

  /** Queues the keys of each changed object. `run` waits only for the sources in the options. */
  follow(source: WatchSource): void {
    this.#options.stores.follow(source.type, (change) => this.#onChange(source, change));
  }

  /** Queues a key for reconciliation. The reason is used for logging. */
  enqueue(key: string, reason: string): void {
    if (!this.#reasons.has(key)) this.#reasons.set(key, reason);
    this.#queue.add(key);
  }

  /** Runs until the signal is aborted and the running reconciles have ended. */
  async run(signal: AbortSignal): Promise<void> {
    const { startWhen, sources, stores, workers } = this.#options;
    const stopped = untilAborted(signal);
    await Promise.race([stores.untilSynced(sources.map(({ type }) => type)), stopped]);
    if (!signal.aborted) this.#log.info("caches synced");
    await Promise.race([startWhen, stopped]);
    if (!signal.aborted) this.#log.info("controller started", { workers });
    for (let worker = 0; worker < workers; worker++) void this.#work(signal);
    await stopped;
    await this.#queue.shutDown();
  }

  #onChange(source: WatchSource, change: CachedObjectChange<KubeObject>): void {
    const { after, before } = change;
    const { kind } = source.type;
    const reason = `${kind} ${before && after ? "changed" : after ? "appeared" : "gone"}`;
    try {
      if (source.ignores?.(change)) return;
      const keys = [before, after].flatMap((object) => object ? source.keys(object) : []);
      for (const key of new Set(keys)) this.enqueue(key, reason);
    } catch (error) {
      // A bug in keys() must not stop the controller from handling other events.
      this.#log.error("cannot map a watch event to objects to reconcile", {
        kind,
        ...errorLogFields(error),
      });
    }
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (let key = await this.#queue.get(); key !== undefined; key = await this.#queue.get()) {
      // During shutdown, the remaining keys are removed from the queue without being reconciled.
      if (!signal.aborted) await this.#reconcile(key, signal);
      this.#queue.done(key);
    }
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<void> {
    const reason = this.#reasons.get(key) ?? "due";
    this.#reasons.delete(key);
    const log = this.#log.with({ key });
    log.debug("reconcile started", { reason });
    const recordEnd = this.#recordStart();
    const retryWithin = (ms: number): void => this.#queue.addAfter(key, ms);
    const outcome = await this.#attempt(key, { log, reason, retryWithin }, signal);
    const { end, again } = classifyReconcileOutcome(outcome);
    if (again === "backoff") this.#queue.addRateLimited(key);
    else this.#queue.forget(key);
    if (typeof again === "number") this.#queue.addAfter(key, again);
    recordEnd(end);
    if ("result" in outcome || end === "aborted") return;
    if (end === "terminal") {
      log.error("reconcile failed, not retrying", errorLogFields(outcome.error));
    } else log.warn("reconcile failed", errorLogFields(outcome.error));
  }

  // Runs one reconcile with a timeout. A reconcile that times out is aborted before another worker
  // can take its key. Two reconciles of the same key therefore never write at the same time.
  async #attempt(
    key: string,
    context: ReconcileContext,
    signal: AbortSignal,
  ): Promise<ReconcileResultOrError> {
    using deadline = startDeadline(this.#options.clock, RECONCILE_TIMEOUT_MS, signal);
    const timeout = untilAborted(deadline.signal).then(() => {
      if (deadline.expired) throw new Error(`reconcile timed out after ${RECONCILE_TIMEOUT_MS} ms`);
      return new Promise<never>(() => {}); // on shutdown, wait for the reconcile to end
    });
    try {
      const running = this.#options.reconcile(key, context, deadline.signal);
      return { result: await Promise.race([running, timeout]) };
    } catch (error) {
      return { error, expired: deadline.expired, aborted: signal.aborted };
    }
  }
}
