// The decision table: members that a plan excluded, and ONLINE members whose data is wrong.

import type { ClusterFacts, Facts, RunningServer } from "../../../../src/agent/decide/facts.ts";
import { EXCLUSION_MARK_UUID } from "../../../../src/mysql/replication/exclusion-mark.ts";
import * as a from "../builders.ts";
import {
  approved,
  compared,
  DONOR,
  offline,
  others,
  out,
  outage,
  type Row,
  VIA,
  wait,
} from "./case-builders.ts";

const OWN = `${a.uuidOf(2)}:1`;
const MARK = `${EXCLUSION_MARK_UUID}:77`;
const SINCE = "2026-02-01T00:00:00Z";
const LATER = Date.parse(SINCE) + 60_000;
const LEAVE = { type: "leave-group" } as const;
const CLONE = { type: "reclone-instance", donor: DONOR } as const;

const withLocal = (facts: Facts, changes: Partial<RunningServer>): Facts =>
  ({ ...facts, local: { ...facts.local, ...changes } }) as Facts;
const withCluster = (facts: Facts, changes: Partial<ClusterFacts>): Facts =>
  ({ ...facts, cluster: { ...facts.cluster, ...changes } }) as Facts;

const listing = (...ordinals: number[]) => ({
  differing: ordinals.map((n) => ({ name: `main-${n}`, since: SINCE })),
});
const errant = (ordinal: number, changes: Partial<RunningServer> = {}): Facts =>
  withLocal(a.facts(ordinal), { drift: { errant: OWN }, ...changes });
const differing = (ordinal: number, ...listed: number[]): Facts =>
  a.facts(ordinal, { cluster: a.cluster(listing(...listed)) });
/** main-2 has left the group after the approval. */
const left = (online: Facts, changes: Partial<Facts> = {}): Facts =>
  out({ cluster: approved(online).cluster, ...changes });
const started = (facts: Facts, ordinal: number, isCompleted = false): Facts => {
  const hash = facts.cluster?.approvedPlan ?? "";
  return withCluster(facts, {
    lastPlan: { hash, action: "Reclone", instance: `main-${ordinal}`, at: SINCE, isCompleted },
    ...isCompleted && { completedPlan: hash },
  });
};
const AHEAD = { relation: { ...a.SAME, errant: OWN } };
const ONLY_PRIMARY = a.peer(0, { member: a.member(0, { members: [a.row(0)] }) });
const BOTH_LEFT = { peers: [ONLY_PRIMARY, a.peer(1, { member: a.outside(1) })] };
const RESET = { local: offline(a.data({ executed: "" })) };

/** These must not offer a plan, which a row cannot express. */
export const INTACT: Readonly<Record<string, Facts>> = {
  "another member differs": differing(1, 2),
  "the member was cloned after the comparison": withLocal(differing(2, 2), { clonedAt: LATER }),
  "its plan has cloned it, and its clock is behind": started(approved(differing(2, 2)), 2, true),
  "the plan has gone on to the next member": started(approved(differing(1, 1, 2)), 2),
  "every member differs": differing(2, 0, 1, 2),
  "a standby differs as a whole": withCluster(a.facts(0), {
    differing: [{ name: "source", since: SINCE }],
  }),
};

export const REPAIR: readonly Row[] = [
  {
    name: "an ONLINE member with errant transactions offers a plan and keeps serving",
    facts: errant(2),
    expect: {
      type: "steady",
      plan: { action: "Reclone", members: [{ name: "main-2", fate: "Reclone", beyond: OWN }] },
    },
  },
  {
    name: "recovery.diverged does not take an ONLINE member out of the group",
    facts: withCluster(errant(2), { recovery: { completeOutage: "Manual", diverged: "Reclone" } }),
    expect: { type: "steady" },
  },
  {
    name: "the errant member's plan is approved",
    facts: approved(errant(2)),
    expect: { ...LEAVE, plan: { action: "Reclone" } },
  },
  {
    name: "the same approval clones the errant member after it has left",
    facts: left(errant(2), AHEAD),
    expect: { ...CLONE, errant: OWN, conflict: "", plan: { action: "Reclone" } },
  },
  {
    name: "errant transactions that are in no log do not stop the clone that was approved for them",
    facts: left(errant(2, { data: a.data({ purged: OWN }) }), {
      ...AHEAD,
      local: offline(a.data({ purged: OWN })),
    }),
    expect: {
      ...CLONE,
      conflict: `${OWN} are not in its binary logs`,
      plan: { members: [{ fate: "Differs", beyond: OWN }] },
    },
  },
  {
    name: "the errant member is cloned although the group has reused its GTIDs since it left",
    facts: started(left(errant(2)), 2),
    expect: { ...CLONE, conflict: "have been reused" },
  },
  {
    name: "an unfinished reboot is no reason for a clone",
    facts: withCluster(out(), {
      approvedPlan: "1",
      lastPlan: {
        hash: "1",
        action: "RestartGroup",
        instance: "main-2",
        at: SINCE,
        isCompleted: false,
      },
    }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "the member has more errant transactions than were approved",
    facts: left(errant(2), { relation: { ...a.SAME, errant: `${OWN}-2` } }),
    expect: wait("Diverged"),
  },
  {
    name: "the approval does not cover the same GTID after a clone",
    facts: withLocal(approved(errant(2)), { clonedAt: LATER }),
    expect: { type: "steady", plan: { action: "Reclone" } },
  },
  {
    name: "differing members share one plan",
    facts: differing(2, 2, 1),
    expect: {
      type: "steady",
      plan: { members: [{ name: "main-1", fate: "Differs" }, { name: "main-2", fate: "Differs" }] },
    },
  },
  {
    name: "a differing member's plan is approved",
    facts: approved(differing(2, 2)),
    expect: LEAVE,
  },
  {
    name: "the approval does not cover a later comparison",
    facts: withCluster(approved(differing(2, 2)), {
      differing: [{ name: "main-2", since: "2026-03-01T00:00:00Z" }],
    }),
    expect: { type: "steady" },
  },
  {
    name: "a differing primary switches over first, to a member that does not differ",
    facts: approved(differing(0, 0, 1)),
    expect: { type: "set-primary", to: a.addressOfOrdinal(2) },
  },
  {
    name: "a differing member in multi-primary mode needs no switchover",
    facts: { ...approved(differing(0, 0)), self: { ...a.facts(0).self, multiPrimary: true } },
    expect: LEAVE,
  },
  {
    name: "a differing primary reports that a blocked switchover delays its clone",
    facts: {
      ...approved(differing(0, 0)),
      history: { ...a.facts(0).history, isSwitchoverBlocked: true },
    },
    expect: { type: "steady", delay: "it can switch over" },
  },
  {
    name: "a differing secondary stays until the primary has intact data",
    facts: approved(differing(2, 0, 2)),
    expect: { type: "steady", delay: "a member with intact data is the primary" },
  },
  {
    name: "a differing member does not leave while that could cost the quorum",
    facts: withLocal(approved(differing(2, 2)), {
      member: a.member(2, { members: [a.row(0), a.row(1, { state: "UNREACHABLE" }), a.row(2)] }),
    }),
    expect: { type: "steady", delay: "main-1 is ONLINE" },
  },
  {
    name: "the last ONLINE member does not leave",
    facts: withLocal(approved(differing(0, 0)), { member: a.member(0, { members: [a.row(0)] }) }),
    expect: { type: "steady", delay: "a member with intact data is ONLINE" },
  },
  {
    name: "a differing member that has left is cloned, and all its logs are saved",
    facts: left(differing(2, 2)),
    expect: { ...CLONE, conflict: "verify found" },
  },
  {
    name: "a differing member without approval rejoins after a restart",
    facts: out({ cluster: a.cluster(listing(2)) }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "a differing member is no donor",
    facts: withCluster(approved(out(AHEAD)), listing(1)),
    expect: { ...CLONE, donor: VIA },
  },
  {
    name: "an approved clone waits while every ONLINE member is errant",
    facts: withCluster(left(differing(2, 2)), { errantMembers: ["main-0", "main-1"] }),
    expect: { ...wait("WaitingForPeers"), message: "waits for the repair of main-0, main-1" },
  },
  {
    name: "a clone waits while every ONLINE member differs",
    facts: out({ cluster: a.cluster(listing(0, 1)), relation: { ...a.SAME, purged: a.DATA } }),
    expect: { ...wait("WaitingForPeers"), message: "waits for the repair of main-0, main-1" },
  },
  {
    name: "a rejoin without a clone does not wait for a differing member",
    facts: out({ cluster: a.cluster(listing(1)) }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "a registered member of another group is not cloned",
    facts: left(differing(2, 2), { local: offline(a.data({ groupName: "other" })) }),
    expect: wait("SplitBrain"),
  },
  {
    name: "the second differing member waits for its turn",
    facts: left(differing(2, 1, 2), BOTH_LEFT),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "the second differing member is cloned under the same approval",
    facts: started(left(differing(2, 1, 2), { peers: others() }), 1, true),
    expect: CLONE,
  },
  {
    name: "databases without GTIDs are not overwritten under a plan",
    facts: started(left(errant(2), RESET), 2),
    expect: wait("ForeignData"),
  },
  {
    name: "a plan that was interrupted after the clone is recorded as completed",
    facts: withLocal(started(approved(differing(2, 2)), 2), { clonedAt: LATER }),
    expect: { type: "record-recovery" },
  },
  {
    name: "a scale-down switches over to a member that does not differ",
    facts: a.facts(2, {
      local: a.up(a.member(2, {
        members: [a.row(0, { role: "SECONDARY" }), a.row(1), a.row(2, { role: "PRIMARY" })],
      })),
      cluster: a.cluster({ members: 2, ...listing(0) }),
    }),
    expect: { type: "set-primary", to: a.addressOfOrdinal(1) },
  },
  {
    name: "a scale-down does not remove the last member with intact data",
    facts: a.facts(0, { cluster: a.cluster({ members: 2, ...listing(0, 1) }) }),
    expect: { type: "steady" },
  },
  {
    name: "differing schemas do not hold the switchover that repairs the primary",
    facts: withCluster(approved(differing(0, 0)), { switchover: { schemasDiffer: true } }),
    expect: { type: "set-primary", to: a.addressOfOrdinal(1) },
  },
  {
    name: "a scale-down does not remove a side of a tie",
    facts: withCluster(a.facts(0), {
      members: 2,
      tie: { sides: [["main-0", "main-1"], ["main-2"]], since: SINCE },
    }),
    expect: { type: "steady" },
  },
  {
    name: "a differing member is not the seed if another has every transaction",
    facts: outage(1, { 0: 10, 1: 10, 2: 10 }, { cluster: a.cluster(listing(0)) }),
    expect: { type: "reboot-cluster" },
  },
  // excluded members
  {
    name: "a member with discarded transactions marks itself",
    facts: out({ relation: { ...a.SAME, errant: OWN, isDiscarded: true } }),
    expect: { type: "mark-excluded" },
  },
  {
    name: "a marked member waits for its plan",
    facts: out({ relation: { ...a.SAME, errant: `${MARK},${OWN}`, isDiscarded: true } }),
    expect: { ...wait("Diverged"), plan: { action: "Reclone" } },
  },
  {
    name: "a marked member is not the seed, although it has the most transactions",
    facts: outage(0, { 0: [10, `${a.uuidOf(0)}:1`], 1: 10, 2: [99, MARK] }),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  {
    name: "the mark that a plan writes does not invalidate its approval",
    facts: {
      ...approved(outage(1, { 0: 10, 1: 12, 2: [10, OWN] })),
      outage: compared({ 0: 10, 1: 12, 2: [10, `${MARK},${OWN}`] }),
    },
    expect: { type: "reboot-cluster", force: true },
  },
];
