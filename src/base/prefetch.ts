// Runs several requests at once and yields their results in order.

export type PrefetchOptions<T> = {
  /**
   * The maximum total weight of the items that are loaded at the same time (see `weigh`). A single
   * item that is heavier than this limit is still loaded.
   */
  readonly limit: number;
  /** Returns how much an item counts towards `limit`, such as its size. Defaults to 1. */
  readonly weigh?: (item: T) => number;
};

/** Calls `load` for several items concurrently, and yields the results in the order of `items`. */
export async function* prefetch<T, R>(
  items: readonly T[],
  load: (item: T) => Promise<R>,
  { limit, weigh = () => 1 }: PrefetchOptions<T>,
): AsyncGenerator<R> {
  const running: { result: Promise<R>; weight: number }[] = [];
  let total = 0;
  for (const item of items) {
    const weight = weigh(item);
    for (let first = running[0]; first && total + weight > limit; first = running[0]) {
      running.shift();
      total -= first.weight;
      yield await first.result;
    }
    const result = load(item);
    result.catch(() => {}); // avoids an unhandled rejection; the error is thrown when `result` is awaited
    running.push({ result, weight });
    total += weight;
  }
  for (const { result } of running) yield await result;
}
