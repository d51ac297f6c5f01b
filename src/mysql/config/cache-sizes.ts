// Pure: sizes mysqld's large caches to fit the container's memory. Their default sizes add up to
// more than 2 GiB, however little memory there is. deploy/docs/configure.md documents these rules.

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** The memory that an idle member uses in addition to its buffer pool. */
const BASE_MEMORY_BYTES = 512 * MIB;

/** The memory limit and request of the mysqld container, in bytes. */
export type ContainerMemory = {
  readonly limit?: number | undefined;
  readonly request?: number | undefined;
};

export type MysqldCacheSizes = {
  readonly group_replication_message_cache_size: number;
  readonly replica_pending_jobs_size_max: number;
  readonly temptable_max_ram: number;
};

/**
 * Computes the cache sizes from the container's memory limit.
 *
 * Without a limit, the caches keep their default sizes, except for the Group Replication message
 * cache. That cache is sized from the memory request, because any write workload eventually fills
 * it. At its default size, the Pod would use far more memory than it requests, and the kubelet
 * evicts such Pods first.
 */
export function decideCacheSizes(
  { limit, request }: ContainerMemory,
  bufferPoolBytes: number,
): MysqldCacheSizes {
  const spare = (memory = Infinity): number => memory - bufferPoolBytes - BASE_MEMORY_BYTES;
  // From MySQL 8.4 on, temptable_max_ram defaults to 3% of the memory.
  const temptableDefault = clampAndRoundToMiB(0.03 * (limit ?? 0), GIB, 4 * GIB);
  return {
    // 128 MiB is the smallest value that mysqld allows for this cache.
    group_replication_message_cache_size: clampAndRoundToMiB(
      spare(limit ?? request) / 4,
      128 * MIB,
      GIB,
    ),
    replica_pending_jobs_size_max: clampAndRoundToMiB(spare(limit) / 8, 16 * MIB, 128 * MIB),
    temptable_max_ram: clampAndRoundToMiB(spare(limit) / 8, 16 * MIB, temptableDefault),
  };
}

/**
 * Clamps a size to the range from `min` to `max`, and rounds it down to a multiple of 1 MiB. mysqld
 * then uses the value without rounding it again.
 */
export function clampAndRoundToMiB(bytes: number, min: number, max: number): number {
  return Math.floor(Math.min(Math.max(bytes, min), max) / MIB) * MIB;
}
