// The local cluster's DNS Pods and network faults. Each fault drops the packets that it should, and
// no others. Two Pods that answer on port 3306 stand in for members.

import t from "tap";
import { IPV4 } from "../../fixtures/kubernetes/plan.ts";
import { CLUSTER_LABEL } from "../../src/api/labels.ts";
import { getPods } from "./database.ts";
import { dnsNodes } from "./dns-pods.ts";
import { apply, cluster, kubectl } from "./kubectl.ts";
import { waitForServiceAccount } from "./namespace.ts";
import {
  blockApiServer,
  blockMysqlPort,
  dropLargePackets,
  loseDnsQueries,
  losePackets,
} from "./network-faults.ts";
import { TODAY } from "./versions.ts";

const database = { namespace: "network-faults", name: "main" };
const { namespace } = database;
const NAME = "kubernetes.default.svc.cluster.local";
const SERVER = `net.createServer((c) => c.on("error", () => {}).pipe(c)).listen(3306)`;
/** Prints what gets through. An echo counts when all of its bytes have returned. */
const PROBE = `
  const connects = (host, port, bytes) => new Promise((done) => {
    const socket = net.connect(port, host, () => bytes ? socket.write("x".repeat(bytes)) : done(true));
    socket.on("data", () => socket.bytesRead === bytes && done(true));
    setTimeout(done, 3000, false);
  });
  const resolves = () =>
    new dns.promises.Resolver({ timeout: 3000, tries: 1 }).resolve4("${NAME}", { ttl: true });
  const peer = process.argv[1];
  Promise.all([
    connects(peer, 3306, 1000),
    connects(peer, 3306, 1300),
    connects("${IPV4.apiService}", 443, 0),
    Promise.allSettled(Array.from({ length: 40 }, resolves)),
  ]).then(([small, large, api, queries]) => {
    const ttls = queries.flatMap(({ value }) => value?.[0].ttl ?? []);
    const names = { 0: "none", 40: "all" }[ttls.length] ?? "some";
    console.log(JSON.stringify({ small, large, api, names, ttl: Math.max(...ttls) }));
    process.exit();
  })`;
const HEALTHY = { small: true, large: true, api: true, names: "all" };

async function startPod(name: string, nodeName: string): Promise<void> {
  const server = {
    name: "server",
    image: TODAY.image,
    command: ["node", "-e", SERVER],
    startupProbe: { tcpSocket: { port: 3306 }, periodSeconds: 1, failureThreshold: 60 },
  };
  await apply({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace, labels: { [CLUSTER_LABEL]: database.name } },
    spec: { nodeName, terminationGracePeriodSeconds: 0, containers: [server] },
  });
  await kubectl(["-n", namespace, "wait", "--for=condition=Ready", `pod/${name}`, "--timeout=50s"]);
}

async function probe(from: string, to: string): Promise<typeof HEALTHY & { ttl: number }> {
  const peer = (await getPods(database)).find(({ metadata }) => metadata.name === to);
  const command = ["node", "-e", PROBE, peer?.status.podIP ?? ""];
  return JSON.parse(await kubectl(["-n", namespace, "exec", from, "--", ...command]));
}

t.test("the local cluster's network", async (t) => {
  await kubectl(["create", "namespace", namespace]);
  t.teardown(() => kubectl(["delete", "namespace", namespace, "--wait=false"]));
  t.teardown(() => cluster(["fault", "none"]));
  await waitForServiceAccount(namespace);
  t.equal(new Set(await dnsNodes()).size, 2, "CoreDNS runs on two nodes");

  const halfLost = await loseDnsQueries(database, 50);
  await Promise.all([startPod("a", "node1"), startPod("b", "node3")]);
  t.has(await probe("a", "b"), { ...HEALTHY, names: "some" }, "a later Pod loses some queries");
  await halfLost();

  const elsewhere = await loseDnsQueries({ namespace: "default" }, 100);
  const healthy = await probe("a", "b");
  t.has(healthy, HEALTHY, "an ended fault and one in another namespace drop nothing");
  t.ok(healthy.ttl > 5 && healthy.ttl <= 30, `an answer is valid for ${healthy.ttl} s`);
  await elsewhere();

  const noEcho = { small: false, large: false };
  const faults = [
    ["all queries", () => loseDnsQueries(database, 100), { names: "none" }, { names: "none" }],
    ["all packets", () => losePackets(database, 100), noEcho, noEcho],
    ["large packets", () => dropLargePackets(database, "a"), { large: false }, { large: false }],
    ["a's port", () => blockMysqlPort(database, "a"), {}, noEcho],
    ["a's API requests", () => blockApiServer(database, "a"), { api: false }, {}],
  ] as const;
  for (const [what, start, fromA, fromB] of faults) {
    const undo = await start();
    const seen = await Promise.all([probe("a", "b"), probe("b", "a")]);
    t.has(seen, [{ ...HEALTHY, ...fromA }, { ...HEALTHY, ...fromB }], `dropping ${what}`);
    await undo();
  }

  await cluster(["fault", "api", `${namespace}/a`]);
  t.has(await probe("a", "b"), { ...HEALTHY, api: false }, "cluster.sh starts a fault");
  await cluster(["fault", "none"]);
  t.has(await probe("a", "b"), HEALTHY, "and ends it");
  await t.rejects(cluster(["fault", "dns", namespace, "half"]), /PERCENT is "half"/);
});
