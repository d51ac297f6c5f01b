// The agents heal a group while careless clients go on, and the members end with equal data.
// CHAOS_SEED chooses the clients' seed.

import t from "tap";
import { purgeBinaryLogs } from "../../../fixtures/mysqld/mod.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { Secret } from "../../../src/base/secret.ts";
import { accessTo, verify } from "../../contract/verify-stage.ts";
import { CarelessClients } from "../../e2e/careless/clients.ts";
import { FreshReads } from "../../e2e/careless/fresh-reads.ts";
import { LOGIN, SETUP } from "../../e2e/careless/kinds.ts";
import { connectWithFixedEncoding } from "../../fixed-encoding.ts";
import { safety } from "../../safety.ts";
import {
  actionsSince,
  membersOf,
  onlineIn,
  startInstances,
  untilHealthy,
  untilIdle,
} from "../agent-cluster.ts";
import { type Instance, PASSWORDS } from "../agent-instance.ts";
import { readServices } from "../agent-read-services.ts";
import { waitFor, World } from "../operator-world.ts";

const PORT = 17_931;
const TIMEOUT_MS = 300_000;
const MAX_LAG_SECONDS = 10;
const namespace = "careless";
const timeout = 1_500_000;
t.setTimeout(timeout);

const endpointOf = (ordinal: number) => ({ host: "127.0.0.1", port: PORT + ordinal });
const connectTo = (ordinal: number, user = LOGIN.user, password = LOGIN.password) =>
  connectWithFixedEncoding({
    ...endpointOf(ordinal),
    user,
    password,
    ssl: { rejectUnauthorized: false },
  });

t.test("a group heals while careless clients go on", { timeout }, async (t) => {
  const world = await World.start(t);
  world.operator(t);
  // Without running Pods, the operator requests no rejoin.
  const spec = {
    mysqld: { log_bin_trust_function_creators: "ON", replica_parallel_workers: "1" },
    replicationLag: { maxSeconds: MAX_LAG_SECONDS },
  };
  const instances = await startInstances(t, world, { namespace, members: 3, port: PORT, spec });
  const healthyPrimary = async (): Promise<Instance> => {
    await waitFor("three ONLINE members", TIMEOUT_MS, async () => {
      const counts = await Promise.all(instances.map((one) => onlineIn(one).catch(() => 0)));
      return counts.every((count) => count === 3) ||
        JSON.stringify(await membersOf(world, namespace));
    });
    await untilIdle(world, namespace);
    const name = await untilHealthy(world, namespace, TIMEOUT_MS);
    return instances.find(({ pod }) => pod === name) as Instance;
  };
  await untilHealthy(world, namespace, TIMEOUT_MS);
  let primary = await healthyPrimary();
  await primary.session([...SETUP]);
  const clients = new CarelessClients(
    Number(process.env["CHAOS_SEED"] ?? 1),
    async () =>
      (await membersOf(world, namespace)).map(({ pod, role }, ordinal) => ({
        name: pod,
        role,
        connect: () => connectTo(ordinal),
      })),
  );
  t.teardown(() => clients.stop());
  clients.start();
  // The Pods stay ready, so only the labels and the agents' fences keep readers from old data.
  const { endpointsOf, setReady } = readServices(world, namespace);
  for (const instance of instances) await setReady(instance, true);
  let turn = 0;
  const reads = new FreshReads(MAX_LAG_SECONDS, async (service) => {
    const ordinals = (await endpointsOf(`main-${service}`)).split(",").filter(Boolean);
    if (ordinals.length === 0) throw new Error(`main-${service} has no endpoint`);
    return await connectTo(Number(ordinals[turn++ % ordinals.length]));
  });
  t.teardown(() => reads.stop());
  await clients.untilEachRan();
  const secondaries = instances.flatMap((one, at) =>
    one === primary ? [] : () => connectTo(at, "root", PASSWORDS.root)
  );
  t.ok(await reads.provokeLag(secondaries), "the secondaries lag beyond the bound for reads");

  const faults: Record<string, () => Promise<unknown>> = {
    "a lost volume": async () => {
      const member = instances.find((one) => one !== primary) as Instance;
      await member.stopServer();
      await member.stopAgent();
      await member.loseVolume();
      for (const donor of instances.filter((one) => one !== member)) {
        await purgeBinaryLogs((sql) => donor.sql(sql));
      }
      await member.initialise(silentLogger);
      await member.startAgent();
      member.startServer();
    },
    "a complete outage": () =>
      clients.whileAppliersBlocked(async () => {
        await Promise.all(instances.map((one) => one.signalServer("SIGSTOP")));
        await Promise.all(instances.map((one) => one.killServer()));
      }),
    "a crash of the primary": () => clients.whileAppliersBlocked(() => primary.killServer()),
  };
  for (const [name, inject] of Object.entries(faults)) {
    const before = instances.map(({ lines }) => lines.length);
    await inject();
    primary = await healthyPrimary();
    await t.resolves(clients.untilEachRan(), `each kind of client works after ${name}`);
    const cloned = instances.filter((one, at) =>
      actionsSince(one, before[at] ?? 0).includes("clone")
    );
    t.equal(cloned.length, name === "a lost volume" ? 1 : 0, "only an empty member is cloned");
  }

  const { summary, violations } = await reads.stop();
  t.comment(summary);
  t.strictSame(violations, [], "the read Services keep the lag limit");
  const root = { user: "root", password: new Secret(PASSWORDS.root) };
  const members = new Map(instances.map(({ pod }, at) => [pod, accessTo(endpointOf(at), root)]));
  const { differences, undecided } = await verify([], { members });
  t.strictSame(differences, [], safety("a comparison beside the clients finds no difference"));
  t.strictSame(undecided, [], "and it decides everything");
  t.strictSame(await clients.finish(), [], safety("every member has the clients' rows"));
  t.comment(clients.describe());
});
