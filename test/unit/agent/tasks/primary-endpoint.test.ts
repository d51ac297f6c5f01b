// When an agent turns the readiness override of NAME-primary on and off.

import t from "tap";
import {
  PrimaryServiceReadinessTask,
  type PrimaryServiceReadinessTaskOptions,
} from "../../../../src/agent/tasks/primary-endpoint.ts";
import { HEARTBEAT_ANNOTATION, ROLE_LABEL } from "../../../../src/api/labels.ts";
import { formatTime } from "../../../../src/base/clock.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { MemberFacts } from "../../../../src/mysql/queries.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask } from "../poll-task.ts";

const POD_NAME = "statefulset.kubernetes.io/pod-name";

type Body = { metadata: { annotations?: object }; spec?: Record<string, unknown> };

/** An API server with the Pods of three members and their Service; main-0 is the primary. */
function start(multiPrimary = false) {
  const clock = new FakeClock();
  const writes: string[] = [];
  const pods = [0, 1, 2].map((ordinal) => ({
    metadata: {
      name: `main-${ordinal}`,
      uid: `uid-${ordinal}`,
      annotations: {},
      labels: {
        [POD_NAME]: `main-${ordinal}`,
        [ROLE_LABEL]: ordinal === 0 || multiPrimary ? "primary" : "secondary",
      },
    },
    spec: { containers: [{ name: "mysql" }, { name: "exporter" }] },
    status: {},
  }));
  const selector: Record<string, string> = multiPrimary
    ? { [ROLE_LABEL]: "primary" }
    : { [POD_NAME]: "main-0" };
  const service = {
    metadata: { name: "main-primary" },
    spec: { selector, publishNotReadyAddresses: false },
  };
  const find = (name: string) => pods.find(({ metadata }) => metadata.name === name);
  const get = async ({ name }: { name: string }) => structuredClone(find(name) ?? service);
  const patch = async ({ name }: { name: string }, { body }: { body: Body }) => {
    writes.push(name);
    Object.assign(find(name)?.metadata.annotations ?? {}, body.metadata.annotations);
    if (body.spec === undefined) return;
    const merged = Object.entries({ ...service.spec.selector, ...body.spec["selector"] as object });
    service.spec = {
      selector: Object.fromEntries(merged.filter(([, value]) => value !== null)),
      publishNotReadyAddresses: body.spec["publishNotReadyAddresses"] === true,
    };
  };
  const agents = [0, 1, 2].map((ordinal) =>
    new PrimaryServiceReadinessTask({
      client: { of: () => ({ get, patch }) },
      identity: a.identity(ordinal),
      multiPrimary,
      clock,
      log: silentLogger,
    } as unknown as PrimaryServiceReadinessTaskOptions)
  );
  /** As the kubelet, or with `isLost` the node controller, writes the status. */
  const setUnready = (ordinal: number, unready: readonly string[], isLost = false) => {
    const status = unready.length > 0 || isLost ? "False" : "True";
    Object.assign(pods[ordinal]?.status ?? {}, {
      conditions: [{ type: "Ready", status, lastTransitionTime: formatTime(clock.now()) }],
      containerStatuses: ["agent", "mysql", "exporter"]
        .map((name) => ({ name, ready: !unready.includes(name) })),
    });
  };
  for (const ordinal of [0, 1, 2]) setUnready(ordinal, []);
  /** Runs the agents of these ordinals, and returns whether the override is on afterwards. */
  const run = async (seconds: number, alive = [0, 1, 2], first: Partial<MemberFacts> = {}) => {
    for (let second = 0; second < seconds; second++) {
      await clock.advance(1_000);
      for (const ordinal of alive) {
        const member = a.member(ordinal, ordinal === 0 ? first : {});
        const local = { ...a.up(member), at: clock.monotonic() };
        pollTask(agents[ordinal]!, { local, cluster: a.cluster() }, clock);
      }
      await settle();
    }
    return service.spec.publishNotReadyAddresses;
  };
  return { pods, run, service, setUnready, writes };
}

async function startOverridden(multiPrimary = false) {
  const world = start(multiPrimary);
  world.setUnready(0, ["exporter"]);
  if (!await world.run(60)) throw new Error("the override is not on");
  return world;
}

t.test("nothing is written while all containers are ready", async (t) => {
  const { run, writes } = start();
  await run(60);
  t.strictSame(writes, []);
});

t.test("an unready exporter leaves the primary in its Service", async (t) => {
  const { pods, run, service, setUnready, writes } = start();
  await run(3);
  setUnready(0, ["exporter"]);
  t.ok(await run(1), "within a second");
  t.strictSame(service.spec.selector, { [POD_NAME]: "main-0", [ROLE_LABEL]: "primary" });
  await run(120);
  t.ok(HEARTBEAT_ANNOTATION in (pods[0]?.metadata.annotations ?? {}));
  setUnready(0, []);
  t.ok(await run(300), "the exporter may crash again");
  t.equal(writes.filter((name) => name === "main-primary").length, 1);
  t.notOk(await run(302));
  t.strictSame(service.spec.selector, { [POD_NAME]: "main-0" });
});

t.test("only a writable primary turns the override on", async (t) => {
  for (const first of [a.outside(0), { offlineMode: true }]) {
    const { run, setUnready } = start();
    for (const ordinal of [0, 1, 2]) setUnready(ordinal, ["exporter"]);
    t.notOk(await run(10, [0, 1, 2], first));
  }
});

for (const multiPrimary of [false, true]) {
  t.test(`peers turn the override off, multiPrimary ${multiPrimary}`, async (t) => {
    for (const container of ["agent", "mysql"]) {
      const { run, setUnready } = await startOverridden(multiPrimary);
      setUnready(0, ["exporter", container]);
      t.notOk(await run(1, [1]), `when the kubelet calls ${container} unready`);
    }
    const lost = await startOverridden(multiPrimary);
    t.notOk(await lost.run(31, [1]), "when the node is lost, and the Pod's status stays as it is");
    t.equal(lost.service.spec.selector[ROLE_LABEL], multiPrimary ? "primary" : undefined);
    const ready = await startOverridden(multiPrimary);
    ready.setUnready(0, [], true);
    t.notOk(await ready.run(1, [1]), "when the node is lost after the exporter has recovered");
  });
}

t.test("of several primaries, one that does not serve prevents the override", async (t) => {
  const { run, setUnready } = start(true);
  setUnready(0, ["exporter"]);
  setUnready(1, ["agent"]);
  t.notOk(await run(10));
});
