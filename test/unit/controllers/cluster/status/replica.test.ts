// The status, Events and agents' Role of a Cluster with spec.replica.

import t from "tap";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { RecoveryPlan } from "../../../../../src/api/agent/recovery-plan.ts";
import type { ReplicaReport } from "../../../../../src/api/agent/replica.ts";
import type { ClusterSpecInput } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod, Role } from "../../../../../src/api/kinds.ts";
import type { OperatorOwnedStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
} from "../builders.ts";
import { eventsBetween, statusOf, verdict } from "./builders.ts";

const unverified = { host: "old", credentialsSecret: { name: "login" } };
const source = { ...unverified, caBundle: "-----BEGIN CERTIFICATE-----" };
const FOLLOW = { replica: { enabled: true, source } };
const WRITE = { replica: { enabled: false, source } };
const plan: RecoveryPlan = {
  hash: "h",
  action: "Promote",
  seed: "",
  members: [],
  promotion: { cost: "c" },
};
const following: ReplicaReport = {
  role: "Standby",
  enabled: true,
  source: "old:3306",
  state: "Following",
  message: "m",
  lagSeconds: 1,
};
const active = { role: "Active", enabled: false, state: "Active" } as const;
const waiting = { enabled: false, cutover: "the source is writable" };
const silent = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));
const dead = silent.with(
  0,
  aPod(0, {
    report: { role: "primary", replica: following, plan },
    readySince: "2026-01-02T00:00:00Z",
  }),
);

function reporting(
  replica: Partial<ReplicaReport> = {},
  more: Partial<InstanceReport> = {},
): Pod[] {
  return silent.with(0, anOnlinePod(0, 3, { replica: { ...following, ...replica }, ...more }));
}

function derive(
  spec: ClusterSpecInput,
  pods: Pod[],
  before?: OperatorOwnedStatus,
): OperatorOwnedStatus {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped(before));
  return statusOf(pods, cluster);
}

const DONE = {
  Ready: "True AllMembersOnline",
  Applied: "True AsExpected",
  Reconciling: "False Stable",
  Stalled: "False AsExpected",
};
const pending = (reason: string): typeof DONE => ({
  ...DONE,
  Ready: `False ${reason}`,
  Applied: `False ${reason}`,
  Reconciling: `True ${reason}`,
});
const STALLED = {
  ...pending("CutoverPending"),
  Reconciling: "False CutoverPending",
  Stalled: "True CutoverPending",
};
const OUTDATED = { ...pending("Updating"), Replicating: "Unknown Updating" };

const ROWS: [string, ClusterSpecInput, Pod[], Record<string, string>][] = [
  ["following", FOLLOW, reporting(), {
    ...DONE,
    Ready: "True StandbyOnline",
    Replicating: "True Following",
    Available: "True StandbyOnline",
    Degraded: "False AsExpected",
  }],
  ["connecting", FOLLOW, reporting({ state: "Connecting" }), {
    Replicating: "False Connecting",
    Degraded: "False AsExpected",
  }],
  ["active", WRITE, reporting(active), {
    ...DONE,
    Replicating: "False Active",
    Available: "True PrimaryOnline",
  }],
  ["no report yet", FOLLOW, silent, {
    ...pending("NoReport"),
    Replicating: "Unknown NoReport",
    Available: "True NoReport",
  }],
  ["the report predates the cut-over", WRITE, reporting(), OUTDATED],
  ["the report predates the demotion", FOLLOW, reporting(active), OUTDATED],
  ["the report names another source", FOLLOW, reporting({ source: "old:3307" }), OUTDATED],
  ["the report predates another delay or CA", FOLLOW, reporting({}, { replicaBy: "x" }), OUTDATED],
  ["the report predates the removal", {}, reporting(), OUTDATED],
  ["a spec change does not clear a failure", WRITE, reporting({ state: "SourceUnreachable" }), {
    Replicating: "Unknown Updating",
    Degraded: "True SourceUnreachable",
  }],
  ["not demoted yet", FOLLOW, reporting({ ...active, enabled: true }), pending("Updating")],
  ["a routine wait", WRITE, reporting(waiting, { plan }), {
    ...pending("CutoverPending"),
    Available: "True StandbyOnline",
  }],
  [
    "a wait with lag",
    WRITE,
    reporting({ ...waiting, state: "ReplicaLagging" }, { plan }),
    pending("CutoverPending"),
  ],
  ["a routine wait with a member down", WRITE, reporting(waiting, { plan }).slice(0, 2), {
    Stalled: "False AsExpected",
  }],
  [
    "the source is lost",
    WRITE,
    reporting({ ...waiting, state: "SourceUnreachable" }, { plan }),
    STALLED,
  ],
  [
    "spec.replica was removed from a standby",
    {},
    reporting({ ...waiting, source: "" }, { plan }),
    STALLED,
  ],
];

for (const [name, spec, pods, expected] of ROWS) {
  t.test(`standby conditions: ${name}`, async (t) => {
    const status = derive(spec, pods);
    for (const [type, wanted] of Object.entries(expected)) {
      t.equal(verdict(status, type), wanted, type);
    }
  });
}

t.test("a replication failure degrades the Cluster with one Event, and does not count as a lost member", async (t) => {
  const failures = [
    "ReplicaLagging",
    "SourceUnreachable",
    "SourceLogsPurged",
    "ReplicationStopped",
    "ReplicaDiverged",
    "SourceStillWritten",
  ] as const;
  for (const state of failures) {
    const status = derive(FOLLOW, reporting({ state }));
    t.equal(verdict(status, "Degraded"), `True ${state}`);
    t.equal(verdict(status, "Ready"), `True ${state}`);
    const warnings = status.warnings?.filter(({ reason }) => reason !== "ReclonePending");
    t.strictSame(warnings, [{ reason: state, message: "m", since: "2026-01-02T03:04:05Z" }]);
    const events = eventsBetween(derive(FOLLOW, reporting()), status);
    t.strictSame(events.filter((one) => !one.includes("ReclonePending")), [`Warning ${state}: m`]);
    const scaled = derive({ ...FOLLOW, members: 5 }, reporting({ state }), status);
    t.equal(verdict(scaled, "Ready"), "False Joining");
  }
});

t.test("after the primary dies, the status keeps the role but no state, lag or plan", async (t) => {
  const before = derive(WRITE, reporting(waiting, { plan }));
  t.strictSame([before.replica?.lagSeconds, before.plans], [1, [plan]]);
  const status = derive(WRITE, dead, before);
  t.equal(verdict(status, "Replicating"), "Unknown NoReport");
  const { lagSeconds, role, state } = status.replica ?? {};
  t.strictSame(
    [role, state, lagSeconds, status.plans],
    ["Standby", "Unknown", undefined, undefined],
  );
});

t.test("the Replicating condition and status.replica are removed with spec.replica", async (t) => {
  const status = derive({}, silent, derive(WRITE, reporting(active)));
  t.equal(status.replica, undefined);
  t.strictSame(status.conditions, derive({}, silent).conditions);
  t.notOk(status.conditions.some(({ type }) => type === "Replicating"));
});

t.test("no message advises making a standby writable", async (t) => {
  t.notMatch(JSON.stringify(derive(FOLLOW, reporting({}, { readOnly: true }))), /read_only = OFF/);
});

t.test("each change emits its Event once", async (t) => {
  const steps: [ClusterSpecInput, Pod[], string[]][] = [
    [FOLLOW, reporting(), ["Following"]],
    [FOLLOW, reporting({ state: "ReplicaLagging" }), ["ReplicaLagging"]],
    [FOLLOW, reporting({ state: "ReplicaLagging", message: "later" }), []],
    [WRITE, reporting(waiting, { plan }), ["Following", "CutoverPending"]],
    [WRITE, reporting({ ...waiting, cutover: "applying" }), ["CutoverPending"]],
    [WRITE, reporting({ ...waiting, cutover: "applying", lagSeconds: 0 }), []],
    [WRITE, dead, []],
    [WRITE, reporting(active), ["Promoted"]],
    [WRITE, dead, []],
    [WRITE, reporting(active), []],
    [FOLLOW, reporting(), ["Demoted", "Following"]],
    [{}, dead, []],
    [{}, silent, ["Promoted"]],
  ];
  let before = derive(FOLLOW, silent);
  for (const [index, [spec, pods, expected]] of steps.entries()) {
    const after = derive(spec, pods, before);
    const reasons = eventsBetween(before, after).flatMap((event) =>
      /^\w+ (Following|Replica\w+|Cutover\w+|\w+moted):/.exec(event)?.[1] ?? []
    );
    t.strictSame(reasons, expected, `step ${index}`);
    before = after;
  }
});

t.test("the Event of a forced promotion keeps the plan's last transaction", async (t) => {
  const promotion = { cost: "c", lastTransaction: "a:9", lastTransactionTime: "noon" };
  const before = derive(WRITE, reporting(waiting, { plan: { ...plan, hash: "abc", promotion } }));
  const eventOf = (message: string) =>
    eventsBetween(before, derive(WRITE, reporting({ ...active, message }), before)).join("\n");
  t.match(eventOf("Plan abc forced it"), /Promoted: .*Plan abc forced it.* a:9, committed at noon/);
  t.notMatch(eventOf("It takes writes"), /a:9/);
});

t.test("spec.replica lets the agents read one Secret, and changes no other object", async (t) => {
  const plain = liveObjects(aCluster());
  const objects = liveObjects(aCluster(FOLLOW));
  const at = objects.findIndex(({ kind }) => kind === "Role");
  t.strictSame(objects.toSpliced(at, 1), plain.toSpliced(at, 1));
  t.strictSame((objects[at] as Role).rules, [
    ...(plain[at] as Role).rules,
    { apiGroups: [""], resources: ["secrets"], resourceNames: ["login"], verbs: ["get"] },
  ]);
});

t.test("an unverified source certificate is a warning with its remedy", async (t) => {
  const warningOf = (spec: ClusterSpecInput) =>
    derive(spec, reporting()).warnings?.find(({ reason }) => reason === "SourceNotVerified");
  t.match(
    warningOf({ replica: { enabled: true, source: unverified } })?.message,
    /Set spec.replica.source.caBundle/,
  );
  t.equal(warningOf(FOLLOW), undefined);
  t.equal(warningOf({}), undefined);
});
