// Workqueue and controller metrics. They have the same names as the metrics of client-go and
// controller-runtime, so that existing dashboards work.

import type { Clock } from "../base/clock.ts";
import type { MetricRegistry } from "../base/metrics.ts";

export type ControllerMetricsOptions = { name: string; clock: Clock; metrics: MetricRegistry };
/**
 * Monotonic timestamps by workqueue key. `waiting` has the time at which each waiting key was
 * queued. `working` has the time at which a worker started on each key that is in progress.
 */
export type WorkqueueTimestamps = Record<"waiting" | "working", ReadonlyMap<string, number>>;

/** Registers the workqueue metrics and returns the functions that update them. */
export function registerWorkqueueMetrics(
  { name, clock, metrics }: ControllerMetricsOptions,
  keys: WorkqueueTimestamps,
) {
  const { counter, gauge, histogram } = metrics.labelled({ name });
  const waited = histogram(
    "workqueue_queue_duration_seconds",
    "Time that an object waits in the workqueue before it is reconciled",
  );
  const worked = histogram("workqueue_work_duration_seconds", "Time to process a workqueue item");
  const depth = gauge("workqueue_depth", "Objects waiting to be reconciled");
  const unfinished = gauge(
    "workqueue_unfinished_work_seconds",
    "Total running time of the reconciles in progress",
  );
  const longest = gauge(
    "workqueue_longest_running_processor_seconds",
    "Running time of the oldest reconcile in progress",
  );
  const secondsSince = (at: number): number => (clock.monotonic() - at) / 1000;
  metrics.beforeRender(() => {
    const ages = [...keys.working.values()].map(secondsSince);
    depth(keys.waiting.size);
    unfinished(ages.reduce((sum, age) => sum + age, 0));
    longest(Math.max(0, ...ages));
  });
  return {
    added: counter("workqueue_adds_total", "Objects queued to be reconciled"),
    retried: counter("workqueue_retries_total", "Objects requeued with a delay"),
    started: (key: string): void => waited(secondsSince(keys.waiting.get(key) ?? NaN)),
    finished: (key: string): void => worked(secondsSince(keys.working.get(key) ?? NaN)),
  };
}

/** How a reconcile ended, as recorded in the reconcile metrics. */
export type ReconcileResultLabel = "success" | "requeue_after" | "aborted" | Failure;
type Failure = "error" | "terminal" | "timeout" | "panic";

/**
 * Registers the reconcile metrics. Call the returned function when a reconcile starts. That call
 * returns a second function, to call when the reconcile ends.
 */
export function registerReconcileMetrics(
  { name, clock, metrics, workers }: ControllerMetricsOptions & { workers: number },
): () => (end: ReconcileResultLabel) => void {
  const { counter, gauge, histogram } = metrics.labelled({ controller: name });
  const labelNames = ["controller", "result"];
  const total = metrics.counter(
    "controller_runtime_reconcile_total",
    "Reconciles by result",
    labelNames,
  );
  const failed = counter("controller_runtime_reconcile_errors_total", "Reconciles that failed");
  const failures: Record<Failure, () => void> = {
    error: () => {},
    terminal: counter(
      "controller_runtime_terminal_reconcile_errors_total",
      "Failed reconciles that are not retried",
    ),
    timeout: counter("controller_runtime_reconcile_timeouts_total", "Reconciles that timed out"),
    panic: counter(
      "controller_runtime_reconcile_panics_total",
      "Reconciles that failed because of a programming error",
    ),
  };
  const seconds = histogram("controller_runtime_reconcile_time_seconds", "Duration of a reconcile");
  gauge("controller_runtime_max_concurrent_reconciles", "Maximum number of concurrent reconciles")(
    workers,
  );
  const active = gauge("controller_runtime_active_workers", "Reconciles in progress");
  let running = 0;
  active(running);
  return () => {
    const startedAt = clock.monotonic();
    active(++running);
    return (end) => {
      active(--running);
      seconds((clock.monotonic() - startedAt) / 1000);
      const isFailure = end in failures;
      total.inc({ controller: name, result: isFailure ? "error" : end });
      if (isFailure) failed();
      failures[end as Failure]?.();
    };
  };
}
