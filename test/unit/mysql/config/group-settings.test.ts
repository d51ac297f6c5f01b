// Which Group Replication settings the agent changes on a running server.

import t from "tap";
import {
  type GroupReplicationSettings,
  planGroupSettings,
  type RunningGroupSettings,
} from "../../../../src/mysql/config/group-settings.ts";

const MIB = 2 ** 20;
const SPEC = { expelTimeoutSeconds: 0, consistency: "BEFORE", autoRejoinTries: 0 };
const VALUES = { ...SPEC, transactionSizeLimit: 150_000_000, maxQuota: 0 };
const PREEMPTIVE = { isPreemptive: true };

const rows: [
  name: string,
  spec: Partial<GroupReplicationSettings>,
  server: Partial<RunningGroupSettings>,
  changes: object,
][] = [
  ["nothing differs", {}, {}, {}],
  ["a quota is set", { flowControl: { maxQuota: 500 } }, {}, { maxQuota: 500 }],
  ["a removed quota is reset", { flowControl: {} }, { values: { maxQuota: 500 } }, { maxQuota: 0 }],
  ["a user's quota stays", {}, { values: { maxQuota: 7 }, setByUser: ["maxQuota"] }, {}],
  [
    "the spec overrides a user's quota",
    { flowControl: { maxQuota: 0 } },
    { values: { maxQuota: 7 }, setByUser: ["maxQuota"] },
    { maxQuota: 0 },
  ],
  ["an existing group keeps MySQL's size limit", { memoryLimit: 1024 * MIB }, {}, {}],
  ["a small server", { memoryLimit: 1024 * MIB }, PREEMPTIVE, { transactionSizeLimit: 42 * MIB }],
  ["a tiny server", { memoryLimit: 700 * MIB }, PREEMPTIVE, { transactionSizeLimit: 16 * MIB }],
  ["a larger server", { memoryLimit: 2048 * MIB }, PREEMPTIVE, {}],
  ["no memory limit", {}, PREEMPTIVE, {}],
  [
    "the spec's size limit wins, as on a standby",
    { memoryLimit: 1024 * MIB, transactionSizeLimit: 0 },
    PREEMPTIVE,
    { transactionSizeLimit: 0 },
  ],
  [
    "a user's size limit stays",
    { memoryLimit: 1024 * MIB },
    { ...PREEMPTIVE, setByUser: ["transactionSizeLimit"] },
    {},
  ],
  ["EVENTUAL", { consistency: "EVENTUAL" }, {}, { consistency: "EVENTUAL" }],
  [
    "EVENTUAL waits while the garbage collection is preemptive",
    { consistency: "EVENTUAL" },
    PREEMPTIVE,
    { consistency: "BEFORE_ON_PRIMARY_FAILOVER" },
  ],
];

for (const [name, spec, server, changes] of rows) {
  t.test(`planGroupSettings(): ${name}`, async (t) => {
    const values = { ...VALUES, ...server.values };
    const running = { isPreemptive: false, setByUser: [], ...server, values };
    t.strictSame(Object.fromEntries(planGroupSettings({ ...SPEC, ...spec }, running)), changes);
  });
}
