// How a member's request for a write limit combines with the user's settings.

import t from "tap";
import {
  planVariables,
  type VariableFacts,
} from "../../../../../src/agent/tasks/variables/plan-variables.ts";
import { decideCatchUpWorkers } from "../../../../../src/mysql/config/sizing.ts";

const GROUP = { expelTimeoutSeconds: 0, consistency: "BEFORE", autoRejoinTries: 0 };
const FACTS = {
  group: GROUP,
  options: new Map(),
  sizes: new Map(),
  slowLog: undefined,
  isPrimary: true,
  writeLimit: { pod: "main-2", quota: 300 },
};
const inSpec = (maxQuota: number) => ({ group: { ...GROUP, flowControl: { maxQuota } } });
const own = (value: number, persisted?: string) => ({
  value: String(value),
  setBy: "mysqlagent",
  persisted,
});
const manual = (value: number | string) => ({ value: String(value), setBy: "root" });
const ENDED = { writeLimit: undefined };

type Server = Record<string, { value: string; setBy: string }>;
const rows: [name: string, Partial<VariableFacts>, Server, outcome: string][] = [
  ["a request", {}, {}, "300 catch-up"],
  ["a limit is reported once it is read back", {}, { max_quota: own(300) }, "WritesLimited"],
  ["a secondary does not report it", { isPrimary: false }, { max_quota: own(300) }, ""],
  ["a lower maxQuota wins", inSpec(200), { max_quota: own(300) }, "200 spec.groupReplication"],
  ["a higher one does not", inSpec(900), { max_quota: own(900) }, "300 catch-up"],
  ["the request ends", ENDED, { max_quota: own(300) }, "0 spec.groupReplication"],
  ["outside the group", { group: undefined }, { max_quota: own(300, "900") }, "900 catch-up"],
  ["a lower manual quota", {}, { max_quota: manual(7) }, ""],
  ["a higher manual quota", {}, { max_quota: manual(900) }, "SettingOverridden"],
  ["flow control is disabled", {}, { mode: manual("DISABLED") }, "SettingOverridden"],
  ["a longer period", {}, { period: manual(2) }, "600 catch-up"],
  ["a higher minimum", {}, { min_quota: manual(450) }, "450 catch-up"],
];

for (const [name, facts, server, outcome] of rows) {
  t.test(`a write limit: ${name}`, async (t) => {
    const variables = new Map(
      Object.entries({ max_quota: own(0), ...server })
        .map(([suffix, variable]) => [`group_replication_flow_control_${suffix}`, variable]),
    );
    const { changes, findings } = planVariables({ ...FACTS, ...facts, variables });
    const quotas = changes.filter(({ name }) => name.endsWith("max_quota"))
      .map(({ source, value }) => `${value} ${source}`);
    t.equal([...quotas, ...findings.map(({ reason }) => reason)].join(), outcome);
  });
}

t.test("a catch-up gets more workers, unless memory is short or the user chose a number", async (t) => {
  t.strictSame([undefined, 2 ** 31, 2 ** 30].map((limit) => decideCatchUpWorkers(4, limit)), [
    16,
    16,
    4,
  ]);
  t.equal(decideCatchUpWorkers(1), 1);
});
