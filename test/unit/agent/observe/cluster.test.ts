import t from "tap";
import {
  ClusterResourceClient,
  extractClusterFacts,
} from "../../../../src/agent/observe/cluster.ts";
import type { InstanceStatus } from "../../../../src/api/cluster/cluster.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

const KIND = { apiVersion: "mysql.oracle.com/v1alpha1", kind: "Cluster" } as const;
const instance = (ordinal: number, more: Partial<InstanceStatus>): InstanceStatus => ({
  name: `main-${ordinal}`,
  ordinal,
  state: "Online",
  ...more,
});

t.test("disk problems are recognised by reason, not by message text", (t) => {
  const status = {
    instances: [
      instance(0, { waiting: "DiskFull", message: "in other words" }),
      instance(1, { waiting: "DiskStalled" }),
      instance(2, { waiting: "NoQuorum", message: "DiskFull: of another one" }),
      instance(3, {}),
    ],
  };
  const facts = extractClusterFacts({ ...KIND, metadata: { name: "main" }, spec: {}, status }, 0);
  t.strictSame(facts.podsWithDiskProblem, ["main-0", "main-1"]);
  t.end();
});

t.test("watch notifications are debounced, and each change is read within a second", async (t) => {
  const clock = new FakeClock();
  let reads = 0;
  const get = () => Promise.resolve((reads++, { ...KIND, metadata: { name: "main" }, spec: {} }));
  const reader = new ClusterResourceClient(
    {
      ...{ clock, log: silentLogger, identity: a.identity(0), dataClaim: null },
      client: { of: () => ({ get }) },
    } as unknown as ConstructorParameters<typeof ClusterResourceClient>[0],
  );
  const ticks = async (count: number) => {
    for (let tick = 0; tick < count; tick++) {
      reader.refresh(30_000, new AbortController().signal);
      await settle();
      await clock.advance(100);
    }
  };
  await ticks(20);
  t.equal(reads, 1);
  reader.noteChange();
  await ticks(1);
  t.equal(reads, 2);
  for (let change = 0; change < 10; change++) {
    reader.noteChange();
    await ticks(2);
  }
  t.equal(reads, 4);
  reader.noteChange();
  await ticks(100);
  t.equal(reads, 5, "the last change too");
  await ticks(100);
  t.equal(reads, 5);
});

t.test("a status write requires the uid and resourceVersion that were read", async (t) => {
  const cluster = {
    ...KIND,
    metadata: { name: "main", uid: "uid-c", resourceVersion: "7" },
    spec: {},
  };
  const sent: { metadata: unknown }[] = [];
  const patch = (_: unknown, { body }: { body: { metadata: unknown } }) => {
    sent.push(body);
    return Promise.resolve(cluster);
  };
  const reader = new ClusterResourceClient(
    {
      ...{ clock: new FakeClock(), log: silentLogger, identity: a.identity(0), dataClaim: null },
      client: { of: () => ({ get: () => Promise.resolve(cluster), patch }) },
    } as unknown as ConstructorParameters<typeof ClusterResourceClient>[0],
  );
  await reader.writeStatus("bootstrap", () => ({ by: "main-0" }), new AbortController().signal);
  t.strictSame(sent.map(({ metadata }) => metadata), [{ uid: "uid-c", resourceVersion: "7" }]);
});
