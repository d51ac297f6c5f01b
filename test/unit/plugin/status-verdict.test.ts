// The first line of `kubectl mysql status`, for statuses that the operator derives.

import t from "tap";
import { healthy, statusOf, verdict } from "../controllers/cluster/status/builders.ts";
import { APPROVE_PLAN_ANNOTATION, MOVING_VOLUMES_ANNOTATION } from "../../../src/api/labels.ts";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import { anOnlinePod, aPod } from "../controllers/cluster/builders.ts";
import { ON_CALL_STATES } from "./on-call-states.ts";
import {
  ago,
  group,
  leaseRenewed,
  renderStaged,
  type Stage,
  TWO_ONLINE,
  waitingPod,
} from "./staged-status.ts";

const firstLine = (stage: Stage): string | undefined =>
  renderStaged(stage).split("\n")[0]?.replace("db/main: ", "");
const state = (name: string): Stage => ON_CALL_STATES[name]![0];
const failover = state("a failover in progress");
const lostQuorum = state("a lost quorum with a plan to approve");
const clone = state("a member that has been cloning for two hours");
const lag = state("a secondary has been lagging for two minutes");

function check(title: string, rows: Readonly<Record<string, readonly [Stage, RegExp]>>): void {
  t.test(title, async (t) => {
    for (const [name, [stage, line]] of Object.entries(rows)) t.match(firstLine(stage), line, name);
  });
}

t.test("twenty states of an on-call shift", async (t) => {
  t.equal(Object.keys(ON_CALL_STATES).length, 20);
  for (const [name, [stage, line]] of Object.entries(ON_CALL_STATES)) {
    t.equal(firstLine(stage), line, name);
  }
});

t.test("an outage is not described by the archive's unknown state", async (t) => {
  const message = "The archive's state is unknown";
  const text = renderStaged({
    ...failover,
    edit: ({ status }) => {
      const archiving = status!.conditions!.find(({ type }) => type === "Archiving")!;
      Object.assign(archiving, { status: "Unknown", reason: "NoPrimary", message });
    },
  });
  t.match(text, "NoPrimary");
  t.notMatch(text, message);
});

check("a wait needs action once it has exceeded its time, or cannot end", {
  "a failover": [{ ...failover, minutes: 6 }, /^Writes fail\. Action needed: .*NoPrimary/],
  "a clone": [{ ...clone, minutes: 400 }, /Action needed/],
  "a rolling restart": [{ ...state("a rolling restart"), minutes: 20 }, /Action needed/],
  "lag": [{ ...lag, minutes: 20 }, /Action needed: MemberLagging/],
  "lag whose Event has expired": [{ ...lag, minutes: 300 }, /Action needed: MemberLagging/],
  "short lag, for a user who may not list Events": [
    { ...lag, evidence: { events: undefined } },
    /No action needed yet; wait: MemberLagging\.$/,
  ],
  "new lag in a Cluster that was already Degraded": [
    {
      ...lag,
      edit: ({ status }) => status!.conditions!.forEach((one) => one.lastTransitionTime = ago(900)),
    },
    /No action needed yet; wait: MemberLagging\.$/,
  ],
  "a member that is down beside a clone": [
    { ...clone, pods: clone.pods!.with(1, aPod(1)) },
    /Action needed: MemberDown/,
  ],
  "a member of a paused Cluster": [{ spec: { paused: true }, pods: TWO_ONLINE }, /Action needed/],
  "a healthy paused Cluster": [{ spec: { paused: true } }, /^Writes work\. No action needed\.$/],
  "a stop that waits for its last member": [
    { spec: { stopped: true }, pods: group().with(0, aPod(0)), minutes: 20 },
    /Action needed: Stopped/,
  ],
  "a start after a long stop": [{
    status: { stopped: ago(1440) },
    before: [],
    pods: [0, 1, 2].map((one) => waitingPod(one, "CompleteOutage", "main-0 reboots the group")),
    // The operator sets this time when the start begins.
    edit: ({ status }) => {
      status!.conditions!.find(({ type }) => type === "Progressing")!.lastTransitionTime = ago(1);
    },
  }, /^Writes fail\. No action needed yet/],
});

check("a reason that covers two cases follows the situation", {
  "a restart that nobody has started": [
    { pods: group({ pending: ["back_log"] }) },
    /Action needed: RestartNeeded/,
  ],
  "agents that have not reported yet": [
    { pods: [0, 1, 2].map((one) => aPod(one)) },
    /^It is unknown whether writes work\. No action needed yet/,
  ],
  "a stopped standby": [
    { spec: { ...state("a standby that follows").spec, stopped: true }, pods: [], minutes: 900 },
    /^No writes, because it is stopped\. No action needed\.$/,
  ],
  "a member that its peers cannot reach": [
    { edit: ({ status }) => status!.warnings = [{ reason: "MemberUnreachable", message: "port" }] },
    /^Writes may fail\. Action needed: MemberUnreachable/,
  ],
  "an agent that cannot report": [
    { pods: group({ refusal: { podUid: "u", error: "denied" } }, 1) },
    /^Writes may fail\. Action needed: NoReport/,
  ],
});

const DAMAGE = { findings: [{ reason: "PagesDamaged", message: "a bad page" }] };
const hungAgent = (name: string): Stage => ({
  edit: ({ status }) =>
    status!.warnings = [{
      reason: "NoReport",
      message: "it hangs",
      members: [name],
      since: ago(1),
    }],
});

check("what repairs itself asks for no action", {
  "a damaged member": [{ pods: group(DAMAGE, 1) }, /No action needed yet; wait: PagesDamaged/],
  "one that stays damaged": [{ pods: group(DAMAGE, 1), minutes: 20 }, /Action needed: Pages/],
  "three damaged members": [
    { pods: [0, 1, 2].map((one) => anOnlinePod(one, 3, DAMAGE)) },
    /Action needed: PagesDamaged/,
  ],
  "a plan that leaves out a restarting member": [{
    ...lostQuorum,
    minutes: 1,
    pods: [lostQuorum.pods![0]!, ...[1, 2].map((one) => waitingPod(one, "ServerDown", "down"))],
  }, /^Writes fail\. No action needed yet/],
  "a secondary's hung agent": [hungAgent("main-1"), /^Writes work\. No action needed yet/],
  "the primary's hung agent": [hungAgent("main-0"), /^Writes may fail\. No action needed yet/],
});

const rename = (type: string) => ({ status }: Cluster): void => {
  status!.conditions!.find((one) => one.type === type)!.reason = "Novel";
};

check("a reason of a newer operator needs action", {
  "a warning": [
    { edit: ({ status }) => status!.warnings = [{ reason: "Novel", message: "look here" }] },
    /^Writes may fail\. Action needed: Novel/,
  ],
  "of Ready": [{ edit: rename("Ready") }, /^Writes may fail\. Action needed: Novel/],
  "of Available": [{ edit: rename("Available") }, /^It is unknown .* Action needed: Novel/],
});

const OUTDATED = /^It is unknown whether writes work\. Action needed if .*: StatusOutdated/;
const waiting = { reason: "DiskFull", message: "full", since: ago(1) } as const;

check("a stale status is not trusted", {
  "an unready Pod": [{ evidence: { pods: group().with(1, aPod(1)) } }, OUTDATED],
  "a missing Pod": [{ evidence: { pods: group().slice(1) } }, OUTDATED],
  "a disk that has filled": [{ evidence: { pods: group({ waiting }) } }, OUTDATED],
  "a lost quorum": [{ evidence: { pods: group({ quorum: false }) } }, OUTDATED],
  "a primary that is now read-only": [{ evidence: { pods: group({ readOnly: true }) } }, OUTDATED],
  "a changed role": [
    { evidence: { pods: group().with(0, anOnlinePod(0, 3, { role: "secondary" })) } },
    OUTDATED,
  ],
  "a newer spec": [
    { edit: (cluster) => Object.assign(cluster.metadata, { generation: 3 }) },
    /^Writes work\. Action needed if .*: StatusOutdated/,
  ],
  "a stopped operator, and Pods that cannot be read": [
    { evidence: { pods: undefined, leases: [leaseRenewed(3)] } },
    /^It is unknown .* OperatorDown\. Not checked: Pods\.$/,
  ],
  "the Lease of an earlier installation": [
    { evidence: { leases: [leaseRenewed(900), leaseRenewed(0)] } },
    /No action needed\.$/,
  ],
  "no permission for Leases": [{ evidence: { leases: undefined } }, /Not checked: operator\.$/],
});

const annotated = (name: string, value: string, more: object = {}) => (cluster: Cluster): void => {
  Object.assign(cluster.metadata, { annotations: { [name]: value } });
  Object.assign(cluster.status!, more);
};
const differing = state("a secondary with differing data");
const plans = [{ hash: "abc", action: "Reclone", seed: "", members: [] }];
const recovery = { plan: "abc", action: "Reclone", instance: "main-2", at: ago(30) };
const approving = (hash: string, status: object): Stage => ({
  ...differing,
  edit: annotated(APPROVE_PLAN_ANNOTATION, hash, status),
});
const moving = (minutes: number): Stage => ({
  edit: annotated(MOVING_VOLUMES_ANNOTATION, ago(minutes), {
    warnings: [{ reason: "VolumeMovePending", message: "run it", since: ago(600) }],
  }),
});

check("a remedy that has begun is not asked for again", {
  "an approved plan": [approving("abc", { plans }), /wait: DataDiffers\.$/],
  "a running plan": [approving("abc", { recovery }), /wait: DataDiffers\.$/],
  "another plan": [approving("old", { plans }), /Action needed: a plan to approve, DataDiffers/],
  "a finished plan": [
    approving("abc", { recovery: { ...recovery, completedAt: ago(1) } }),
    /Action needed: DataDiffers/,
  ],
  "a running move": [moving(1), /wait: VolumeMovePending\.$/],
  "an interrupted move": [moving(4), /Action needed: VolumeMovePending/],
});

t.test("an approved plan neither stalls the Cluster nor is offered again", async (t) => {
  t.notMatch(
    renderStaged(approving("abc", { plans })).split("Recent Events")[0],
    /Approve|plan approve/,
  );
  const plan = { hash: "abc", action: "RestartGroup" as const, seed: "main-0", members: [] };
  const offering = [waitingPod(0, "CompleteOutage", "", { plan })];
  const stalled = (hash: string): string => {
    const metadata = { ...healthy.metadata, annotations: { [APPROVE_PLAN_ANNOTATION]: hash } };
    return verdict(statusOf(offering, { ...healthy, metadata }), "Stalled");
  };
  t.strictSame([stalled("old"), stalled("abc")], ["True CompleteOutage", "False AsExpected"]);
});
