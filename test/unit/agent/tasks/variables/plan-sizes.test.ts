// The sizes that mysqld gets for its memory and volume, and when the agent changes them.

import t from "tap";
import {
  planSizes,
  planStartOptions,
  type ServerSizingFacts,
} from "../../../../../src/agent/tasks/variables/plan-sizes.ts";
import { decideVolumeSize } from "../../../../../src/agent/tasks/limits/volume-growth.ts";
import { parseBufferPoolActivity } from "../../../../../src/mysql/buffer-pool.ts";
import { withoutReserve } from "../../../../../src/mysql/config/connection-limits.ts";
import {
  type ContainerMemory,
  decideServerSizes,
  estimateLeastMemory,
  type ServerSizes,
} from "../../../../../src/mysql/config/sizing.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const POOL = "innodb_buffer_pool_size";
const REDO_LOG = "innodb_redo_log_capacity";

t.test("decideServerSizes() sizes the buffer pool, redo log, connections and caches", (t) => {
  const sizes = (memory: ContainerMemory, fixed: Partial<ServerSizes> = {}, volume = 100) =>
    Object.entries(decideServerSizes({ memory, fixed, volumeBytes: volume * GIB }))
      .map(([name, value]) => name === "max_connections" ? value : value / MIB);
  t.strictSame(sizes({ limit: 0 }), [128, 100, 100, 128, 16, 16], "the minimum");
  t.strictSame(sizes({ limit: GIB, request: 640 * MIB }), [128, 100, 100, 128, 48, 16]);
  t.strictSame(sizes({ limit: 1.25 * GIB }), [128, 100, 151, 128, 80, 16]);
  t.strictSame(sizes({ limit: 2 * GIB }), [384, 256, 151, 144, 128, 144]);
  t.strictSame(sizes({ limit: 4 * GIB }), [1664, 1536, 208, 208, 128, 208]);
  t.strictSame(sizes({ limit: 8 * GIB }), [4608, 4608, 352, 352, 128, 352]);
  t.strictSame(sizes({ limit: 200 * GIB }), [142_208, 8192, 2000, 1024, 128, 4096]);
  t.strictSame(sizes({ request: 640 * MIB }), [128, 100, 151, 128, 128, 1024], "the default");
  t.strictSame(sizes({ request: 4 * GIB }), [1664, 1536, 208, 208, 128, 1024], "without a limit");
  t.strictSame(sizes({}), [128, 100, 151, 1024, 128, 1024], "without a request either");
  t.equal(sizes({ limit: 8 * GIB }, {}, 10)[1], 768, "the redo log on a small volume");
  t.strictSame(
    sizes({ limit: 16 * GIB }, { [POOL]: 14 * GIB }),
    [14_336, 8192, 160, 160, 128, 160],
    "with the user's buffer pool size",
  );
  t.equal(
    sizes({ limit: 4 * GIB }, { max_connections: 600 })[0],
    640,
    "memory is reserved for connections",
  );
  t.end();
});

t.test("from 1 GiB on, the automatic sizes fit and never shrink as the memory grows", (t) => {
  const misfits = [];
  let pool = 0;
  for (let limit = GIB; limit <= 256 * GIB; limit += 37 * MIB) {
    const sizes = decideServerSizes({ memory: { limit }, fixed: {}, volumeBytes: Infinity });
    if (estimateLeastMemory(sizes) > 0.96 * limit || sizes[POOL] < pool) misfits.push(limit);
    pool = sizes[POOL];
  }
  t.strictSame(misfits, []);
  t.end();
});

const options = (settings: Record<string, string> = {}) => new Map(Object.entries(settings));

t.test("planStartOptions() derives mysqld's start options from the memory limit", (t) => {
  const start = (gib: number, settings?: Record<string, string>) => [
    ...planStartOptions({
      memory: { limit: gib * GIB },
      volumeBytes: GIB,
      options: options(settings),
    })
      .values(),
  ];
  t.strictSame(start(4), [208, 1664 * MIB, 1]);
  t.strictSame(start(32), [1280, 34 * 640 * MIB, 5], "whole chunks for each instance");
  t.strictSame(start(4, { innodb_buffer_pool_instances: "8" }), [288, GIB, 8], "rounded down");
  t.strictSame(start(2, { innodb_buffer_pool_instances: "8" }), [151, 384 * MIB, 1]);
  t.strictSame(
    start(4, { innodb_buffer_pool_instances: "64" }),
    [208, 1664 * MIB, 64],
    "small chunks",
  );
  t.strictSame(start(4, { innodb_buffer_pool_chunk_size: "8G" }), [208, 1664 * MIB, 1]);
  t.strictSame(start(4, { [POOL]: "3G" }), [151], "the user's buffer pool");
  t.equal(start(4, { innodb_dedicated_server: "ON" }).length, 1);
  const logBuffer = (memory: ContainerMemory) =>
    planStartOptions({ memory, volumeBytes: GIB, options: options() })
      .get("innodb_log_buffer_size");
  t.strictSame(
    [{ limit: GIB }, { limit: 1.5 * GIB }, { request: GIB }].map(logBuffer),
    [8 * MIB, undefined, undefined],
    "only a small limit gets smaller buffers",
  );
  t.end();
});

t.test("start options follow the CPUs and preemptive garbage collection", async (t) => {
  const start = (more: object) =>
    planStartOptions({ memory: { limit: 4 * GIB }, volumeBytes: GIB, options: options(), ...more });
  for (const [cpus, ...expected] of [[0.5, 0, 4], [31.5, 0, 15], [32, 1, 16], [256, 1, 64]]) {
    t.strictSame(
      ["innodb_log_writer_threads", "innodb_read_io_threads"].map((name) =>
        start({ cpus }).get(name)
      ),
      expected,
      `${cpus} CPUs`,
    );
  }
  for (const [gib, mib] of [[1, 128], [2, 384], [3, 1152], [4, 1920]] as const) {
    t.equal(
      start({ memory: { limit: gib * GIB }, hasPreemptiveCollection: true }).get(POOL),
      mib * MIB,
      `${gib} GiB`,
    );
  }
});

const AT_2_GIB = {
  ...decideServerSizes({ memory: { limit: 2 * GIB }, fixed: {}, volumeBytes: 64 * GIB }),
  max_binlog_size: GIB,
  innodb_buffer_pool_chunk_size: 128 * MIB,
  innodb_buffer_pool_instances: 1,
};

type Row = Partial<ServerSizingFacts> & {
  readonly name: string;
  readonly has?: Record<string, number>;
  readonly bySql?: string;
  readonly persisted?: number;
  /** The changes of the buffer pool and the redo log in MiB, and of max_connections. */
  readonly expected: readonly (number | undefined)[];
  readonly reason?: string;
  readonly needsRestart?: boolean;
};
/** What the planner sees of 151 connections with an open reserve. */
const RAISED = Number(
  withoutReserve([{ name: "max_connections", value: "351" } as never], {
    total: 151,
    perAccount: 0,
  })[0]?.value,
);
const none = undefined;
const memory = { limit: 4 * GIB };
const rows: Row[] = [
  { name: "nothing to do", expected: [none, none, none] },
  { name: "more memory", memory, expected: [1664, 1536, 208] },
  { name: "less memory", memory: { limit: GIB }, expected: [128, 100, 100] },
  {
    name: "started with the buffers for a larger limit",
    memory: { limit: GIB },
    has: { performance_schema_error_size: 5000 },
    expected: [128, 100, 100],
    reason: "SizingPending",
  },
  {
    name: "started with the buffers for a smaller limit",
    has: { performance_schema_error_size: 0 },
    expected: [none, none, none],
    reason: "SizingPending",
  },
  {
    name: "the user's Performance Schema",
    options: options({ performance_schema_error_size: "0" }),
    has: { performance_schema_error_size: 0 },
    expected: [none, none, none],
  },
  { name: "the Pod is unreadable", memory: undefined, expected: [none, none, none] },
  { name: "a full volume", memory, freeBytes: 4 * GIB, expected: [1664, none, 208] },
  { name: "set with SQL", memory, bySql: POOL, expected: [none, none, 368] },
  {
    name: "set in the spec, and applied by the agent",
    memory,
    options: options({ [POOL]: "384M", max_connections: "151" }),
    expected: [none, none, none],
  },
  {
    name: "an old-style redo log",
    memory,
    options: options({ innodb_log_file_size: "1G" }),
    expected: [1664, none, 208],
  },
  {
    name: "an administrator's connections",
    memory,
    has: { max_connections: 350 },
    expected: [1664, 1536, none],
  },
  {
    name: "temporarily raised connections",
    has: { max_connections: RAISED },
    expected: [none, none, none],
  },
  {
    name: "a resize while the connections are raised",
    memory,
    has: { max_connections: RAISED },
    expected: [1664, 1536, 208],
  },
  {
    name: "the agent's own connections",
    has: { max_connections: 234 },
    ownConnections: [234],
    expected: [none, none, 151],
  },
  {
    name: "the user's buffer pool cannot fit",
    options: options({ [POOL]: "2G" }),
    has: { [POOL]: 2 * GIB },
    expected: [none, 2048, none],
    reason: "MemoryOvercommitted",
  },
  {
    name: "only the persisted buffer pool fits",
    bySql: POOL,
    persisted: 256 * MIB,
    has: { [POOL]: 2 * GIB },
    expected: [none, 2048, none],
    reason: "MemoryOvercommitted",
    needsRestart: true,
  },
  {
    name: "a lower persisted buffer pool waits while the running one fits",
    bySql: POOL,
    persisted: 256 * MIB,
    expected: [none, none, none],
  },
  {
    name: "several instances cannot shrink below 1 GiB",
    has: { [POOL]: 8 * GIB, innodb_buffer_pool_instances: 2 },
    expected: [1024, 1024, none],
    needsRestart: true,
  },
  {
    name: "several instances that fit",
    memory,
    has: { [POOL]: 8 * GIB, innodb_buffer_pool_instances: 2 },
    expected: [1536, 1536, 224],
  },
];

for (
  const { bySql, expected, has, name, needsRestart = false, persisted, reason, ...facts } of rows
) {
  t.test(`planSizes: ${name}`, (t) => {
    const variables = new Map(
      Object.entries({ ...AT_2_GIB, ...has })
        .map((
          [name, value],
        ) => [name, {
          value: String(value),
          isSetBySql: name === bySql,
          persisted: name === bySql ? persisted?.toString() : undefined,
        }]),
    );
    const plan = planSizes({
      memory: { limit: 2 * GIB },
      volumeBytes: 64 * GIB,
      freeBytes: 50 * GIB,
      options: options(),
      ownConnections: [],
      variables,
      ...facts,
    });
    const mib = (name: string) => plan.changes.has(name) ? plan.changes.get(name)! / MIB : none;
    t.strictSame([mib(POOL), mib(REDO_LOG), plan.changes.get("max_connections")], expected);
    t.strictSame(plan.findings.map((one) => one.reason), reason ? [reason] : []);
    t.equal(plan.needsRestart, needsRestart);
    t.end();
  });
}

t.test("decideVolumeSize() expands a volume by its usage and growth rate", (t) => {
  const size = (capacity: number, used: number, hourly: number, logs = 0, spare = 0) =>
    (decideVolumeSize({
      capacity: capacity * GIB,
      used: used * GIB,
      hourlyGrowth: hourly * GIB,
      logs: logs * GIB,
      spareLogs: spare * GIB,
    }) ??
      0) / GIB;
  t.equal(size(100, 79, 0), 0);
  t.equal(size(100, 81, 0), 150, "less than a fifth is free");
  t.equal(size(100, 50, 7), 0, "seven hours are left");
  t.equal(size(100, 50, 8), 162, "enough for 14 hours");
  t.equal(size(100, 50, 40), 300, "at most three times the size");
  t.equal(size(1, 0.76, 0), 2, "before needed binary logs are purged");
  t.equal(size(100, 50, -10), 0);
  t.equal(size(100, 90, 0, 85, 84), 0, "logs that are kept for applications");
  t.equal(size(100, 90, 3, 85, Infinity), 0, "or may be, after the agent's start");
  t.equal(size(100, 90, 0, 85, 5), 150, "logs that the archive needs");
  t.equal(size(100, 81, 0, 25, 25), 150, "the logs' share counts");
  t.equal(size(100, 98, 0, 85, 84), 150, "spare logs that cannot be purged");
  t.end();
});

t.test("parseBufferPoolActivity() detects resizing and warm-up", (t) => {
  const activity = (load: string, stage = "0", uptime = "20") =>
    Object.values(parseBufferPoolActivity(
      new Map([
        ["Innodb_buffer_pool_load_status", load],
        ["Innodb_buffer_pool_resize_status_code", stage],
        ["Uptime", uptime],
      ]),
    ));
  t.strictSame(activity("Loading buffer pool(s) from /data/ib_buffer_pool"), [false, true]);
  t.strictSame(activity("Loaded 5121/90000 pages", "3"), [true, true]);
  t.strictSame(activity("Loaded 5121/90000 pages", "7", "300"), [false, false], "the time limit");
  t.strictSame(activity("Buffer pool(s) load completed at 260101 10:00:00"), [false, false]);
  t.strictSame(activity("Cannot open '/data/ib_buffer_pool' for reading"), [false, false]);
  t.end();
});
