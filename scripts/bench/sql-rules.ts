// Pure: the configurations that `bench.sh sql` compares, and its result table. The peers' rules are
// taken from their sources. All configurations keep sync_binlog, innodb_flush_log_at_trx_commit and
// the doublewrite buffer at their durable defaults.

import { median, table } from "./report.ts";

export type Variables = Readonly<Record<string, number | string>>;

const MIB = 2 ** 20;
const CHUNK = 128 * MIB;

/** MySQL's defaults for every variable that one of the configurations changes. */
export const MYSQL_DEFAULTS: Variables = {
  innodb_buffer_pool_size: CHUNK,
  innodb_redo_log_capacity: 100 * MIB,
  max_connections: 151,
  group_replication_message_cache_size: 1024 * MIB,
  binlog_transaction_compression: "OFF",
  replica_parallel_workers: 4,
};

/** The other configurations, for a container with this much memory. */
export function otherConfigurations(memory: number): Record<string, Variables> {
  const share = (part: number): number => Math.ceil(memory * part / CHUNK) * CHUNK;
  return {
    "defaults": MYSQL_DEFAULTS,
    "MOCO": {
      ...MYSQL_DEFAULTS,
      innodb_buffer_pool_size: share(0.7),
      innodb_redo_log_capacity: 1600 * MIB,
      max_connections: 100_000,
      binlog_transaction_compression: "ON",
    },
    "Percona": {
      ...MYSQL_DEFAULTS,
      innodb_buffer_pool_size: share(0.5),
      max_connections: Math.floor(memory / (12 * MIB)),
    },
  };
}

export type Sample = {
  readonly workload: string;
  readonly configuration: string;
  /** Transactions a second; rows a second for the bulk load. */
  readonly rate: number;
  readonly p99Ms: number;
  /** CPU time of all members' mysqld. */
  readonly cpuMsEach: number;
  /** Pages that the primary read from its disk. */
  readonly pagesEach: number;
  /** How long the secondaries needed to catch up after the run. */
  readonly lagSeconds: number;
  readonly peakMib: number;
};

const FIGURES = [
  ["rate", "per second", 0],
  ["p99Ms", "p99 ms", 1],
  ["cpuMsEach", "CPU ms each", 3],
  ["pagesEach", "pages each", 2],
  ["lagSeconds", "lag s", 1],
  ["peakMib", "peak MiB", 0],
] as const;

/** One row of medians for each workload and configuration. */
export function sampleTable(samples: readonly Sample[]): string {
  const groups = Map.groupBy(samples, (one) => `${one.workload}\t${one.configuration}`);
  const rows = [...groups].sort().map(([key, group]) => [
    ...key.split("\t"),
    ...FIGURES.map(([field, , digits]) => {
      const value = median(group.map((one) => one[field]));
      return Number.isNaN(value) ? "–" : value.toFixed(digits);
    }),
  ]);
  return table([["workload", "rules", ...FIGURES.map(([, heading]) => heading)], ...rows]);
}

/** Compares our median rate in each workload with the targets. */
export function judgeRates(samples: readonly Sample[]): { isMet: boolean; text: string } {
  const verdicts = [...Map.groupBy(samples, ({ workload }) => workload)].map(
    ([workload, group]) => {
      const rateOf = (name: string): number =>
        median(group.filter(({ configuration }) => configuration === name).map(({ rate }) => rate));
      const toPeers = rateOf("ours") / Math.max(rateOf("MOCO"), rateOf("Percona"));
      const toDefaults = rateOf("ours") / rateOf("defaults");
      const isMet = workload.startsWith("oltp_read_write")
        ? toPeers >= 1.1 && toDefaults >= 1.5
        : toPeers >= 1;
      return { isMet, row: [workload, toPeers.toFixed(2), toDefaults.toFixed(2)] };
    },
  );
  const rows = verdicts.map(({ isMet, row }) => [...row, isMet ? "met" : "MISSED"]);
  return {
    isMet: verdicts.every(({ isMet }) => isMet),
    text: table([["workload", "× the better peer", "× the defaults", "target"], ...rows]),
  };
}
