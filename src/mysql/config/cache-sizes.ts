// Pure: the sizes of mysqld's large caches for a container's memory. mysqld's own defaults add up to
// more than 2 GiB on any machine. deploy/configure.md has the same rules for users.

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** What an idle member uses beside its buffer pool. */
const BASE_BYTES = 512 * MIB;

/** Of mysqld's container, in bytes. */
export type Memory = { readonly limit?: number | undefined; readonly request?: number | undefined };

export type CacheSizes = {
  readonly group_replication_message_cache_size: number;
  readonly replica_pending_jobs_size_max: number;
  readonly temptable_max_ram: number;
};

/**
 * Without a limit only the message cache is bounded, by the request: ordinary writes always fill
 * it, and a Pod far above its request is the first to be evicted.
 */
export function decideCacheSizes({ limit, request }: Memory, bufferPoolBytes: number): CacheSizes {
  const spare = (memory = Infinity): number => memory - bufferPoolBytes - BASE_BYTES;
  // From 8.4 on, mysqld's default is 3% of the memory.
  const temptableDefault = between(0.03 * (limit ?? 0), GIB, 4 * GIB);
  return {
    // mysqld accepts no less than 128 MiB.
    group_replication_message_cache_size: between(spare(limit ?? request) / 4, 128 * MIB, GIB),
    replica_pending_jobs_size_max: between(spare(limit) / 8, 16 * MIB, 128 * MIB),
    temptable_max_ram: between(spare(limit) / 8, 16 * MIB, temptableDefault),
  };
}

/** In whole MiB, which mysqld does not round. */
export function between(bytes: number, least: number, most: number): number {
  return Math.floor(Math.min(Math.max(bytes, least), most) / MIB) * MIB;
}
