// Pure: the configurations that `bench.sh sql` compares. The peers' have every setting of their
// operators that affects speed and exists in MySQL 9.7. All keep MySQL's durable defaults.

import { availableParallelism } from "node:os";
import { planStartOptions } from "../../src/agent/tasks/variables/plan-sizes.ts";
import { computeBinlogSpaceLimits } from "../../src/mysql/binlog/retention.ts";
import { defaultMysqldSettings } from "../../src/mysql/config/my-cnf.ts";
import { decideServerSizes } from "../../src/mysql/config/sizing.ts";

export type Variables = Readonly<Record<string, number | string>>;

const MIB = 2 ** 20;
const VOLUME_BYTES = 20 * 2 ** 30;

/** What a new Cluster gets with this memory limit and spec.groupReplication.transactionSizeLimit. */
export function ourConfiguration(limit: number, transactionSizeLimit?: number): Variables {
  const pod = {
    memory: { limit },
    volumeBytes: VOLUME_BYTES,
    hasPreemptiveCollection: true,
    transactionSizeLimit,
  };
  return {
    ...defaultMysqldSettings,
    ...decideServerSizes({ ...pod, fixed: {} }),
    ...Object.fromEntries(
      planStartOptions({ ...pod, cpus: availableParallelism(), options: new Map() }),
    ),
    max_binlog_size: computeBinlogSpaceLimits(VOLUME_BYTES).file,
    group_replication_preemptive_garbage_collection: "ON",
  };
}

export function peerConfigurations(memory: number): Record<string, Variables> {
  return {
    MOCO: {
      back_log: 900,
      binlog_transaction_compression: "ON",
      innodb_adaptive_hash_index: "ON",
      innodb_buffer_pool_size: Math.floor(0.7 * memory / MIB) * MIB,
      innodb_flush_method: "O_DIRECT",
      innodb_log_write_ahead_size: 512,
      innodb_read_ahead_threshold: 0,
      innodb_redo_log_capacity: 1600 * MIB,
      join_buffer_size: 2 * MIB,
      long_query_time: 2,
      max_connections: 100_000,
      max_heap_table_size: 64 * MIB,
      replication_optimize_for_static_plugin_config: "ON",
      slow_query_log: "ON",
      sort_buffer_size: 4 * MIB,
      table_definition_cache: 65_536,
      table_open_cache: 65_536,
      thread_cache_size: 100,
      tmp_table_size: 64 * MIB,
      transaction_isolation: "READ-COMMITTED",
    },
    Percona: {
      group_replication_paxos_single_leader: "ON",
      innodb_buffer_pool_chunk_size: memory > 2048 * MIB ? memory / 16 : 128 * MIB,
      innodb_buffer_pool_size: memory / 2,
      max_connections: Math.floor(memory / (12 * MIB)),
    },
  };
}
