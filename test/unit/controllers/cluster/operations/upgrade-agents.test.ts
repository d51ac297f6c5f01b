// In-place agent upgrade: whose agent is replaced next, and what blocks it.

import t from "tap";
import { deriveInstances } from "../../../../../src/controllers/cluster/model/instances.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import {
  AGENT_BEFORE_UPGRADE_ANNOTATION,
  AGENT_IMAGE_ANNOTATION,
  HASH_WITHOUT_MYSQLD_ANNOTATION,
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
  REPLACED_AGENT_ID_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { podSpecHash } from "../../../../../src/controllers/cluster/render/pod-spec-hash.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  OPTIONS,
  SETTINGS,
} from "../builders.ts";

const OLD = "registry.example/mysql-operator:0";
const NEW = SETTINGS.agentImage;

/** With an agent of this image, which runs in this container. */
function withAgent(
  pod: Pod,
  image: string,
  { runs = "c1", exchanged = "", named = image, from = "" } = {},
): Pod {
  const parsed = aSnapshot({ cluster: aCluster(DATA_VOLUME) }).parsed;
  if (!parsed.ok) throw new Error("not valid");
  const annotations = {
    ...pod.metadata.annotations,
    [POD_SPEC_HASH_ANNOTATION]: podSpecHash(parsed.spec),
    [HASH_WITHOUT_RESOURCES_ANNOTATION]: podSpecHash(parsed.spec, "resources"),
    [HASH_WITHOUT_MYSQLD_ANNOTATION]: podSpecHash(parsed.spec, "mysqld"),
    ...(exchanged && { [REPLACED_AGENT_ID_ANNOTATION]: exchanged }),
    [AGENT_IMAGE_ANNOTATION]: named,
    ...(from && { [AGENT_BEFORE_UPGRADE_ANNOTATION]: from }),
  };
  const initContainers = [
    { name: "config", image },
    { name: "agent", image, restartPolicy: "Always", args: ["agent", "run"] },
  ];
  const [status] = pod.status?.initContainerStatuses ?? [];
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations },
    spec: { ...pod.spec, initContainers },
    status: { ...pod.status, initContainerStatuses: [{ ...status!, containerID: runs }] },
  };
}

const online = (ordinal: number, image: string, how = {}) =>
  withAgent(anOnlinePod(ordinal), image, how);

const BROKEN = aPod(2, { agent: { state: { waiting: { reason: "ErrImagePull" } } } });
/** The kubelet has stopped the old container, and cannot pull the new image. */
const STOPPED = withAgent(
  aPod(2, { report: {}, agent: { ready: false, state: { terminated: { exitCode: 0 } } } }),
  OLD,
  { exchanged: "c1", named: OLD, from: `c1 ${NEW}` },
);

t.test("the status names the image that a stopped agent waits for", async (t) => {
  const instances = deriveInstances("main", 3, aSnapshot({ pods: [STOPPED] }));
  t.match(instances[2], {
    state: "Unknown",
    message: new RegExp(`image ${OLD} starts.*push it or correct`),
  });
});

type Row = {
  readonly name: string;
  readonly pods: readonly Pod[];
  readonly members?: number;
  readonly wish?: string;
  readonly multiPrimary?: boolean;
  /** Whose agent is replaced, or who becomes the primary. */
  readonly next?: RegExp;
};

const rows: Row[] = [
  { name: "all agents are of this version", pods: [0, 1, 2].map((n) => online(n, NEW)) },
  {
    name: "the last secondary is first",
    pods: [0, 1, 2].map((n) => online(n, OLD)),
    next: /^main-2's agent is upgraded to .*:1 without restarting mysqld$/,
  },
  {
    name: "waits until the kubelet has stopped the old agent",
    pods: [online(0, OLD), online(1, OLD), online(2, NEW, { exchanged: "c1" })],
  },
  {
    name: "continues with the next member once the new agent runs",
    pods: [online(0, OLD), online(1, OLD), online(2, NEW, { runs: "c2", exchanged: "c1" })],
    next: /^main-1's agent /,
  },
  {
    name: "an agent that does not start is replaced once the operator's image is corrected",
    pods: [online(0, NEW), online(1, NEW), withAgent(BROKEN, OLD)],
    next: /^main-2's agent /,
  },
  {
    name: "an agent that stopped for an image that cannot be pulled gets the corrected one",
    pods: [online(0, NEW), online(1, NEW), STOPPED],
    next: /^main-2's agent /,
  },
  {
    name: "admission has rewritten the image in the Pods",
    pods: [0, 1, 2].map((n) => online(n, `mirror/${NEW}`, { named: NEW })),
  },
  {
    name: "admission has turned the new image into the old one, so nothing restarts",
    pods: [
      online(0, OLD),
      online(1, OLD),
      online(2, "pinned", { named: NEW, exchanged: "c1", from: "c1 pinned" }),
    ],
    next: /^main-1's agent /,
  },
  {
    name: "waits while a member is not ONLINE",
    pods: [online(0, OLD), withAgent(aPod(1), OLD), online(2, OLD)],
  },
  { name: "waits while a member has no Pod", pods: [online(0, OLD), online(2, OLD)] },
  {
    name: "a switchover precedes the upgrade of the primary's agent",
    pods: [online(0, OLD), online(1, NEW), online(2, NEW)],
    next: /^the primary's agent is upgraded next: switching over to main-1$/,
  },
  {
    name: "the switchover passes over an unfit member",
    pods: [
      online(0, OLD),
      withAgent(anOnlinePod(1, 3, { gtidNumbering: "unchecked" }), NEW),
      online(2, NEW),
    ],
    next: /switching over to main-2$/,
  },
  {
    name: "the switchover passes over a lagging member",
    pods: [
      online(0, OLD),
      withAgent(anOnlinePod(1, 3, { findings: [{ reason: "MemberLagging", message: "" }] }), NEW),
      online(2, NEW),
    ],
    next: /switching over to main-2$/,
  },
  {
    name: "waits while the user's switchover request is pending",
    pods: [online(0, OLD), online(1, NEW), online(2, NEW)],
    wish: "main-2",
  },
  {
    name: "multi-primary needs no switchover",
    multiPrimary: true,
    pods: [0, 1, 2].map((n) =>
      withAgent(anOnlinePod(n, 3, { role: "primary" }), n === 0 ? OLD : NEW)
    ),
    next: /^main-0's agent /,
  },
  {
    name: "waits while the old primary still reports itself as primary",
    pods: [0, 1, 2].map((n) =>
      withAgent(anOnlinePod(n, 3, { role: n < 2 ? "primary" : "secondary" }), n === 0 ? OLD : NEW)
    ),
  },
  {
    name: "a single member keeps its agent",
    members: 1,
    pods: [withAgent(anOnlinePod(0, 1), OLD)],
  },
];

for (const { name, pods, members = 3, multiPrimary = false, wish, next } of rows) {
  t.test(`agent upgrade: ${name}`, async (t) => {
    const cluster = aCluster({ ...DATA_VOLUME, members, multiPrimary }, bootstrapped());
    if (wish) cluster.metadata.annotations = { [SET_PRIMARY_ANNOTATION]: wish };
    const live = liveObjects(aCluster({ ...DATA_VOLUME, members, multiPrimary }, bootstrapped()));
    const { actions } = planCluster(aSnapshot({ cluster, live, pods }), OPTIONS);
    t.same(actions.filter(({ type }) => type !== "patch"), []);
    t.equal(actions.length, next === undefined ? 0 : 1, "one at a time");
    if (next === undefined) return;
    t.match(actions[0]?.reason, next);
    if (actions[0]?.object.kind !== "Pod") return;
    const { initContainers } = actions[0].body?.spec as Pod["spec"];
    t.match(initContainers, [
      { name: "config", image: OLD },
      { name: "agent", image: NEW, args: ["agent", "run"] },
    ], "only the agent's image changes");
  });
}

t.test("Pods of an earlier version that have the admitted image are only annotated", async (t) => {
  const cluster = aCluster(DATA_VOLUME, bootstrapped());
  const admittedAgentImage = `mirror/${NEW}`;
  const pods = [0, 1, 2].map((n) => online(n, admittedAgentImage));
  const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods, admittedAgentImage });
  const parts = planCluster(snapshot, OPTIONS).actions.map(({ body }) => Object.keys(body ?? {}));
  t.strictSame(parts, [["metadata"], ["metadata"], ["metadata"]]);
});
