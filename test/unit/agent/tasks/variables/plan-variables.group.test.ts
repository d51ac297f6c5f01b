// Which Group Replication settings the agent changes on a running server.

import {
  type GroupReplicationSettings,
  planVariables,
} from "../../../../../src/agent/tasks/variables/plan-variables.ts";

import t from "tap";

const MIB = 2 ** 20;
const SPEC = { expelTimeoutSeconds: 0, consistency: "BEFORE", autoRejoinTries: 0 };
const VALUES = { ...SPEC, transactionSizeLimit: 150_000_000, maxQuota: 0 };
const PREEMPTIVE = { isPreemptive: true };

const rows: [
  name: string,
  spec: Partial<GroupReplicationSettings>,
  server: { values?: object; setByUser?: string[]; isPreemptive?: boolean },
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

const VARIABLES: Record<string, string> = {
  expelTimeoutSeconds: "member_expel_timeout",
  consistency: "consistency",
  autoRejoinTries: "autorejoin_tries",
  transactionSizeLimit: "transaction_size_limit",
  maxQuota: "flow_control_max_quota",
  preemptive: "preemptive_garbage_collection",
};
const variableOf = (field: string) => `group_replication_${VARIABLES[field]}`;

for (const [name, spec, server, expected] of rows) {
  t.test(`planVariables(): ${name}`, async (t) => {
    const values = { ...VALUES, ...server.values, preemptive: server.isPreemptive ? "ON" : "OFF" };
    const variables = new Map(
      Object.entries(values).map((
        [field, value],
      ) => [variableOf(field), {
        value: String(value),
        setBy: server.setByUser?.includes(field) ? "root" : "mysqlagent",
      }]),
    );
    const { changes } = planVariables({
      variables,
      group: { ...SPEC, ...spec },
      options: new Map(),
      sizes: new Map(),
      slowLog: undefined,
    });
    t.strictSame(
      changes,
      Object.entries(expected).map(([field, value]) => ({
        name: variableOf(field),
        value,
        source: "spec.groupReplication",
      })),
    );
  });
}
