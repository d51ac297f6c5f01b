// The decision table: a member that cannot apply one of the group's transactions.

import t from "tap";
import { decide } from "../../../../../src/agent/decide/decide.ts";
import type { ClusterFacts, Facts } from "../../../../../src/agent/decide/facts.ts";
import { findUnappliedTransaction } from "../../../../../src/agent/decide/recovery/applier-error.ts";
import { mergePlans } from "../../../../../src/api/agent/recovery-plan.ts";
import type { DataFacts } from "../../../../../src/mysql/queries.ts";
import * as a from "../../builders.ts";
import {
  alone,
  approved,
  DONOR,
  type Expected,
  failed,
  others,
  out,
  testDecisions,
  VIA,
  wait,
} from "../case-builders.ts";

const GTID = `${a.GROUP}:77`;
const ERROR = { errno: 3140, transaction: GTID, message: "error 3140: in app.t", at: 1 };
const server = (
  isRepeated: boolean,
  data: Partial<DataFacts> = { applierError: ERROR },
  member = a.outside(2, "ERROR"),
) => ({
  local: { ...a.up(member, a.data(data)), lastApplierError: { ...ERROR, isRepeated } },
});
const twice = (changes: Partial<Facts> = {}): Facts => out({ ...server(true), ...changes });
const unattended = (cluster: Partial<ClusterFacts> = {}, changes: Partial<Facts> = {}): Facts =>
  twice({
    cluster: a.cluster({
      recovery: { ...a.cluster().recovery, applierError: "Reclone" },
      ...cluster,
    }),
    ...changes,
  });
const PRIMARY = a.peer(0, { member: alone(0) });
const CLONING = {
  peers: [PRIMARY, a.peer(1, { member: a.outside(1), data: a.data({ awaitsClone: true }) })],
};
const RESTARTING = { peers: [PRIMARY, a.silent(1)] };
const STARTED = { hash: "h", action: "Reclone", instance: "main-1", at: "", isCompleted: false };
const CATCH_UP = { applierError: ERROR, hasCatchUpChannel: true };
const recovering = (peer: string) =>
  a.member(2, {
    members: [a.row(0), a.row(1, { state: peer }), a.row(2, { state: "RECOVERING" })],
  });
const APPROVED = approved(twice());
const REBOOT = { at: "2026-01-02T00:00:00Z", serverUuid: a.uuidOf(0), gtids: "", without: [] };

const OFFER = {
  ...wait("Diverged"),
  message: ERROR.message,
  plan: { members: [{ fate: "Differs" }] },
};
const CLONE = { type: "reclone-instance", conflict: ERROR.message } as const;

const TABLE: Record<string, [Facts, Expected]> = {
  "a first error is retried": [out(server(false)), { type: "start-group-replication" }],
  "a first conflict is retried": [out(server(false, { applierError: ERROR, conflict: "x" })), {
    type: "start-group-replication",
  }],
  "a first error with errant transactions needs approval": [
    unattended(
      { recovery: { completeOutage: "Automatic", diverged: "Reclone" } },
      { ...server(false), relation: { ...a.SAME, errant: `${a.uuidOf(2)}:1` } },
    ),
    OFFER,
  ],
  "a repeated error is not retried": [twice(), OFFER],
  "a restart of mysqld permits a retry": [out(server(true, {})), {
    type: "start-group-replication",
  }],
  "purged logs cause no clone, even after a restart": [
    out({ ...server(false, {}), relation: { ...a.SAME, purged: GTID } }),
    OFFER,
  ],
  "failed rejoins cause no clone": [
    out({ ...server(false), history: { ...failed({}), rejoinsNeedingClone: 3 } }),
    { type: "start-group-replication" },
  ],
  "a catch-up's first error is cleared": [out(server(false, CATCH_UP)), { type: "stop-copy" }],
  "a catch-up's repeated error is kept": [out(server(true, CATCH_UP)), OFFER],
  "a failing recovery is stopped": [out(server(true, undefined, recovering("ONLINE"))), {
    type: "leave-group",
  }],
  "a failing recovery keeps the quorum": [
    out(server(true, undefined, recovering("UNREACHABLE"))),
    wait("Recovering"),
  ],
  "recovery.diverged permits no clone": [
    unattended({ recovery: { completeOutage: "Automatic", diverged: "Reclone" } }),
    OFFER,
  ],
  "a donor must have the transaction": [APPROVED, { ...CLONE, donor: VIA }],
  "a secondary that has it is preferred": [
    { ...APPROVED, peers: others({ data: a.data({ executed: GTID }) }) },
    { ...CLONE, donor: DONOR },
  ],
  "an approval outlasts another member's clone": [
    approved(twice(), { completedPlan: APPROVED.cluster?.approvedPlan }),
    CLONE,
  ],
  "an approved clone waits for a running one": [{ ...APPROVED, ...CLONING }, OFFER],
  "an approval does not cover another transaction": [{
    ...APPROVED,
    ...server(true, { applierError: { ...ERROR, transaction: `${GTID}0` } }),
  }, OFFER],
  "an approval does not cover a reused GTID": [approved(twice(), { restarts: [REBOOT] }), OFFER],
  "unattended: the member is cloned": [unattended(), CLONE],
  "unattended: not with errant transactions": [
    unattended({}, { relation: { ...a.SAME, errant: `${a.uuidOf(2)}:1` } }),
    OFFER,
  ],
  "unattended: not during a tie": [
    unattended({ tie: { sides: [["main-0"], ["main-2"]], since: "" } }),
    OFFER,
  ],
  "unattended: not with a differing primary": [
    unattended({ differing: [{ name: "main-0", since: "" }] }),
    OFFER,
  ],
  "unattended: not as the result of naming the member to keep": [
    unattended({ differing: [{ name: "main-2", since: "", kept: "main-0" }] }),
    { ...OFFER, message: "takes effect only with an approval" },
  ],
  "a kept member that has fallen behind names the way out": [
    unattended({
      differing: ["main-0", "main-1"].map((name) => ({ name, since: "", kept: "main-2" })),
    }),
    {
      ...wait("Diverged"),
      message: "--member main-2, and then run kubectl mysql verify main --keep main-0",
    },
  ],
  "unattended: not with an errant primary": [unattended({ errantMembers: ["main-0"] }), OFFER],
  "unattended: not while schemas differ": [unattended({ schemaOutliers: ["main-2"] }), OFFER],
  "unattended: not in a scale-down": [unattended({ members: 2 }), OFFER],
  "unattended: not during another clone": [unattended({}, CLONING), OFFER],
  "unattended: not before that member is back": [
    unattended({ lastPlan: STARTED }, RESTARTING),
    OFFER,
  ],
  "unattended: once that member is back": [unattended({ lastPlan: STARTED }), CLONE],
  "an approval does not wait for an absent member": [
    approved(unattended({ lastPlan: STARTED }, RESTARTING)),
    CLONE,
  ],
};

testDecisions(Object.entries(TABLE).map(([name, [facts, expect]]) => ({ name, facts, expect })));

t.test("members that failed at one transaction share a plan", (t) => {
  const data = { applierError: { ...ERROR, message: "another worker" }, received: GTID };
  const peer = a.facts(1, { ...server(true, data, a.outside(1)), peers: [PRIMARY] });
  const plans = [peer, twice()].map(decide).flatMap((one) => one.type === "wait" && one.plan || []);
  t.same(mergePlans(plans).map(({ members }) => members.map(({ name }) => name)), [[
    "main-1",
    "main-2",
  ]]);
  t.end();
});

t.test("a transaction is unapplied if the error lasts and only one peer has it", async (t) => {
  const upTo = (ordinal: number, last: number) =>
    a.peer(ordinal, { data: a.data({ executed: `${a.GROUP}:1-${last}` }) });
  const cases: [string, boolean, Facts["peers"], string?][] = [
    ["the other secondary lacks it", true, [upTo(0, 80), upTo(1, 76)], GTID],
    ["the other secondary does not answer", true, [upTo(0, 80), a.silent(1)], GTID],
    ["the other secondary has applied it", true, [upTo(0, 80), upTo(1, 77)]],
    ["no peer was asked", true, []],
    ["a retry may succeed", false, [upTo(0, 80), upTo(1, 76)]],
  ];
  for (const [name, isRepeated, peers, expected] of cases) {
    const facts = out({ ...server(isRepeated), peers });
    t.equal(findUnappliedTransaction(facts)?.transaction, expected, name);
  }
});
