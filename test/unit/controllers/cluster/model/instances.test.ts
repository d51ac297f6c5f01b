import t from "tap";
import {
  buildInstanceStatus,
  deriveInstances,
} from "../../../../../src/controllers/cluster/model/instances.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import { aMember, anOnlinePod, aPod, aSnapshot, NOW } from "../builders.ts";

const full = { reason: "DiskFull", message: "text", since: "" } as const;
const notReady = { type: "Ready", status: "False", lastTransitionTime: "2026-01-02T03:04:05Z" };

t.test("an instance shows its wait reason only while its agent's report is valid", (t) => {
  const waiting = anOnlinePod(0, 3, { waiting: full });
  const lost = anOnlinePod(1, 3, { waiting: full });
  const pods: Pod[] = [
    waiting,
    { ...lost, status: { ...lost.status, conditions: [notReady] } },
    anOnlinePod(2),
  ];
  const reasons = deriveInstances("main", 3, aSnapshot({ pods }))
    .map((instance) => buildInstanceStatus(instance, undefined, NOW))
    .map(({ state, waiting }) => ({ state, waiting }));
  t.strictSame(reasons, [
    { state: "Online", waiting: "DiskFull" },
    { state: "Unknown", waiting: undefined },
    { state: "Online", waiting: undefined },
  ]);
  t.end();
});

t.test("a member that leaves because its Pod stops is not reported as expelled", async (t) => {
  const waiting = { reason: "WaitingForView", message: "expelled", since: "" } as const;
  const pod = anOnlinePod(0, 3, { waiting, viewId: "1:3" });
  const pods = [
    { ...pod, metadata: { ...pod.metadata, deletionTimestamp: "2026-01-01T12:00:00Z" } },
    anOnlinePod(1, 3, { viewId: "1:4", members: [] }),
  ];
  t.equal(deriveInstances("main", 2, aSnapshot({ pods }))[0]?.message, "its Pod is stopping");
});

t.test("a symptom does not hide the agent's wait reason", async (t) => {
  const waiting = { reason: "DiskStalled", message: "writes hang", since: "" } as const;
  const messageOf = (...pods: Pod[]) =>
    deriveInstances("main", pods.length, aSnapshot({ pods }))[0]?.message;
  t.equal(
    messageOf(anOnlinePod(0, 3, { waiting, quorum: false })),
    "DiskStalled: writes hang; the member is cut off from the majority of the group",
  );
  t.equal(
    messageOf(
      anOnlinePod(0, 3, { waiting, viewId: "1:3" }),
      anOnlinePod(1, 3, { viewId: "1:4", members: [] }),
    ),
    "DiskStalled: writes hang; main-1 sees it outside the group",
  );
  t.equal(
    messageOf(aPod(0, {
      report: { waiting, observedAt: "2026-01-01T12:00:00Z" },
      readySince: "2026-01-01T11:00:00Z",
    })),
    "DiskStalled: writes hang; the member is in the group; its Pod is not Ready yet",
  );
});

type InstanceRow = {
  readonly name: string;
  readonly pods: readonly Pod[];
  readonly states: string[];
};
const said = { observedAt: "2026-01-01T12:00:00Z", role: "primary" as const };

const instanceRows: InstanceRow[] = [
  {
    name: "reported Online after its Pod became unready: the probe has not run yet",
    pods: [aPod(0, { report: said, readySince: "2026-01-01T11:00:00Z" })],
    states: ["Recovering"],
  },
  {
    name: "reported Online before its Pod became unready: the agent is dead",
    pods: [aPod(0, { report: said, readySince: "2026-01-01T13:00:00Z" })],
    states: ["Unknown"],
  },
  {
    name: "reported Online, and only one of two probes has passed",
    pods: [aPod(0, {
      report: said,
      readySince: "2026-01-01T11:00:00Z",
      containers: { ready: true },
      agent: { ready: false },
    })],
    states: ["Recovering"],
  },
  {
    name: "its containers were last ready but the Pod is not: the node is lost",
    pods: [aPod(0, {
      report: said,
      readySince: "2026-01-01T11:00:00Z",
      containers: { ready: true },
    })],
    states: ["Unknown"],
  },
  {
    name: "the agent is not running: its report is stale",
    pods: [aPod(0, {
      report: { state: "Recovering" },
      agent: { state: { waiting: { reason: "CrashLoopBackOff" } } },
    })],
    states: ["Unknown"],
  },
  {
    name: "a malformed report",
    pods: [{
      ...aPod(0),
      metadata: { ...aPod(0).metadata, annotations: { "mysql.oracle.com/instance": "{" } },
    }],
    states: ["Starting"],
  },
  {
    name: "peers see it as unreachable: a lost node that Kubernetes has not noticed yet",
    pods: [
      anOnlinePod(0),
      anOnlinePod(1, 3, { role: "primary", members: [aMember(0, "UNREACHABLE"), aMember(1)] }),
    ],
    states: ["Unreachable", "Online"],
  },
  {
    name: "peers have expelled it in a later view",
    pods: [anOnlinePod(0), anOnlinePod(1, 3, { viewId: "1:4", members: [aMember(1)] })],
    states: ["Unreachable", "Online"],
  },
  {
    name: "peers with an earlier view have not seen it join yet",
    pods: [anOnlinePod(0, 1), anOnlinePod(1, 2)],
    states: ["Online", "Online"],
  },
  {
    name: "views from two starts of the group are not compared, because clocks may be wrong",
    pods: [anOnlinePod(0, 9), anOnlinePod(1, 1, { viewId: "2:1", members: [aMember(1)] })],
    states: ["Online", "Online"],
  },
];

for (const { name, pods, states } of instanceRows) {
  t.test(`instance state: ${name}`, async (t) => {
    const instances = deriveInstances("main", pods.length, aSnapshot({ pods }))
      .map((instance) => buildInstanceStatus(instance, undefined, NOW));
    t.strictSame(instances.map(({ state }) => state), states);
    for (const { state, role } of instances) {
      if (state !== "Online") t.equal(role, undefined, "no role unless Online");
    }
  });
}

t.test("a damaged member that is down shows the damage instead of the crash", async (t) => {
  const crashed = { terminated: { exitCode: 2, reason: "Error", message: "Assertion failure" } };
  const messageWith = (findings: { reason: string; message: string }[]) => {
    const pod = aPod(0, {
      report: { state: "Down", findings },
      containers: { state: { waiting: { reason: "CrashLoopBackOff" } }, lastState: crashed },
      agent: { state: { running: {} }, lastState: {} },
    });
    return deriveInstances("main", 1, aSnapshot({ pods: [pod] }))[0]?.message;
  };
  t.match(messageWith([]), /Assertion failure/);
  t.equal(messageWith([{ reason: "PagesDamaged", message: "a bad page" }]), "a bad page");
});

t.test("a crash after a time in service is not a failure to start", async (t) => {
  const problemAfter = (finishedAt: string) => {
    const terminated = { exitCode: 2, startedAt: "2027-01-01T00:00:00Z", finishedAt };
    const pod = aPod(0, {
      report: { state: "Down" },
      containers: { state: { waiting: { reason: "CrashLoopBackOff" } }, lastState: { terminated } },
      agent: { state: { running: {} }, lastState: {} },
    });
    return deriveInstances("main", 1, aSnapshot({ pods: [pod] }))[0];
  };
  t.match(problemAfter("2027-01-01T00:00:05Z"), { problem: /exited with code 2/ });
  const crashed = problemAfter("2027-01-01T00:05:00Z");
  t.equal(crashed?.problem, undefined);
  t.match(crashed?.message, /exited with code 2/);
});
