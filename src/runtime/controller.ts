// The loop around a reconcile function: changes of stores → keys → workqueue → workers. Level-triggered: a
// worker gets a key and looks at the stores, never an event. Workers begin once every store they need is whole.
// The whole retry policy is afterReconcile(); nothing else in the program repeats on failure.

import { startDeadline, untilAborted } from "../base/clock.ts";
import { errorFields, isBug, TerminalError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { KubeObject } from "../kube/object.ts";
import type { ResourceType } from "../kube/resource.ts";
import type { StoreChange } from "../kube/store.ts";
import { type ReconcileEnd, reconcileMetrics } from "./metrics.ts";
import type { Stores } from "./stores.ts";
import { Workqueue, type WorkqueueOptions } from "./workqueue.ts";

export type ReconcileResult = { requeueAfterMs?: number };
/** Why a key needs work: the first thing that happened, and the object if all that happened was changes of that one. */
type Cause = { reason: string; only?: KubeObject | undefined };
type PassContext = Cause & {
  log: Logger;
  /** For a pass that is going to throw: the next one comes no later, however many have failed. */
  retryWithin: (ms: number) => void;
};

/** A kind that the reconcile function looks at, and the keys that an object of it concerns. */
export interface Source<T extends KubeObject = KubeObject> {
  type: ResourceType<T>;
  /** A method, so that a Source<Pod> is a Source. */
  keys(object: T): readonly string[];
}

/** A pass hangs when it takes longer: it is aborted and no longer waited for. */
const RECONCILE_LIMIT_MS = 120_000;

export interface ControllerOptions extends WorkqueueOptions {
  workers: number; // how many keys are worked on at once
  stores: Stores; // may be those of other controllers too
  sources: readonly Source[];
  /** Workers wait for this too, e.g. until this replica leads; the stores are filled meanwhile. */
  mayBegin?: Promise<void>;
  /** Makes the world right for one key. Throws to be called again later. */
  reconcile(key: string, context: PassContext, signal: AbortSignal): Promise<ReconcileResult>;
  log: Logger;
}

/** expired: its time was up; aborted: everything is to end. */
export type Outcome =
  | { result: ReconcileResult }
  | { error: unknown; expired: boolean; aborted: boolean };

/** What a pass counts as, and when its key comes again: not by itself, after growing delays, or after ms. */
export function afterReconcile(
  outcome: Outcome,
): { end: ReconcileEnd; again: "no" | "backoff" | number } {
  if ("result" in outcome) {
    const { requeueAfterMs } = outcome.result;
    if (requeueAfterMs === undefined) return { end: "success", again: "no" };
    return { end: "requeue_after", again: requeueAfterMs };
  }
  const { error, expired, aborted } = outcome;
  if (expired) return { end: "timeout", again: "backoff" };
  if (aborted) return { end: "aborted", again: "no" };
  if (error instanceof TerminalError) return { end: "terminal", again: "no" };
  return { end: isBug(error) ? "panic" : "error", again: "backoff" };
}

export class Controller {
  readonly #options: ControllerOptions;
  readonly #log: Logger;
  readonly #queue: Workqueue;
  readonly #causes = new Map<string, Cause>(); // of each waiting key
  readonly #started: ReturnType<typeof reconcileMetrics>; // counts a beginning, then its end

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#log = options.log.with({ controller: options.name });
    this.#queue = new Workqueue(options);
    this.#started = reconcileMetrics(options);
    for (const source of options.sources) {
      options.stores.follow(source.type, (change) => this.#take(source, change));
    }
  }

  /** Asks for a key to be reconciled for a reason that no watch knows of. */
  enqueue(key: string, reason: string, changed?: KubeObject): void {
    const known = this.#causes.get(key);
    const isOnly = known === undefined || known.only?.metadata.uid === changed?.metadata.uid;
    this.#causes.set(key, { reason: known?.reason ?? reason, only: isOnly ? changed : undefined });
    this.#queue.add(key);
  }

  /** Works until the signal is aborted and the work in progress has ended. */
  async run(signal: AbortSignal): Promise<void> {
    const { mayBegin, sources, stores, workers } = this.#options;
    const stopped = untilAborted(signal);
    await Promise.race([stores.whole(sources.map(({ type }) => type)), stopped]);
    if (!signal.aborted) this.#log.info("stores filled");
    await Promise.race([mayBegin, stopped]);
    if (!signal.aborted) this.#log.info("controller started", { workers });
    for (let worker = 0; worker < workers; worker++) void this.#work(signal);
    await stopped;
    await this.#queue.shutDown();
  }

  #take(source: Source, { before, after }: StoreChange<KubeObject>): void {
    const { kind } = source.type;
    const reason = `${kind} ${before && after ? "changed" : after ? "appeared" : "gone"}`;
    try {
      const keys = [before, after].flatMap((object) => object ? source.keys(object) : []);
      for (const key of new Set(keys)) this.enqueue(key, reason, after);
    } catch (error) {
      // A bug in keys() must not make the controller deaf to everything else.
      this.#log.error("watch event not understood", { kind, ...errorFields(error) });
    }
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (let key = await this.#queue.get(); key !== undefined; key = await this.#queue.get()) {
      // After the end whatever is left is only given back.
      if (!signal.aborted) await this.#reconcile(key, signal);
      this.#queue.done(key);
    }
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<void> {
    const cause = this.#causes.get(key) ?? { reason: "due" };
    this.#causes.delete(key);
    const log = this.#log.with({ key });
    log.debug("reconcile started", { reason: cause.reason });
    const ended = this.#started();
    const retryWithin = (ms: number): void => this.#queue.addAfter(key, ms);
    const outcome = await this.#attempt(key, { log, retryWithin, ...cause }, signal);
    const { end, again } = afterReconcile(outcome);
    if (again === "backoff") this.#queue.addRateLimited(key);
    else this.#queue.forget(key);
    if (typeof again === "number") this.#queue.addAfter(key, again);
    ended(end);
    if ("result" in outcome || end === "aborted") return;
    if (end === "terminal") log.error("reconcile failed, not repeated", errorFields(outcome.error));
    else log.warn("reconcile failed", errorFields(outcome.error));
  }

  // Its signal is aborted before the key is given to anybody else, so one that hangs writes no more.
  async #attempt(key: string, context: PassContext, signal: AbortSignal): Promise<Outcome> {
    const deadline = startDeadline(this.#options.clock, RECONCILE_LIMIT_MS, signal);
    const late = untilAborted(deadline.signal).then(() => {
      if (deadline.expired) throw new Error(`not ended within ${RECONCILE_LIMIT_MS} ms`);
      return new Promise<never>(() => {}); // only asked to end: waited for
    });
    try {
      const pass = this.#options.reconcile(key, context, deadline.signal);
      return { result: await Promise.race([pass, late]) };
    } catch (error) {
      return { error, expired: deadline.expired, aborted: signal.aborted };
    } finally {
      deadline.clear();
    }
  }
}
