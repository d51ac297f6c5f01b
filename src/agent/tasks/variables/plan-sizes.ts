// Pure: decides which sizes mysqld starts with, and which variables the agent changes at run time.

import type { Finding } from "../../../api/agent/findings.ts";
import { memoryBytes } from "../../../api/agent/sizing.ts";
import { computeBinlogSpaceLimits } from "../../../mysql/binlog/retention.ts";
import {
  type BufferPoolLayout,
  type ContainerMemory,
  decideBufferPoolInstances,
  decideServerSizes,
  decideSmallServerOptions,
  decideThreadOptions,
  estimateLeastMemory,
  MYSQL_DEFAULT_SIZES,
  type ServerSizes,
  SIZED_VARIABLES,
  type SizingInput,
} from "../../../mysql/config/sizing.ts";
import { parseSizeWithSuffix } from "../../../mysql/config/variable-value.ts";
import type { GlobalVariable } from "../../../mysql/config/variables.ts";

const POOL = "innodb_buffer_pool_size";
const REDO_LOG = "innodb_redo_log_capacity";
const CONNECTIONS = "max_connections";
const MESSAGE_CACHE = "group_replication_message_cache_size";
const INSTANCES = "innodb_buffer_pool_instances";
const CHUNK = "innodb_buffer_pool_chunk_size";
/** This variable is 0 in a server that started with the options for a small container. */
const ERROR_SIZE = "performance_schema_error_size";
export const BINLOG_SIZE_VARIABLE = "max_binlog_size";
/** The variables that planSizes needs. */
export const SIZING_VARIABLES = [
  ...SIZED_VARIABLES,
  BINLOG_SIZE_VARIABLE,
  INSTANCES,
  CHUNK,
  ERROR_SIZE,
];

/** What is known without a running server. */
export type PodSizingFacts = {
  /** Undefined while the Pod cannot be read. */
  readonly memory: ContainerMemory | undefined;
  readonly cpus?: number;
  readonly volumeBytes: number;
  /** The settings in the Pod's my.cnf, by variable name. */
  readonly options: ReadonlyMap<string, string>;
  /** The value of spec.groupReplication.messageCacheSize. */
  readonly messageCacheSize?: number | undefined;
  readonly hasPreemptiveCollection?: boolean;
  readonly transactionSizeLimit?: number | undefined;
};

export type ServerSizingFacts = PodSizingFacts & {
  readonly variables: ReadonlyMap<string, GlobalVariable>;
  readonly freeBytes: number;
  /** The values of max_connections that the agent has recently chosen. */
  readonly ownConnections: readonly number[];
};

export type SizingPlan = {
  /** The size that each variable should have. */
  readonly sizes: Readonly<Record<string, number>>;
  /** The variables that must be set now. */
  readonly changes: ReadonlyMap<string, number>;
  /** True if the buffer pool's instances, or SET PERSIST_ONLY, keep mysqld from shrinking enough. */
  readonly needsRestart: boolean;
  readonly findings: readonly Finding[];
};

/**
 * The options with which mysqld starts. The buffer pool must have its size from the start, or
 * InnoDB would reload only a part of its pages. mysqld.sh leaves out the options that my.cnf sets.
 */
export function planStartOptions(facts: PodSizingFacts): Map<string, number> {
  const { cpus, memory = {}, options } = facts;
  const input = { ...facts, memory, fixed: sizesInSpec(facts) };
  const pool = decideServerSizes(input)[POOL];
  // InnoDB uses one instance for a buffer pool below 1 GiB, whatever the option says.
  const instances = pool < 2 ** 30
    ? 1
    : sizeOf(options.get(INSTANCES)) ?? decideBufferPoolInstances(pool);
  // InnoDB shrinks the chunks if one for each instance would exceed the buffer pool.
  const largestChunk = Math.ceil(pool / instances / 2 ** 20) * 2 ** 20;
  const chunkBytes = Math.min(
    sizeOf(options.get(CHUNK)) ?? MYSQL_DEFAULT_SIZES[POOL],
    largestChunk,
  );
  const sizes = decideServerSizes({ ...input, layout: { chunkBytes, instances } });
  const threads = cpus === undefined ? {} : decideThreadOptions(cpus);
  const start = new Map(Object.entries({ ...decideSmallServerOptions(memory), ...threads }))
    .set(CONNECTIONS, sizes[CONNECTIONS]);
  if (isSetByOptions(POOL, options)) return start;
  return start.set(POOL, sizes[POOL]).set(INSTANCES, instances);
}

export function planSizes(facts: ServerSizingFacts): SizingPlan {
  const { freeBytes, memory, options, variables, volumeBytes } = facts;
  const current = (name: string): number => Number(variables.get(name)?.value ?? 0);
  const isUsers = (name: string): boolean =>
    isSetByOptions(name, options) || variables.get(name)?.isSetBySql === true;
  const layout: BufferPoolLayout = { chunkBytes: current(CHUNK), instances: current(INSTANCES) };
  // max_connections counts only if the spec sets it. The agent raises it while connections run out,
  // and so may an administrator. Neither should shrink the buffer pool.
  const chosen = SIZED_VARIABLES.filter((name) => name !== CONNECTIONS && isUsers(name));
  const fixed = {
    ...sizesInSpec(facts),
    ...Object.fromEntries(chosen.map((name) => [name, current(name)])),
    ...facts.messageCacheSize !== undefined && { [MESSAGE_CACHE]: facts.messageCacheSize },
  };
  // While the memory is unknown, the large sizes stay as they are and the caches are the smallest.
  const kept = memory === undefined
    ? Object.fromEntries(Object.keys(MYSQL_DEFAULT_SIZES).map((name) => [name, current(name)]))
    : {};
  const input: SizingInput = { ...facts, memory: memory ?? { limit: 0 }, fixed, layout };
  const decided = decideServerSizes({ ...input, fixed: { ...kept, ...fixed } });
  const { file, reserve } = computeBinlogSpaceLimits(volumeBytes);
  // InnoDB allocates a larger redo log at once, which must not fill the volume.
  const redoLogGrowth = decided[REDO_LOG] - current(REDO_LOG);
  const lacksSpace = redoLogGrowth > 0 && freeBytes - redoLogGrowth < reserve;
  const sizes = {
    ...decided,
    ...lacksSpace && { [REDO_LOG]: current(REDO_LOG) },
    [BINLOG_SIZE_VARIABLE]: file,
  };
  const connections = findAutomaticConnections(facts);
  const mayChange = (name: string): boolean =>
    name === MESSAGE_CACHE && facts.messageCacheSize !== undefined ||
    !isUsers(name) && (name !== CONNECTIONS || (connections ?? sizes[name]) !== sizes[name]);
  const changes = Object.entries(sizes)
    .filter(([name, size]) => variables.has(name) && size !== current(name) && mayChange(name));
  const ideal = decideServerSizes({ ...input, layout: undefined });
  const lowered = chosen.filter((name) =>
    name !== REDO_LOG && Number(variables.get(name)?.persisted) < current(name)
  );
  const overcommit = overcommitWarnings(decided, input, lowered);
  const findings = memory ? [...overcommit, ...startOptionWarnings(facts, memory)] : [];
  const needsRestart = memory !== undefined &&
    (decided[POOL] - ideal[POOL] >= MYSQL_DEFAULT_SIZES[POOL] ||
      overcommit.length > 0 && lowered.length > 0);
  return { sizes, changes: new Map(changes), needsRestart, findings };
}

/**
 * The value that the agent or MySQL chose for max_connections.
 * Undefined if the user has set another. The account that last set the variable does not tell,
 * because the agent also restores an administrator's value after it has raised the limit.
 */
export function findAutomaticConnections(
  { ownConnections, variables }: ServerSizingFacts,
): number | undefined {
  const value = Number(variables.get(CONNECTIONS)?.value);
  const chosen = [...ownConnections, MYSQL_DEFAULT_SIZES[CONNECTIONS]];
  return chosen.includes(value) ? value : undefined;
}

/** Reads the limit from the text of mysqld-auto.cnf, for the time before the spec is known. */
export function parsePersistedSizeLimit(text: string): number | undefined {
  const [, bytes] = /"group_replication_transaction_size_limit": *\{"Value": *"(\d+)"/.exec(text) ??
    [];
  return bytes === undefined ? undefined : Number(bytes);
}

function isSetByOptions(name: string, options: ReadonlyMap<string, string>): boolean {
  const isDedicated = /^(on|1|true)$/i.test(options.get("innodb_dedicated_server") ?? "");
  const hasLogFiles = options.has("innodb_log_file_size") ||
    options.has("innodb_log_files_in_group");
  return options.has(name) || name === POOL && isDedicated ||
    name === REDO_LOG && (isDedicated || hasLogFiles);
}

function sizesInSpec({ messageCacheSize, options }: PodSizingFacts): Partial<ServerSizes> {
  return Object.fromEntries(SIZED_VARIABLES.flatMap((name) => {
    const size = name === MESSAGE_CACHE ? messageCacheSize : sizeOf(options.get(name));
    return size === undefined ? [] : [[name, size]];
  }));
}

function sizeOf(value = ""): number | undefined {
  return Number(parseSizeWithSuffix(value)) || undefined;
}

/** `lowered` names the variables whose persisted value is below the running one. */
function overcommitWarnings(
  sizes: ServerSizes,
  input: SizingInput,
  lowered: readonly string[],
): Finding[] {
  const { limit = Infinity } = input.memory;
  const needed = estimateLeastMemory(sizes);
  const automatic = decideServerSizes({ ...input, fixed: {} });
  const causes = SIZED_VARIABLES.filter((name) =>
    name !== REDO_LOG && (input.fixed[name] ?? 0) > automatic[name]
  );
  if (needed <= limit || causes.length === 0) return [];
  const remedy = lowered.length > 0
    ? `Apply the lower persisted ${lowered.join(" and ")} with SET GLOBAL or a restart`
    : "Lower or remove the setting";
  const message = `with your ${causes.join(" and ")}, mysqld can need ${mebibytes(needed)} MiB ` +
    `or more, but its memory limit is ${mebibytes(memoryBytes(input.memory))} MiB. ` +
    `${remedy}, or raise spec.resources.server.limits.memory`;
  return [{ reason: "MemoryOvercommitted", message }];
}

/** Warns if mysqld started with the buffers for another memory limit than it has now. */
function startOptionWarnings(facts: ServerSizingFacts, memory: ContainerMemory): Finding[] {
  const errorSize = facts.variables.get(ERROR_SIZE)?.value;
  if (errorSize === undefined || facts.options.has(ERROR_SIZE)) return [];
  const isSmall = ERROR_SIZE in decideSmallServerOptions(memory);
  if (isSmall === (Number(errorSize) === 0)) return [];
  const effect = isSmall
    ? "larger memory limit. They take 200 MiB more, so it may run out of memory"
    : "smaller memory limit, so it records fewer statistics";
  const message = "mysqld started with the log buffer and Performance Schema for a " +
    `${effect}. Request a rolling restart`;
  return [{ reason: "SizingPending", message }];
}

function mebibytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
