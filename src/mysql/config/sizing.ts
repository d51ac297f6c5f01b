// Pure: sizes mysqld to fit its container's memory, CPUs and volume. deploy/docs/sizing.md documents
// these rules for users.

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** The memory that an idle member uses in addition to its buffer pool. */
const BASE_MEMORY_BYTES = 512 * MIB;
/**
 * Up to this much memory, the buffer pool keeps MySQL's default size. Besides the caches and the
 * connections, this leaves room for the largest transaction, or for a bulk load's certification data.
 * The former needs it with preemptive garbage collection too.
 */
const SMALL_MEMORY_BYTES = 1.5 * GIB;
/** The buffer pool's share of the memory above SMALL_MEMORY_BYTES. */
const BUFFER_POOL_SHARE = 0.7;
/**
 * A bulk load's certification data grows for up to two minutes, and mysqld keeps that memory. Larger
 * servers get longer loads, so 1/8 of the memory above `fromBytes` is not given to any cache,
 * unless the group has preemptive garbage collection.
 */
const CERTIFICATION_RESERVE = { fromBytes: 2 * GIB, share: 1 / 8, maxBytes: 256 * MIB };
/** InnoDB's page descriptors and hash tables add about 5% to the buffer pool. */
const BUFFER_POOL_OVERHEAD = 1.05;
/** The memory that is set aside for one busy connection. */
const BUSY_CONNECTION_BYTES = 4 * MIB;
/** The memory that one connection needs at least. */
const IDLE_CONNECTION_BYTES = MIB;
/** The smallest message cache that mysqld allows. */
const MIN_MESSAGE_CACHE_BYTES = 128 * MIB;
/** mysqld's default limit on open files leaves room for about twice this many connections. */
const MAX_CONNECTIONS = 2_000;
/** MySQL's default of 151 busy connections needs a limit of this size. */
const DEFAULT_CONNECTIONS_MEMORY_BYTES = 1.25 * GIB;
/** The number of busy connections that fits into a limit of 1 GiB. */
const FEWEST_CONNECTIONS = 100;

/** MySQL's default for group_replication_transaction_size_limit. */
export const DEFAULT_TRANSACTION_SIZE_LIMIT = 150_000_000;
/** A committing transaction takes about this many times its size in memory. */
const TRANSACTION_COPIES = 6;
/** A lower limit frees no more memory, because busy connections share the transactions' room. */
const LEAST_TRANSACTION_ROOM_BYTES = 50_000_000;
const SMALLEST_TRANSACTION_SIZE_LIMIT = 16 * MIB;

/** MySQL's default for replica_parallel_workers. */
export const DEFAULT_WORKERS = 4;
/** More workers commit more transactions with each disk sync. */
const CATCH_UP_WORKERS = 16;

/** How long after mysqld's start other operations wait for the buffer pool to be reloaded. */
export const WARM_UP_MINUTES = 5;

/** MySQL's own defaults. The sizing chooses less only for the connections of a small container. */
export const MYSQL_DEFAULT_SIZES = {
  innodb_buffer_pool_size: 128 * MIB,
  innodb_redo_log_capacity: 100 * MIB,
  max_connections: 151,
} as const;

/**
 * Start options for a limit below SMALL_MEMORY_BYTES. With their defaults, these buffers take about
 * 200 MiB more, and a busy server would not fit into 1 GiB.
 */
const SMALL_SERVER_OPTIONS = {
  innodb_log_buffer_size: 8 * MIB,
  key_buffer_size: MIB,
  performance_schema_accounts_size: 30,
  performance_schema_digests_size: 1_000,
  performance_schema_error_size: 0,
  performance_schema_events_stages_history_long_size: 500,
  performance_schema_events_statements_history_long_size: 500,
  performance_schema_events_transactions_history_long_size: 500,
  performance_schema_events_waits_history_long_size: 500,
  performance_schema_hosts_size: 30,
  performance_schema_max_prepared_statements_instances: 1_000,
};

export const SIZED_VARIABLES = [
  "group_replication_message_cache_size",
  "innodb_buffer_pool_size",
  "innodb_redo_log_capacity",
  "max_connections",
  "replica_pending_jobs_size_max",
  "temptable_max_ram",
] as const;

export type SizedVariable = typeof SIZED_VARIABLES[number];
export type ServerSizes = Readonly<Record<SizedVariable, number>>;

/** The memory limit and request of the mysqld container, in bytes. */
export type ContainerMemory = {
  readonly limit?: number | undefined;
  readonly request?: number | undefined;
};

/** InnoDB resizes its buffer pool in steps of one chunk for each instance. */
export type BufferPoolLayout = { readonly chunkBytes: number; readonly instances: number };

export type SizingInput = {
  readonly memory: ContainerMemory;
  readonly volumeBytes: number;
  /** The values that must not change, such as the user's. The other sizes adapt to them. */
  readonly fixed: Partial<ServerSizes>;
  readonly hasPreemptiveCollection?: boolean | undefined;
  /** The user's limit, in bytes. 0 means none. */
  readonly transactionSizeLimit?: number | undefined;
  /** Defaults to one instance with chunks of 128 MiB. */
  readonly layout?: BufferPoolLayout | undefined;
};

/** Computes every size from the memory limit, or else from the memory request. */
export function decideServerSizes(input: SizingInput): ServerSizes {
  const { fixed, memory: { limit, request }, volumeBytes } = input;
  const memory = limit ?? request ?? 0;
  const poolFor = (transactionSizeLimit?: number): number =>
    fixed.innodb_buffer_pool_size ??
      decideBufferPool(usableMemory(memory, input), { ...input, transactionSizeLimit });
  const pool = poolFor(input.transactionSizeLimit);
  const spare = (total = Infinity, beside = pool): number =>
    usableMemory(total, input) - beside - BASE_MEMORY_BYTES;
  // From MySQL 8.4 on, temptable_max_ram defaults to 3% of the memory.
  const temptableDefault = clampAndRoundToMiB(0.03 * (limit ?? 0), GIB, 4 * GIB);
  const redoLog = roundDown(Math.min(volumeBytes / 12, pool, 8 * GIB), 256 * MIB);
  // A lower transaction size limit must not cost connections.
  const connections = Math.min(
    spare(memory, poolFor()) / 2 / BUSY_CONNECTION_BYTES,
    MAX_CONNECTIONS,
  );
  const fewestConnections = (limit ?? Infinity) < DEFAULT_CONNECTIONS_MEMORY_BYTES
    ? FEWEST_CONNECTIONS
    : MYSQL_DEFAULT_SIZES.max_connections;
  return {
    innodb_buffer_pool_size: pool,
    innodb_redo_log_capacity: Math.max(redoLog, MYSQL_DEFAULT_SIZES.innodb_redo_log_capacity),
    max_connections: Math.max(Math.floor(connections), fewestConnections),
    // Any write workload eventually fills the message cache, so it follows the request if there is
    // no limit. The other two caches are used only on demand, and then keep their default sizes.
    group_replication_message_cache_size: clampAndRoundToMiB(
      spare(limit ?? request) / 8,
      MIN_MESSAGE_CACHE_BYTES,
      GIB,
    ),
    replica_pending_jobs_size_max: clampAndRoundToMiB(spare(limit) / 8, 16 * MIB, 128 * MIB),
    // Each connection keeps 1 MiB of this memory once it has used a temporary table.
    temptable_max_ram: isSmall(input.memory)
      ? 16 * MIB
      : clampAndRoundToMiB(spare(limit) / 8, 16 * MIB, temptableDefault),
    ...fixed,
  };
}

/** The options that save memory in a small container. They take effect when mysqld starts. */
export function decideSmallServerOptions(memory: ContainerMemory): Record<string, number> {
  return isSmall(memory) ? SMALL_SERVER_OPTIONS : {};
}

/**
 * The start options for a server that may use this many CPUs. They are MySQL 9.7's own rules, but mysqld
 * counts the node's CPUs, and older versions always start log writer threads.
 */
export function decideThreadOptions(cpus: number): Record<string, number> {
  return {
    // With few CPUs, these threads nearly double the disk syncs and cost a fifth of the throughput.
    innodb_log_writer_threads: cpus < 32 ? 0 : 1,
    // Each takes 256 of the node's slots for asynchronous I/O. Without enough, mysqld cannot start.
    innodb_read_io_threads: Math.min(Math.max(Math.floor(cpus / 2), 4), 64),
  };
}

/**
 * The number of applier workers for a catch-up. Each takes about 10 MiB, which mysqld may keep. A
 * number other than MySQL's default is the user's choice.
 */
export function decideCatchUpWorkers(configured: number, memoryLimit = Infinity): number {
  if (configured !== DEFAULT_WORKERS || memoryLimit < 2 * GIB) return configured;
  return CATCH_UP_WORKERS;
}

/** The largest transaction that fits into the memory limit beside the smallest caches. */
export function decideTransactionSizeLimit(memoryLimit = Infinity): number {
  const spare = memoryLimit - BASE_MEMORY_BYTES - MYSQL_DEFAULT_SIZES.innodb_buffer_pool_size -
    MIN_MESSAGE_CACHE_BYTES;
  const fitting = clampAndRoundToMiB(
    spare / TRANSACTION_COPIES,
    SMALLEST_TRANSACTION_SIZE_LIMIT,
    GIB,
  );
  return Math.min(fitting, DEFAULT_TRANSACTION_SIZE_LIMIT);
}

function usableMemory(bytes: number, { hasPreemptiveCollection }: SizingInput): number {
  if (hasPreemptiveCollection) return bytes;
  const { fromBytes, maxBytes, share } = CERTIFICATION_RESERVE;
  return bytes - clampAndRoundToMiB((bytes - fromBytes) * share, 0, maxBytes);
}

function isSmall({ limit = Infinity }: ContainerMemory): boolean {
  return limit < SMALL_MEMORY_BYTES;
}

/** Without preemptive garbage collection, certification data needs the largest transaction's room. */
function memoryFreedByLimit(
  { hasPreemptiveCollection, transactionSizeLimit }: SizingInput,
): number {
  if (!hasPreemptiveCollection || !transactionSizeLimit) return 0;
  const size = Math.max(transactionSizeLimit, LEAST_TRANSACTION_ROOM_BYTES);
  return Math.max(DEFAULT_TRANSACTION_SIZE_LIMIT - size, 0) * TRANSACTION_COPIES;
}

function decideBufferPool(memory: number, input: SizingInput): number {
  const { fixed, layout } = input;
  const smallest = MYSQL_DEFAULT_SIZES.innodb_buffer_pool_size;
  const share = smallest + (memory - SMALL_MEMORY_BYTES) * BUFFER_POOL_SHARE;
  const raised = Math.min(
    share + memoryFreedByLimit(input) * BUFFER_POOL_SHARE,
    memory - DEFAULT_CONNECTIONS_MEMORY_BYTES,
  );
  const others = BASE_MEMORY_BYTES +
    (fixed.group_replication_message_cache_size ?? MIN_MESSAGE_CACHE_BYTES) +
    (fixed.max_connections ?? 0) * BUSY_CONNECTION_BYTES + (fixed.temptable_max_ram ?? 0);
  const wanted = Math.min(Math.max(share, raised), (memory - others) / BUFFER_POOL_OVERHEAD);
  const { chunkBytes, instances } = layout ?? { chunkBytes: smallest, instances: 1 };
  const step = chunkBytes * instances;
  // InnoDB refuses to shrink a buffer pool with several instances below 1 GiB.
  const least = Math.ceil((instances > 1 ? GIB : smallest) / step) * step;
  return Math.max(roundDown(wanted, step), least);
}

/**
 * The number of buffer pool instances for a server that starts with this buffer pool. The number is
 * fixed until mysqld restarts. It is kept low, because it makes later resizing coarser.
 */
export function decideBufferPoolInstances(bufferPoolBytes: number): number {
  return Math.min(Math.max(Math.floor(bufferPoolBytes / (4 * GIB)), 1), 8);
}

/** The least memory that mysqld needs once its caches are full and all connections are open. */
export function estimateLeastMemory(sizes: ServerSizes): number {
  return BASE_MEMORY_BYTES + sizes.innodb_buffer_pool_size * BUFFER_POOL_OVERHEAD +
    sizes.group_replication_message_cache_size + sizes.temptable_max_ram +
    sizes.max_connections * IDLE_CONNECTION_BYTES;
}

/**
 * Clamps a size to the range from `min` to `max`, and rounds it down to a multiple of 1 MiB. mysqld
 * then uses the value without rounding it again.
 */
export function clampAndRoundToMiB(bytes: number, min: number, max: number): number {
  return roundDown(Math.min(Math.max(bytes, min), max), MIB);
}

function roundDown(bytes: number, step: number): number {
  return Math.floor(bytes / step) * step;
}
