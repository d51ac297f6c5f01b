// The warning about agents whose version differs from the operator's.

import t from "tap";
import type { Pod } from "../../../../../src/api/kinds.ts";
import {
  AGENT_IMAGE_ANNOTATION,
  AGENT_REPLACED_AT_ANNOTATION,
  REPLACED_AGENT_ID_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import type { OperatorOwnedStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  bootstrapped,
  DATA_VOLUME,
  NOW,
  onEmptyDir,
  SETTINGS,
} from "../builders.ts";
import { eventsBetween, healthy, statusOf, verdict } from "./builders.ts";

type Agent = {
  readonly image: string;
  /** The version in the Pod's report, which was written at noon. */
  readonly version?: string;
  readonly startedAt?: string;
  /** The container whose image was changed. The running container is "running". */
  readonly replaced?: string;
};

const OLD: Agent = { image: "registry.example/mysql-operator:0", version: "0.6.0" };
const NEW: Agent = { image: SETTINGS.agentImage, version: SETTINGS.operatorVersion };
const WRONG: Agent = { ...NEW, version: "9.0.0" };
const STOPPING: Agent = { ...OLD, image: NEW.image, replaced: "running" };
const STARTED: Agent = { ...STOPPING, replaced: "gone", startedAt: "2026-01-01T13:00:00Z" };

function podsWith(agents: readonly Agent[], replacedAgoMs = 299_000): Pod[] {
  return agents.map(({ image, replaced, startedAt = "2026-01-01T11:00:00Z", version }, ordinal) => {
    const pod = anOnlinePod(ordinal, agents.length, { agentVersion: version });
    const annotations = {
      ...pod.metadata.annotations,
      [AGENT_IMAGE_ANNOTATION]: image,
      [AGENT_REPLACED_AT_ANNOTATION]: formatTime(NOW - replacedAgoMs),
      ...(replaced && { [REPLACED_AGENT_ID_ANNOTATION]: replaced }),
    };
    const initContainerStatuses = (pod.status?.initContainerStatuses ?? [])
      .map((status) => ({ ...status, containerID: "running", state: { running: { startedAt } } }));
    return {
      ...pod,
      metadata: { ...pod.metadata, annotations },
      spec: { ...pod.spec, initContainers: [{ name: "agent", image, restartPolicy: "Always" }] },
      status: { ...pod.status, initContainerStatuses },
    };
  });
}

const messagesOf = ({ warnings = [] }: OperatorOwnedStatus): string[] =>
  warnings.filter(({ reason }) => reason === "AgentVersionDiffers").map(({ message }) => message);

const rows: [string, Agent[], RegExp?][] = [
  ["all agents have the operator's version", [NEW, NEW, NEW]],
  ["an agent is not replaced yet", [OLD, NEW, NEW], /0\.6\.0 are .* one at a time/],
  [
    "the operator was downgraded",
    [{ ...OLD, version: "9.0.0" }, OLD, NEW],
    /version 0\.6\.0 and 9\.0\.0 are running/,
  ],
  ["a single member keeps its agent", [OLD], /single member .* rolling restart/],
  [
    "the agents' image has another version",
    [OLD, OLD, WRONG],
    /image registry\.example\/mysql-operator:1 has version 9\.0\.0\. Set --mysql-agent-image/,
  ],
  ["the image's tag was reused", [{ ...OLD, image: NEW.image }], /has version 0\.6\.0\. Set/],
  ["the replaced agent still runs", [NEW, NEW, STOPPING]],
  ["the new agent has not reported yet", [NEW, NEW, STARTED]],
];

for (const [name, agents, message] of rows) {
  t.test(name, async (t) => {
    const cluster = aCluster({ ...DATA_VOLUME, members: agents.length }, bootstrapped());
    const status = statusOf(podsWith(agents), cluster);
    t.match(messagesOf(status), message ? { length: 1, 0: message } : { length: 0 });
    t.equal(verdict(status, "Ready"), "True AllMembersOnline");
    t.match(verdict(status, "Degraded"), /^False/);
  });
}

t.test("an upgrade keeps one message until its end, and emits one Event", async (t) => {
  let status = statusOf(podsWith([NEW, NEW, NEW]));
  const events: string[] = [];
  const observe = (agents: Agent[]): string[] => {
    const next = statusOf(podsWith(agents), {
      ...healthy,
      status: { ...healthy.status, ...status },
    });
    events.push(...eventsBetween(status, next));
    status = next;
    return messagesOf(next);
  };
  let agents = [OLD, OLD, OLD];
  const first = observe(agents);
  for (const ordinal of [2, 1, 0]) {
    for (const agent of [STOPPING, STARTED, NEW]) {
      agents = agents.with(ordinal, agent);
      t.strictSame(observe(agents), agents.every((one) => one === NEW) ? [] : first);
    }
  }
  t.strictSame(events, [`Warning AgentVersionDiffers: ${first[0]}`]);
});

t.test("an agent that the kubelet does not restart is reported after five minutes", async (t) => {
  const pods = podsWith([OLD, OLD, STOPPING], 300_000);
  t.match(
    messagesOf(statusOf(pods)).join(),
    /not restarted the agent of main-2 .* 1\.35\.0 to 1\.35\.3\. Or delete the Pod/,
  );
  t.match(messagesOf(statusOf(pods.map(onEmptyDir))).join(), /1\.35\.3\. Do not delete the Pod/);
  t.strictSame(messagesOf(statusOf(podsWith([NEW, NEW, STARTED], 300_000))), []);
});
