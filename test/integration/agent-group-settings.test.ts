// Preemptive garbage collection and flow control on real servers: a new group gets the former, every
// joiner follows its group, and a change waits for the group's next start.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { silentLogger } from "../../src/base/log.ts";
import {
  FORM_MS,
  groupStart,
  HEAL_MS,
  startInstances,
  untilHealthy,
  untilIdle,
  untilRestarted,
} from "./agent-cluster.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const PREEMPTIVE = "@@global.group_replication_preemptive_garbage_collection";
const SIZE_LIMIT = "@@global.group_replication_transaction_size_limit";
const QUOTA = "@@global.group_replication_flow_control_max_quota";

t.setTimeout(800_000);

t.test("the members agree on the garbage collection, and take a quota at once", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = "collection";
  const spec = { resources: { server: { limits: { memory: "1Gi" } } } };
  const instances = await startInstances(t, world, { namespace, members: 2, port: 15471, spec });
  const change = (groupReplication: object) =>
    world.client.of(clusters)
      .patch({ namespace, name: "main" }, { body: { spec: { groupReplication } } }, LIMIT);
  const allHave = (expression: string, wanted: string | number) =>
    t.resolves(
      waitFor(`${expression} is ${wanted}`, HEAL_MS, async () => {
        const rows = await Promise.all(instances.map((one) => one.sql(`SELECT ${expression} v`)));
        return rows.every(([row]) => String(row?.v) === String(wanted)) || JSON.stringify(rows);
      }),
      `${expression} is ${wanted}`,
    );
  const untilReported = (isReported: boolean) =>
    waitFor(`GroupRestartNeeded is ${isReported}`, HEAL_MS, async () => {
      const reports = (await world.list(pods, namespace))
        .map(({ metadata }) => metadata.annotations?.[AGENT_REPORT_ANNOTATION] ?? "");
      return reports.every((report) => report.includes("GroupRestartNeeded") === isReported) ||
        reports.join();
    });
  const restartGroup = async (): Promise<void> => {
    await untilIdle(world, namespace);
    const before = instances[0] ? await groupStart(instances[0]) : "";
    for (const instance of instances.toReversed()) await instance.stopServer();
    for (const instance of instances) instance.startServer();
    await untilRestarted(world, { namespace, instances, before });
    await untilReported(false);
  };

  await untilHealthy(world, namespace, FORM_MS);
  await allHave(PREEMPTIVE, 1);
  await allHave(SIZE_LIMIT, 42 * 2 ** 20);

  await change({ flowControl: { maxQuota: 50 } });
  await allHave(QUOTA, 50);
  await change({ flowControl: null, consistency: "EVENTUAL" });
  await allHave(QUOTA, 0);
  await untilReported(true);
  await allHave("@@global.group_replication_consistency", "BEFORE_ON_PRIMARY_FAILOVER");
  await restartGroup();
  await allHave(PREEMPTIVE, 0);
  await allHave("@@global.group_replication_consistency", "EVENTUAL");
  await allHave(SIZE_LIMIT, 150_000_000);

  // The group is now like one of an earlier release.
  await change({ consistency: null, preemptiveGarbageCollection: true });
  await untilReported(true);
  await untilIdle(world, namespace);
  const primary = await untilHealthy(world, namespace, HEAL_MS);
  for (const secondary of instances.filter(({ pod }) => pod !== primary)) {
    await secondary.stopServer();
    await secondary.stopAgent();
    await secondary.loseVolume();
    await secondary.initialise(silentLogger);
    await secondary.startAgent();
    secondary.startServer();
  }
  await allHave(
    "(SELECT SUM(MEMBER_STATE = 'ONLINE') FROM performance_schema.replication_group_members)",
    2,
  );
  await allHave(PREEMPTIVE, 0);
  await restartGroup();
  await allHave(PREEMPTIVE, 1);
});
