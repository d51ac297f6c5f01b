// Which requests for a write limit count.

import t from "tap";
import { WriteLimitObserver } from "../../../../../src/agent/tasks/write-limit/observer.ts";
import { AGENT_REPORT_ANNOTATION } from "../../../../../src/api/labels.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { FakeClock, settle } from "../../../base/fake-clock.ts";
import * as a from "../../builders.ts";
import { pollTask } from "../../poll-task.ts";

const REPORT = {
  observedAt: "",
  state: "Offline",
  quorum: false,
  members: [],
  hasData: true,
  mysqldRestarts: 0,
};
const QUOTAS: Record<string, number> = { "main-1": 200, "main-2": 500 };

type Scene = {
  readonly seconds?: number;
  readonly online?: number;
  readonly flowControl?: object;
  /** The age of the requests. It throws if the API server is down. */
  readonly ageMs?: (elapsedMs: number) => number;
};

async function observe({ ageMs = () => 0, flowControl, online = 1, seconds = 60 }: Scene) {
  const clock = new FakeClock();
  const start = clock.now();
  let reads = 0;
  const get = async ({ name }: { name: string }) => {
    reads++;
    const renewedAt = formatTime(clock.now() - ageMs(clock.now() - start));
    const report = JSON.stringify({ ...REPORT, writeLimit: { quota: QUOTAS[name], renewedAt } });
    return { metadata: { annotations: { [AGENT_REPORT_ANNOTATION]: report } } };
  };
  const client = { of: () => ({ get }) };
  const task = new WriteLimitObserver({ client, clock, identity: a.identity(0) } as never);
  const local = a.up(a.member(0, { members: a.THREE.slice(0, online) }));
  const cluster = { ...a.cluster(), spec: { members: 3, groupReplication: { flowControl } } };
  for (let second = 0; second < seconds; second++) {
    pollTask(task, { local, cluster }, clock);
    await settle();
    await clock.advance(1_000);
  }
  return reads === 0 ? "no reads" : task.current?.quota;
}

function failLater(elapsedMs: number): number {
  if (elapsedMs > 5_000) throw new Error("connection refused");
  return 0;
}

const rows: [string, Scene, number | string | undefined][] = [
  ["the lowest request wins", {}, 200],
  ["an ONLINE member's does not count", { online: 2 }, 500],
  ["a healthy group", { online: 3 }, "no reads"],
  ["the field turns it off", { flowControl: { limitForCatchUp: false } }, "no reads"],
  ["the other node's clock is late", { ageMs: () => 120_000 }, 200],
  ["it is ten minutes late", { ageMs: () => 600_000 }, 200],
  ["a request is not renewed", { ageMs: (elapsedMs) => elapsedMs }, undefined],
  [
    "a new agent finds an old request",
    { ageMs: (elapsedMs) => 600_000 + elapsedMs, seconds: 5 },
    undefined,
  ],
  ["a short outage of the API server", { ageMs: failLater, seconds: 30 }, 200],
  ["a long one", { ageMs: failLater }, undefined],
];
for (const [name, scene, expected] of rows) {
  t.test(name, async (t) => t.equal(await observe(scene), expected));
}
