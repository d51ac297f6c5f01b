// Stopping all members and starting them again: how many Pods there are, and what the status says.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  onEmptyDir,
  OPTIONS,
} from "../builders.ts";

type Row = {
  readonly name: string;
  readonly spec?: Cluster["spec"] & object;
  readonly status?: Cluster["status"];
  /** The live StatefulSet's replicas. */
  readonly replicas: number;
  readonly pods: readonly Pod[];
  /** The desired StatefulSet's replicas. */
  readonly next: number;
  readonly ready: RegExp;
};

const STOPPED = { ...DATA_VOLUME, stopped: true };
const three = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));
const since = "2026-01-01T00:00:00Z";

const rows: Row[] = [
  {
    name: "all members but the first stop",
    replicas: 3,
    pods: three,
    next: 1,
    ready: /^False Stopped: spec\.stopped is set: stopping the other members first, then main-0/,
  },
  {
    name: "no member stops until the first is ONLINE",
    replicas: 3,
    pods: [aPod(0, { report: { state: "Recovering" } }), ...three.slice(1)],
    next: 3,
    ready: /^False Stopped: .*waiting for main-0 to be ONLINE/,
  },
  {
    name: "the first member waits for the others to stop",
    replicas: 1,
    pods: [anOnlinePod(0, 2), aPod(1, { leaving: true })],
    next: 1,
    ready: /^False Stopped: /,
  },
  {
    name: "the stop continues after the first member has crashed",
    replicas: 1,
    pods: [aPod(0, { report: { state: "Down" } }), aPod(1, { leaving: true })],
    next: 1,
    ready: /^False Stopped: /,
  },
  {
    name: "the first member stops last",
    replicas: 1,
    pods: [anOnlinePod(0, 1)],
    next: 0,
    ready: /^False Stopped: .*stopping main-0;/,
  },
  {
    name: "no member is left running",
    replicas: 0,
    pods: [],
    next: 0,
    ready: /^False Stopped: .*no member is running; volumes, Services and Secrets are kept$/,
  },
  {
    name: "before the group exists, all members stop at once",
    status: {},
    replicas: 3,
    pods: [aPod(0), aPod(1), aPod(2)],
    next: 0,
    ready: /^False Stopped: /,
  },
  {
    name: "paused takes precedence over stopped",
    spec: { ...STOPPED, paused: true },
    replicas: 3,
    pods: three,
    next: 1,
    ready: /^True Paused: 3 of 3 members are ONLINE/,
  },
  {
    name: "a Cluster without Pods is scaled down at once",
    spec: { ...DATA_VOLUME, members: 1 },
    status: { members: 3 },
    replicas: 0,
    pods: [],
    next: 1,
    ready: /^False Creating: /,
  },
  {
    name: "a member without a volume prevents the stop",
    replicas: 3,
    pods: three.with(0, onEmptyDir(anOnlinePod(0))),
    next: 3,
    ready: /^False ChangeRefused: .*without volumes/,
  },
  {
    name: "all members start again",
    spec: DATA_VOLUME,
    status: bootstrapped({ members: 3, stopped: since }),
    replicas: 0,
    pods: [],
    next: 3,
    ready: /^False Rejoining: /,
  },
  {
    name: "surplus members start too, so that they can leave the group",
    spec: { ...DATA_VOLUME, members: 2 },
    status: bootstrapped({ members: 3, stopped: since }),
    replicas: 0,
    pods: [],
    next: 3,
    ready: /^False Rejoining: /,
  },
];

for (const { name, next, pods, ready, replicas, spec = STOPPED, status } of rows) {
  t.test(`stop and start: ${name}`, async (t) => {
    const cluster = aCluster(spec, status ?? bootstrapped({ members: 3 }));
    const live = liveObjects(aCluster({ ...spec, stopped: false }, cluster.status)).map((object) =>
      object.kind === "StatefulSet"
        ? { ...object, spec: { ...(object as StatefulSet).spec, replicas } }
        : object
    );
    const snapshot = aSnapshot({ cluster, live, pods });
    const plan = planCluster(snapshot, OPTIONS);
    t.equal(plan.effective?.statefulSet.spec.replicas, next);
    t.same(plan.actions.filter(({ type }) => type === "evict"), []);
    const { conditions } = deriveClusterStatus({ snapshot, plan, now: NOW });
    const found = conditions.find(({ type }) => type === "Ready");
    t.match(`${found?.status} ${found?.reason}: ${found?.message}`, ready);
  });
}

t.test("status.stopped keeps the time of the stop until all members are ONLINE again", async (t) => {
  const statusOf = (cluster: Cluster, pods: readonly Pod[]) => {
    const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods });
    return deriveClusterStatus({ snapshot, plan: planCluster(snapshot, OPTIONS), now: NOW });
  };
  t.equal(statusOf(aCluster(STOPPED, bootstrapped()), three).stopped, undefined);
  t.equal(statusOf(aCluster(STOPPED, bootstrapped()), []).stopped, "2026-01-02T03:04:05Z");
  const before = bootstrapped({ stopped: since });
  t.equal(statusOf(aCluster(STOPPED, before), []).stopped, since);
  t.equal(statusOf(aCluster(DATA_VOLUME, before), three.slice(0, 2)).stopped, since);
  t.equal(statusOf(aCluster(DATA_VOLUME, before), three).stopped, undefined);
});
