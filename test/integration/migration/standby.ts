// Takes a seeded migration from the check to a standby that follows. It applies the remedies that
// the check prints, as an administrator would.

import { readdir, rename } from "node:fs/promises";
import type { Test } from "tap";
import { findServerRoot } from "../../../fixtures/mysqld/server-root.ts";
import type { RecoveryPoint } from "../../../src/api/backup/recovery-point.ts";
import { clusters } from "../../../src/api/group.ts";
import { jobs, pods, secrets } from "../../../src/api/kinds.ts";
import { CopyPod, MOVER, requestFor } from "../../contract/copy-stage.ts";
import { startInstances } from "../agent-cluster.ts";
import { type Instance, rootServer } from "../agent-instance.ts";
import { sourceAt } from "../agent-replica.ts";
import { LIMIT, waitFor, type World } from "../operator-world.ts";
import { expectedObstacles, mentions, type Migration } from "./draw.ts";
import type { Address } from "./oracle.ts";
import { run } from "./source.ts";

/** As in the Job. */
const MAX_COPY_ATTEMPTS = 5;
const SMALL_SERVER = {
  innodb_flush_method: "nosync",
  innodb_log_buffer_size: "1M",
  performance_schema_digests_size: "200",
  performance_schema_error_size: "1000",
};

export type Copy = {
  readonly pod: CopyPod;
  readonly point: RecoveryPoint;
  /** `spec.server.env` and `spec.mysqld`. */
  readonly spec: { env: Record<string, string>; mysqld: Record<string, string> };
};

function settingIn(message: string): Record<string, string> {
  const [, name, value = ""] = /Set (\w+): (".*") in spec\.mysqld/.exec(message) ?? [];
  return name === undefined ? {} : { [name]: JSON.parse(value) };
}

/** `beforeCopy` runs when the temporary mysqld is ready. */
export async function copySource(
  t: Test,
  migration: Migration,
  { beforeCopy, port, source }: { source: Address; port: number; beforeCopy(): Promise<unknown> },
): Promise<Copy> {
  const spec: Copy["spec"] = { env: { TZ: "UTC" }, mysqld: { ...SMALL_SERVER } };
  const pod = await CopyPod.start(t, { port, ...spec });
  const copy = async (attempt = 1): Promise<RecoveryPoint> => {
    try {
      return await pod.copy(requestFor(source));
    } catch (error) {
      // A one-time event changes its own definition when it runs.
      const isExpected = migration.dueEvent !== "none" && /schema changed/.test(String(error));
      if (!isExpected || attempt === MAX_COPY_ATTEMPTS) throw error;
      await pod.retry();
      return await copy(attempt + 1);
    }
  };
  const expected = expectedObstacles(migration);
  if (expected.length > 0) {
    const refusal = await copy().then(() => "the copy was made", String);
    const obstacles = pod.report?.obstacles ?? [];
    if (obstacles.length === 0) throw new Error(`no obstacle names ${expected}: ${refusal}`);
    t.strictSame(
      obstacles.map((text) => expected.find((name) => mentions(text, name)) ?? text).sort(),
      expected.toSorted(),
      `the check refuses the source for ${expected.join(", ")}`,
    );
    for (const obstacle of obstacles) {
      const statement = /Run: (.*);$/.exec(obstacle)?.[1];
      if (statement !== undefined) await run(source, statement.split("; "));
      Object.assign(spec.mysqld, settingIn(obstacle));
      if (/set TZ to the name of that zone/.test(obstacle)) {
        spec.env.TZ = migration.systemZone;
      }
      spec.env.TZ = /name: TZ, value: "(.*)"/.exec(obstacle)?.[1] ?? spec.env.TZ ?? "";
    }
    await pod.changeSpec(spec);
  }
  await beforeCopy();
  const point = await copy();
  // CLONE refuses a donor with another collation_server.
  const fallsBack = migration.method === "Clone" && migration.traits.includes("collation");
  const method = fallsBack ? "Dump" : migration.method;
  t.equal(pod.report?.method, method, `the copy is a ${method}`);
  if (fallsBack) {
    t.match(
      pod.report?.warnings.join("\n"),
      /The method is Dump, .*collation/i,
      "a warning says why",
    );
  }
  if (migration.administrator === "repairs") {
    Object.assign(spec.mysqld, ...pod.report?.warnings.map(settingIn) ?? []);
  }
  return { pod, point, spec };
}

/** Creates the Cluster, and starts its only member on the copy. */
export async function startStandby(
  t: Test,
  world: World,
  { copy, namespace, port, source }: {
    copy: Copy;
    namespace: string;
    port: number;
    source: Address;
  },
): Promise<Instance> {
  const { env, mysqld } = copy.spec;
  const spec = {
    mysqld,
    initFrom: { source: {} },
    replica: { enabled: true, source: sourceAt(source.port) },
    volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } },
  };
  const prepare = async (instance: Instance) => {
    const server = rootServer(findServerRoot());
    await instance.useServer({ ...server, command: ["env", `TZ='${env.TZ}'`, ...server.command] });
    for (const name of await readdir(`${copy.pod.root}/volume`)) {
      await rename(`${copy.pod.root}/volume/${name}`, `${instance.volumeDirectory}/${name}`);
    }
  };
  await world.namespace(namespace);
  const stringData = { username: MOVER.user, password: MOVER.password.reveal() };
  const metadata = { namespace, name: "source" };
  await world.client.of(secrets).create(
    { apiVersion: "v1", kind: "Secret", metadata, stringData },
    LIMIT,
  );
  const [[instance]] = await Promise.all([
    startInstances(t, world, { namespace, members: 1, port, spec, prepare }),
    completeCopyJob(world, namespace, copy.point),
  ]);
  return instance as Instance;
}

/** No node runs the Job. This leaves what remains of one that has succeeded and been deleted. */
function completeCopyJob(world: World, namespace: string, restoredTo: RecoveryPoint) {
  return waitFor("the operator accepts the copy", 60_000, async () => {
    const patch = { subresource: "status", body: { status: { restoredTo } } };
    for (const { metadata: { name } } of await world.list(jobs, namespace)) {
      await world.client.of(clusters).patch({ namespace, name: "main" }, patch, LIMIT);
      await world.client.of(jobs).delete({ namespace, name }, {}, LIMIT);
    }
    const names = (await world.list(pods, namespace)).map(({ metadata }) => metadata.name);
    for (const name of names.filter((name) => name !== "main-0")) {
      await world.client.of(pods).delete({ namespace, name }, {}, LIMIT);
    }
    return String(names) === "main-0" ||
      JSON.stringify((await world.cluster(namespace)).status?.conditions);
  });
}
