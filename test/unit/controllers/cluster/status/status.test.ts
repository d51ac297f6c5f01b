// The status of a Cluster in each situation: instances from reports and Pods, conditions, columns.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import {
  CLUSTER_CONDITION_REASONS,
  CLUSTER_CONDITION_TYPES,
} from "../../../../../src/api/conditions.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  deriveClusterStatus,
  differsFromStoredStatus,
} from "../../../../../src/controllers/cluster/status/status.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";

function statusOf(cluster: Cluster, pods: readonly Pod[], failure?: string) {
  const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods });
  const plan = planCluster(snapshot, OPTIONS);
  return deriveClusterStatus({ snapshot, plan, now: NOW, ...(failure && { failure }) });
}

/** `True AllMembersOnline` of each condition type. */
function verdicts(status: ReturnType<typeof statusOf>): Record<string, string> {
  return Object.fromEntries(
    status.conditions.map((one) => [one.type, `${one.status} ${one.reason}`]),
  );
}

const online = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));
const established = bootstrapped({
  instances: [0, 1, 2].map((ordinal) => ({ name: `main-${ordinal}`, ordinal, state: "Online" })),
});
const waiting = (
  reason: "Diverged" | "WaitingForLease" | "DiskFull" | "CompleteOutage",
  message = "text",
  ageMs = 0,
) => ({
  state: "Offline" as const,
  waiting: { reason, message, since: new Date(NOW - ageMs).toISOString() },
});

const adding = { type: "add-instance", since: "", attempt: 1 };

type Row = {
  readonly name: string;
  readonly cluster?: Cluster;
  readonly pods: readonly Pod[];
  readonly failure?: string;
  readonly conditions: Record<string, string>;
  readonly status?: Record<string, unknown>;
  readonly message?: RegExp;
};

const rows: Row[] = [
  {
    name: "all members ONLINE",
    cluster: aCluster(DATA_VOLUME, bootstrapped()),
    pods: online,
    conditions: {
      Ready: "True AllMembersOnline",
      Available: "True PrimaryOnline",
      Progressing: "False Stable",
      Degraded: "False AsExpected",
      Upgradeable: "True AsExpected",
    },
    status: {
      members: 3,
      onlineMembers: 3,
      membersSummary: "3/3",
      primary: "main-0",
      version: "9.7.4",
      image: "registry.example/mysql-server:9.7.4",
      labelSelector: "v1alpha1.mysql.oracle.com/cluster=main",
      observedGeneration: 2,
    },
  },
  {
    name: "nothing has started yet",
    cluster: aCluster(DATA_VOLUME),
    pods: [],
    conditions: {
      Ready: "False Creating",
      Available: "False NoGroup",
      Progressing: "True Creating",
      Degraded: "False AsExpected",
    },
    status: { membersSummary: "0/3", primary: undefined },
    message: /^0 of 3 members are ONLINE\. main-0 is Down,.*main-0: its Pod does not exist/,
  },
  {
    name: "an unschedulable Pod is reported with the scheduler's message",
    pods: [aPod(0, {
      conditions: [{
        type: "PodScheduled",
        status: "False",
        reason: "Unschedulable",
        message: "0/1 nodes are available",
      }],
    })],
    cluster: aCluster({ members: 1 }),
    conditions: { Ready: "False PodPending", Degraded: "False SingleMember" },
    message: /Unschedulable: 0\/1 nodes are available/,
  },
  {
    name: "an image pull failure is reported",
    pods: [aPod(0, { containers: { state: { waiting: { reason: "ImagePullBackOff" } } } })],
    cluster: aCluster({ ...DATA_VOLUME, members: 1 }),
    conditions: { Ready: "False PodPending", Degraded: "False SingleMember" },
    message: /container agent is waiting: ImagePullBackOff/,
  },
  {
    name: "the group runs and the others join",
    cluster: aCluster(DATA_VOLUME, bootstrapped()),
    pods: [
      anOnlinePod(0, 1),
      aPod(1, { report: { state: "Recovering", hasData: false } }),
      aPod(2, { report: { ...waiting("WaitingForLease"), hasData: false } }),
    ],
    conditions: {
      Ready: "False Joining",
      Available: "True PrimaryOnline",
      Progressing: "True Joining",
      Degraded: "False AsExpected",
    },
    message: /main-2 is Offline \(WaitingForLease\).*main-2: WaitingForLease: text/,
  },
  {
    name: "new members that have data but are not ONLINE yet are not counted as lost",
    cluster: aCluster(DATA_VOLUME, bootstrapped()),
    pods: [
      anOnlinePod(0, 2),
      aPod(1, { report: { state: "Online" }, readySince: "2026-01-01T11:00:00Z" }),
      aPod(2, { report: { state: "Down", action: adding } }),
    ],
    conditions: {
      Ready: "False Joining",
      Progressing: "True Joining",
      Degraded: "False AsExpected",
    },
  },
  {
    name: "a member was lost and comes back",
    cluster: aCluster({}, established),
    pods: [...online.slice(0, 2), aPod(2, { report: { state: "Down" } })],
    conditions: {
      Ready: "False MembersNotOnline",
      Available: "True PrimaryOnline",
      Progressing: "True Rejoining",
      Degraded: "True MemberDown",
    },
  },
  {
    name: "a replaced Pod counts as lost before its agent has reported",
    cluster: aCluster({}, established),
    pods: [...online.slice(0, 2), aPod(2)],
    conditions: { Ready: "False MembersNotOnline", Degraded: "True MemberDown" },
    message: /main-2 is Starting;.*main-2: its agent has not reported yet/,
  },
  {
    name: "the reboot after a stop is progress",
    cluster: aCluster({}, { ...established, stopped: "2026-01-01T00:00:00Z" }),
    pods: [aPod(0, { report: waiting("CompleteOutage", "main-1 is missing") }), aPod(1), aPod(2)],
    conditions: { Ready: "False CompleteOutage", Reconciling: "True Rejoining" },
  },
  {
    name: "a reboot after a stop that has waited for five minutes is no progress",
    cluster: aCluster({}, { ...established, stopped: "2026-01-01T00:00:00Z" }),
    pods: [aPod(0, { report: waiting("CompleteOutage", "text", 300_000) }), aPod(1), aPod(2)],
    conditions: { Ready: "False CompleteOutage", Reconciling: "False CompleteOutage" },
  },
  {
    name: "a member that cannot return after a stop",
    cluster: aCluster({}, { ...established, stopped: "2026-01-01T00:00:00Z" }),
    pods: [...online.slice(0, 2), aPod(2, { report: waiting("Diverged", "has 1 transaction") })],
    conditions: { Ready: "False Diverged", Degraded: "True Diverged" },
  },
  {
    name: "diverged data needs the user",
    cluster: aCluster({}, established),
    pods: [...online.slice(0, 2), aPod(2, { report: waiting("Diverged", "has 1 transaction") })],
    conditions: {
      Ready: "False Diverged",
      Available: "True PrimaryOnline",
      Progressing: "False Diverged",
      Degraded: "True Diverged",
    },
    message: /Diverged: has 1 transaction/,
  },
  {
    name: "without quorum, the Cluster is unavailable",
    cluster: aCluster({}, established),
    pods: online.map((_, ordinal) => anOnlinePod(ordinal, 3, { quorum: false })),
    conditions: { Ready: "False MembersNotOnline", Available: "False NoPrimary" },
    status: { onlineMembers: 0, primary: undefined },
    message: /main-0 is Unreachable,.*main-0: the member is cut off from the majority of the group/,
  },
  {
    name: "a primary with a full disk is ONLINE but unavailable",
    cluster: aCluster({}, established),
    pods: [anOnlinePod(0, 3, { ...waiting("DiskFull"), state: "Online" }), ...online.slice(1)],
    conditions: {
      Ready: "False DiskFull",
      Available: "False DiskFull",
      Progressing: "False DiskFull",
      Degraded: "True DiskFull",
    },
    status: { onlineMembers: 3, primary: "main-0" },
    message: /main-0 is Online \(DiskFull\).*main-0: DiskFull: text/,
  },
  {
    name: "the primary was made read-only",
    cluster: aCluster({}, established),
    pods: [anOnlinePod(0, 3, { readOnly: true }), ...online.slice(1)],
    conditions: { Ready: "False NoPrimary", Available: "False NoPrimary" },
    status: { onlineMembers: 3, primary: "main-0" },
    message:
      /main-0 is Online \(read-only\).*the primary rejects writes .* backlog.* Only if you .* = OFF/,
  },
  {
    name: "all members are ONLINE, and none of them is a primary",
    cluster: aCluster({}, established),
    pods: [anOnlinePod(0, 3, { role: "secondary" }), ...online.slice(1)],
    conditions: { Ready: "False NoPrimary", Available: "False NoPrimary" },
    message: /3 of 3 members are ONLINE\. No member is an ONLINE primary that accepts writes/,
  },
  {
    name: "one of several primaries is read-only",
    cluster: aCluster({ multiPrimary: true }, bootstrapped()),
    pods: [0, 1, 2].map((ordinal) =>
      anOnlinePod(ordinal, 3, { role: "primary", readOnly: ordinal === 1 })
    ),
    conditions: { Ready: "True AllMembersOnline", Available: "True PrimaryOnline" },
    message: /main-1 is Online \(read-only\).*main-1: the primary rejects writes/,
  },
  {
    name: "a table without a primary key is reported while the group is healthy",
    cluster: aCluster(DATA_VOLUME, bootstrapped()),
    pods: [anOnlinePod(0, 3, { obstacles: ["tables without a primary key: shop.log"] })],
    conditions: { Degraded: "False RestartObstacle" },
  },
  {
    name: "an account that the next series does not support blocks upgrades",
    cluster: aCluster(DATA_VOLUME, bootstrapped()),
    pods: [anOnlinePod(0, 3, { upgradeObstacles: ["app"] }), ...online.slice(1)],
    conditions: { Ready: "True AllMembersOnline", Upgradeable: "False UpgradeObstacle" },
  },
  {
    name: "a group exists, but no mysqld starts",
    cluster: aCluster(DATA_VOLUME, bootstrapped()),
    pods: [],
    conditions: { Upgradeable: "False MembersNotOnline" },
  },
  {
    name: "members run two versions",
    cluster: aCluster({}, bootstrapped()),
    pods: [...online.slice(0, 2), anOnlinePod(2, 3, { serverVersion: "9.7.5" })],
    conditions: { Ready: "True AllMembersOnline", Upgradeable: "False MixedVersions" },
    status: { version: "mixed" },
  },
  {
    name: "in multi-primary, every member is listed as primary",
    cluster: aCluster({ multiPrimary: true }, bootstrapped()),
    pods: [0, 1, 2].map((ordinal) => anOnlinePod(ordinal, 3, { role: "primary" })),
    conditions: { Available: "True PrimaryOnline" },
    status: { primary: "main-0,main-1,main-2" },
  },
  {
    name: "an even number of members is reported",
    cluster: aCluster({ ...DATA_VOLUME, members: 2 }, bootstrapped()),
    pods: [anOnlinePod(0, 2), anOnlinePod(1, 2)],
    conditions: { Ready: "True AllMembersOnline", Degraded: "False EvenMembers" },
  },
  {
    name: "paused with everything ONLINE",
    cluster: aCluster({ paused: true }, bootstrapped()),
    pods: online,
    conditions: { Ready: "True Paused", Progressing: "False Paused" },
  },
  {
    name: "a spec that is not valid keeps the rest of the status",
    cluster: aCluster({ members: 99 }, bootstrapped()),
    pods: online,
    conditions: { Ready: "False InvalidSpec", Available: "True PrimaryOnline" },
    status: { members: 3, onlineMembers: 3 },
  },
  {
    name: "a write that failed",
    cluster: aCluster({}, bootstrapped()),
    pods: online,
    failure: "Cannot apply Service db/main: 500",
    conditions: { Ready: "False ReconcileFailed", Progressing: "True ReconcileFailed" },
    message: /Cannot apply Service/,
  },
];

for (const { name, cluster = aCluster({}, bootstrapped()), pods, ...row } of rows) {
  t.test(`deriveClusterStatus(): ${name}`, async (t) => {
    const status = statusOf(cluster, pods, row.failure);
    t.match(verdicts(status), row.conditions);
    for (const [field, expected] of Object.entries(row.status ?? {})) {
      t.equal(status[field as keyof typeof status], expected, field);
    }
    if (row.message) t.match(explainCondition(status, "Ready"), row.message);
    const types = Object.keys(CLUSTER_CONDITION_TYPES).filter((type) =>
      type !== "Replicating" && type !== "Warning"
    );
    t.strictSame(status.conditions.map(({ type }) => type), types);
    for (const { reason, observedGeneration } of status.conditions) {
      t.ok(reason in CLUSTER_CONDITION_REASONS, reason);
      t.equal(observedGeneration, 2);
    }
    const written = { ...cluster, status: { ...cluster.status, ...status } };
    t.notOk(
      differsFromStoredStatus(written, statusOf(written, pods, row.failure)),
      "no further write once it is stored",
    );
  });
}

t.test("deriveClusterStatus() keeps timestamps while nothing changes", async (t) => {
  const first = statusOf(aCluster({}, bootstrapped()), online);
  const cluster = aCluster({}, bootstrapped(first));
  t.notOk(
    differsFromStoredStatus(cluster, statusOf(cluster, online)),
    "the same facts, the same status",
  );
  const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods: online });
  const plan = planCluster(snapshot, OPTIONS);
  const later = deriveClusterStatus({ snapshot, plan, now: NOW + 60_000 });
  t.notOk(differsFromStoredStatus(cluster, later), "also later");
  const lost = deriveClusterStatus({
    snapshot: { ...snapshot, pods: online.slice(0, 2) },
    plan,
    now: NOW + 60_000,
  });
  t.ok(differsFromStoredStatus(cluster, lost));
  t.equal(lost.conditions[0]?.lastTransitionTime, "2026-01-02T03:05:05Z");
  t.equal(lost.instances?.[0]?.since, "2026-01-02T03:04:05Z");
  t.equal(lost.instances?.[2]?.since, "2026-01-02T03:05:05Z");
  t.notOk("bootstrap" in lost, "the agents' field is never sent");
});
