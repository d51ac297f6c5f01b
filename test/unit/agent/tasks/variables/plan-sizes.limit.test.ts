// The buffer pool takes the room that a lower transaction size limit frees.

import t from "tap";
import {
  parsePersistedSizeLimit,
  planStartOptions,
} from "../../../../../src/agent/tasks/variables/plan-sizes.ts";
import {
  decideServerSizes,
  decideTransactionSizeLimit,
  estimateLeastMemory,
} from "../../../../../src/mysql/config/sizing.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const POOL = "innodb_buffer_pool_size";
const podOf = (limit: number, transactionSizeLimit?: number) => ({
  ...{ memory: { limit }, volumeBytes: 100 * GIB, fixed: {}, options: new Map() },
  ...{ hasPreemptiveCollection: true, transactionSizeLimit },
});

const rows: [gib: number, limit: number | undefined, poolMib: number][] = [
  [2, undefined, 384],
  [2, 150e6, 384],
  [2, 500e6, 384],
  [2, 0, 384],
  [2, 100e6, 640],
  [2, 50e6, 768],
  [2, 1e6, 768],
  [1, 1e6, 128],
  [1.25, 1e6, 128],
  [1.5, 50e6, 256],
  [4, undefined, 1920],
  [4, 50e6, 2304],
];
for (const [gib, limit, poolMib] of rows) {
  t.test(`${gib} GiB with the limit ${limit} give a buffer pool of ${poolMib} MiB`, async (t) => {
    t.equal(decideServerSizes(podOf(gib * GIB, limit))[POOL], poolMib * MIB);
    t.equal(planStartOptions(podOf(gib * GIB, limit)).get(POOL), poolMib * MIB, "from the start");
  });
}

t.test("the room stays free for certification data, and the user's size wins", async (t) => {
  const pod = podOf(2 * GIB, 50e6);
  t.equal(decideServerSizes({ ...pod, hasPreemptiveCollection: false })[POOL], 384 * MIB);
  t.equal(decideServerSizes({ ...pod, fixed: { [POOL]: 256 * MIB } })[POOL], 256 * MIB);
});

t.test("a lower limit leaves room for its transactions, and costs no connections", async (t) => {
  const misfits = [];
  for (let memory = GIB; memory <= 64 * GIB; memory += 37 * MIB) {
    const usual = decideServerSizes(podOf(memory));
    for (const limit of [1e6, 50e6, 100e6, 140e6]) {
      const sizes = decideServerSizes(podOf(memory, limit));
      const fits = sizes[POOL] === usual[POOL] || estimateLeastMemory(sizes) + 3 * limit <= memory;
      if (!fits || sizes.max_connections !== usual.max_connections) misfits.push([memory, limit]);
    }
    // Before the spec is known, the persisted limit may be the automatic one.
    const automatic = decideServerSizes(podOf(memory, decideTransactionSizeLimit(memory)));
    if (automatic[POOL] !== usual[POOL]) misfits.push([memory]);
  }
  t.strictSame(misfits, []);
});

t.test("parsePersistedSizeLimit() reads mysqld-auto.cnf", async (t) => {
  const file =
    '{"group_replication_transaction_size_limit": {"Value": "50000000", "Metadata": {}}}';
  t.equal(parsePersistedSizeLimit(file), 50e6);
  t.equal(parsePersistedSizeLimit(""), undefined);
});
