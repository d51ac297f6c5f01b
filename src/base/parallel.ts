// Spreads numbered pieces of work over a fixed number of workers.

/** After a failure, starts no further piece, and rejects once the running ones have ended. */
export async function runInParallel(
  count: number,
  workers: number,
  work: (index: number, worker: number) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  let next = 0;
  await Promise.all(Array.from({ length: workers }, async (_, worker) => {
    while (next < count && errors.length === 0) {
      await work(next++, worker).catch((error) => errors.push(error));
    }
  }));
  if (errors.length > 0) throw errors[0];
}
