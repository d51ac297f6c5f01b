import t from "tap";
import { type AgentAction, wait } from "../../../../src/agent/decide/actions.ts";
import {
  buildInstanceReport,
  type InstanceReportInput,
} from "../../../../src/agent/publish/report.ts";
import {
  isSameInstanceReport,
  parseInstanceReport,
  renderInstanceReport,
} from "../../../../src/api/agent/instance-report.ts";
import type { RecoveryPlan } from "../../../../src/api/agent/recovery-plan.ts";
import { aReport } from "../../controllers/cluster/builders.ts";
import * as a from "../builders.ts";

const STEADY: AgentAction = { type: "steady" };
const input = (changes: Partial<InstanceReportInput> = {}): InstanceReportInput => ({
  tasks: {},
  facts: a.facts(0),
  decision: STEADY,
  mysqldRestarts: 0,
  everHadData: false,
  time: "2026-01-01T00:01:00Z",
  ...changes,
});
const with_ = (ordinal: number, local: ReturnType<typeof a.up>) => a.facts(ordinal, { local });

const PLAN: RecoveryPlan = {
  hash: "abc",
  action: "RestartGroup",
  seed: "main-0",
  members: [{ name: "main-0", fate: "Seed", gtids: a.DATA }],
};

const TABLE: readonly [name: string, input: InstanceReportInput, expect: object][] = [
  ["an ONLINE primary", input(), {
    state: "Online",
    role: "primary",
    quorum: true,
    serverUuid: a.uuidOf(0),
    serverVersion: "9.7.4",
    groupName: a.GROUP,
    clusterName: "main",
    hasData: true,
    waiting: undefined,
    readOnly: undefined,
  }],
  [
    "a server with a security update",
    input({ facts: with_(0, a.up(a.member(0), a.data({ serverUpdate: 1 }))) }),
    { serverVersion: "9.7.4", serverUpdate: 1 },
  ],
  [
    "a read-only primary",
    input({
      facts: with_(0, a.up(a.member(0, { superReadOnly: true }))),
      before: aReport({ role: "primary", observedAt: "2026-01-01T00:00:57Z" }),
    }),
    { state: "Online", role: "primary", readOnly: true },
  ],
  [
    "a member that has just become the primary",
    input({
      facts: with_(0, a.up(a.member(0, { superReadOnly: true }))),
      before: aReport({ role: "primary", observedAt: "2026-01-01T00:00:59Z" }),
    }),
    { state: "Online", role: "primary", readOnly: undefined },
  ],
  ["a secondary, which is always read-only", input({ facts: a.facts(1) }), {
    role: "secondary",
    readOnly: undefined,
  }],
  [
    "a primary that leaves because of its disk, which still gives the reason",
    input({
      facts: a.facts(0, { disk: { type: "full", since: 0, detail: "" } }),
      decision: { type: "leave-group" },
      running: { type: "leave-group", since: "", attempt: 1 },
    }),
    { state: "Online", waiting: { reason: "DiskFull" }, action: { type: "leave-group" } },
  ],
  [
    "a hanging action does not hide the disk problem",
    input({
      facts: a.facts(0, { disk: { type: "stalled", since: 0, detail: "" } }),
      decision: wait("DiskStalled", "text"),
      running: { type: "set-label", since: "", attempt: 1 },
    }),
    { waiting: { reason: "DiskStalled" }, action: { type: "set-label" } },
  ],
  [
    "a member without the majority",
    input({
      facts: with_(
        0,
        a.up(a.member(0, {
          members: [a.row(0), ...[1, 2].map((n) => a.row(n, { state: "UNREACHABLE" }))],
        })),
      ),
      decision: wait("NoQuorum", "text"),
    }),
    {
      state: "Unreachable",
      role: undefined,
      quorum: false,
      waiting: { reason: "NoQuorum", message: "text", since: "2026-01-01T00:01:00Z" },
    },
  ],
  [
    "a plan that waits for approval",
    input({ decision: { ...wait("CompleteOutage", "text"), plan: PLAN } }),
    { plan: PLAN, waiting: { reason: "CompleteOutage" } },
  ],
  [
    "a plan that is being carried out is no longer waiting",
    input({
      decision: { ...wait("CompleteOutage", "text"), plan: PLAN },
      running: { type: "reboot-cluster", since: "s", attempt: 1 },
    }),
    { plan: undefined, waiting: undefined, action: { type: "reboot-cluster" } },
  ],
  [
    "a member that is being cloned",
    input({
      running: { type: "add-instance", since: "s", attempt: 1 },
      progress: "clone: FILE COPY 40 %",
    }),
    { action: { type: "add-instance" }, progress: "clone: FILE COPY 40 %" },
  ],
  ["an empty server", input({ facts: with_(1, a.up(a.outside(1), a.EMPTY)) }), {
    state: "Offline",
    hasData: false,
    members: [],
    quorum: false,
  }],
  [
    "a server that is down remembers its data",
    input({
      facts: a.facts(1, { local: { server: "down", at: a.NOW, detail: "x" } }),
      everHadData: true,
      before: buildInstanceReport(input()),
    }),
    { state: "Down", hasData: true, serverUuid: a.uuidOf(0) },
  ],
  [
    "the Lease is another agent's",
    input({
      decision: { type: "add-instance", via: "h:1" },
      leaseHolder: "main-1_uid",
    }),
    { waiting: { reason: "WaitingForLease", message: /main-1_uid/ } },
  ],
  [
    "a running action",
    input({
      decision: wait("Recovering", "x"),
      running: { type: "add-instance", since: "2026-01-01T00:00:00Z", attempt: 2 },
    }),
    { action: { type: "add-instance", attempt: 2 }, waiting: undefined },
  ],
];

for (const [name, input, expect] of TABLE) {
  t.test(`buildInstanceReport() of ${name}`, (t) => {
    const report = buildInstanceReport(input);
    t.match(report, expect);
    const json = JSON.parse(JSON.stringify(report));
    t.strictSame(parseInstanceReport(renderInstanceReport(report)), json, "survives a round trip");
    t.end();
  });
}

t.test("buildInstanceReport() keeps waiting.since while the reason is unchanged", (t) => {
  const decision = wait("WaitingForPrimary", "text");
  const before = buildInstanceReport(input({ decision }));
  const after = buildInstanceReport(input({ decision, before, time: "2026-01-01T00:02:00Z" }));
  t.equal(after.waiting?.since, before.waiting?.since);
  t.ok(isSameInstanceReport(before, after), "nothing to write");
  const other = buildInstanceReport(
    input({ decision: wait("NoQuorum", "x"), before, time: "later" }),
  );
  t.equal(other.waiting?.since, "later");
  t.end();
});
