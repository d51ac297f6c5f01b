// What an agent without any memory makes of an invalid spec.

import t from "tap";
import { extractClusterFacts } from "../../../../src/agent/observe/cluster.ts";
import { decideWantedRole } from "../../../../src/agent/standby/decide/wanted-role.ts";
import { type Cluster, parseClusterSpec } from "../../../../src/api/cluster/cluster.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../../../src/api/labels.ts";
import { CLOSED_RECORD } from "../../../../src/mysql/standby/site-record.ts";
import { badSpecs } from "../../api/cluster/invalid-specs.ts";

const INVALID = { mysqld: { max_join_size: 2 ** 63 } };

function factsOf(spec: unknown, last?: object, members?: number) {
  const metadata = { name: "main", annotations: { [APPROVE_PLAN_ANNOTATION]: "hash" } };
  const status = { members, lastValidSpec: JSON.stringify(last) };
  return extractClusterFacts({ metadata, spec, status } as unknown as Cluster, 0);
}

t.test("the last valid spec applies, with the current pause and approval", async (t) => {
  const last = { members: 5, paused: true, groupReplication: { autoRejoinTries: 2 } };
  t.hasStrict(factsOf({ ...INVALID, members: 1 }, last), {
    ...last,
    paused: false,
    approvedPlan: "hash",
  });
  t.equal(factsOf({ ...INVALID, paused: true }, {}).paused, true);
  t.equal(factsOf(INVALID, { members: 1 }, 3).members, 3, "a scale-down halts");
  t.equal(factsOf({ members: 99 }, undefined, 1).members, 1, "without a record");
  t.hasStrict(factsOf({ members: 1 }, last, 5), { members: 1, invalidSpec: undefined });
});

t.test("an unknown enum value costs only its own field", async (t) => {
  const spec = { members: 5, groupReplication: { consistency: "NEWER", autoRejoinTries: 2 } };
  t.hasStrict(factsOf(spec, spec), {
    members: 5,
    paused: false,
    groupReplication: { autoRejoinTries: 2 },
    invalidSpec: { unreadable: ["groupReplication"], isValidForOperator: true },
  });
  t.equal(spec.groupReplication.consistency, "NEWER", "the Cluster is not modified");
});

t.test("a recovery step is unattended only if both specs allow that", async (t) => {
  const unattended = { completeOutage: "Automatic", diverged: "Reclone", applierError: "Reclone" };
  const attended = { completeOutage: "Manual", diverged: "Report", applierError: "Report" };
  const policyOf = (recovery: object, last: object) =>
    factsOf({ ...INVALID, recovery }, { recovery: last }).recovery;
  t.strictSame(policyOf(unattended, unattended), unattended);
  t.strictSame(policyOf(attended, unattended), attended);
  t.strictSame(policyOf(unattended, attended), attended);
});

t.test("invalid specs of all kinds yield a valid one", async (t) => {
  const specs = [...badSpecs.filter((_, n) => n % 11 === 0).map(({ spec }) => spec), "text", [], 1];
  t.strictSame(specs.filter((spec) => !parseClusterSpec(factsOf(spec).spec).ok), []);
});

t.test("no cut-over begins under an invalid spec", async (t) => {
  const source = { host: "other", credentialsSecret: { name: "login" } };
  const [standby, active] = [true, false].map((enabled) => ({ replica: { enabled, source } }));
  const closed = CLOSED_RECORD;
  const [open, requested] = [{ ...closed, openIn: "1" }, { ...closed, requestedAt: "now" }];
  const unreadable = { replica: { enabled: true, source: { ...source, port: 0 } } };
  for (
    const [name, current, last, record, expected] of [
      ["a standby follows", standby, standby, closed, "Standby"],
      ["the invalid spec asks for a cut-over", active, standby, closed, "Standby"],
      ["the same, without a last valid spec", active, undefined, closed, undefined],
      ["spec.replica cannot be read", unreadable, undefined, requested, undefined],
      ["the last valid spec predates a demotion", standby, active, closed, undefined],
      ["the last valid spec predates a promotion", active, standby, open, undefined],
      ["the invalid spec withdraws a cut-over", standby, active, requested, undefined],
      ["a requested cut-over continues", active, active, requested, "Active"],
      ["an active site reopens", active, active, open, "Active"],
      ["paused", { ...active, paused: true }, active, open, undefined],
    ] as const
  ) t.equal(decideWantedRole(factsOf({ ...current, ...INVALID }, last), record), expected, name);
});
