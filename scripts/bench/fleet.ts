// Simulates many Clusters on an API server without nodes: it creates their Pods and sends their
// agents' reports.

import { randomUUID } from "node:crypto";
import type { Cluster } from "../../src/api/cluster/cluster.ts";
import { clusters } from "../../src/api/group.ts";
import { type InstanceReport, renderInstanceReport } from "../../src/api/agent/instance-report.ts";
import { type Pod, pods, type StatefulSet, statefulSets } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, ROLE_LABEL } from "../../src/api/labels.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { OPERATOR_VERSION } from "../../src/commands/config.ts";
import { keyOf } from "../../src/kube/store.ts";
import { watch } from "../../src/kube/watch.ts";
import { LIMIT, waitFor, type World } from "../../test/integration/operator-world.ts";
import { inParallel } from "./load.ts";

const LIMIT_MS = 600_000;
const CLUSTERS_PER_NAMESPACE = 50;
const MEMBERS = [0, 1, 2];

/** The namespace and name of the n-th Cluster. */
const clusterRef = (n: number) => ({
  namespace: `team-${String(Math.floor(n / CLUSTERS_PER_NAMESPACE)).padStart(3, "0")}`,
  name: `shop-${String(n % CLUSTERS_PER_NAMESPACE).padStart(2, "0")}`,
});

export class Fleet {
  readonly #world: World;
  #size = 0;

  constructor(world: World) {
    this.#world = world;
  }

  get size(): number {
    return this.#size;
  }

  /** Adds Clusters until there are `count`, all with every member ONLINE. */
  async grow(count: number): Promise<void> {
    const { client, server: { etcd } } = this.#world;
    const before = this.#size;
    const added = Array.from({ length: count - before }, (_, n) => clusterRef(before + n));
    for (const name of new Set(added.map(({ namespace }) => namespace))) {
      await this.#world.namespace(name);
    }
    await inParallel(added.length, async (n) => {
      const { name, namespace } = clusterRef(before + n);
      await this.#world.create(namespace, { members: MEMBERS.length }, name);
    });
    const own = new Set(added.map(({ name, namespace }) => `${namespace}/${name}`));
    let made: StatefulSet[] = [];
    await waitFor(`${count} StatefulSets`, LIMIT_MS, async () => {
      made = (await client.of(statefulSets).list({}, LIMIT)).items
        .filter((set) => own.has(keyOf(set)));
      return made.length === added.length || `${made.length} are there`;
    });
    // One transaction per Pod: a watch does not reliably report objects that share a transaction.
    const running = made.flatMap((set) => MEMBERS.map((n) => podOf(set, n)));
    await inParallel(running.length, (n) => etcd.put("pods", running.slice(n, n + 1)));
    const at = new Date().toISOString();
    const bootstrap = { serverUuid: "u", intentAt: at, groupName: "g", at };
    await inParallel(added.length, (n) => {
      const { name, namespace } = clusterRef(before + n);
      const body = { status: { bootstrap: { instance: `${name}-0`, ...bootstrap } } };
      return client.of(clusters).patch({ namespace, name }, { body, subresource: "status" }, LIMIT);
    });
    await waitFor("every Cluster is Ready", LIMIT_MS, async () => {
      const { items } = await client.of(clusters).list({}, LIMIT);
      const late = items.filter((cluster) => !isReady(cluster));
      return late.length === 0 || `${late.length} are not, ${JSON.stringify(late[0]?.status)}`;
    });
    this.#size = count;
  }

  /**
   * Sends agent reports of a mysqld restart at the given rate. Returns each report's latency in
   * milliseconds, from sending it until the Cluster's status shows it.
   */
  async change({ rate, seconds }: { rate: number; seconds: number }): Promise<number[]> {
    const { client } = this.#world;
    /** The reports that no status shows yet, by Cluster. One status update can cover several. */
    const sent = new Map<string, { restarts: number; at: number }[]>();
    const latencies: number[] = [];
    const all = Promise.withResolvers<void>();
    let isListed = false;
    const total = rate * seconds;
    const stop = new AbortController();
    const base = Math.floor(Date.now() / 1000) % 1_000_000 * 1000;
    const following = watch({
      type: clusters,
      client,
      clock: systemClock,
      log: silentLogger,
      take(event) {
        if (event.type === "initDone") isListed = true;
        if (event.type !== "apply") return;
        const cluster: Cluster = event.object;
        const reported = cluster.status?.instances?.[1]?.restarts ?? 0;
        const now = performance.now();
        const waiting = sent.get(keyOf(cluster)) ?? [];
        while (waiting[0] !== undefined && waiting[0].restarts <= reported) {
          latencies.push(now - (waiting.shift()?.at ?? now));
        }
        if (latencies.length === total) all.resolve();
      },
    }, stop.signal).catch(() => {});
    await waitFor("all Clusters are listed", LIMIT_MS, async () => isListed || "not yet");
    const began = performance.now();
    const sending: Promise<unknown>[] = [];
    for (let n = 0; n < total; n++) {
      const wait = began + n / rate * 1000 - performance.now();
      if (wait > 1) await new Promise((resolve) => setTimeout(resolve, wait));
      const { name, namespace } = clusterRef(n % this.#size);
      const restarts = base + n;
      const waiting = sent.get(`${namespace}/${name}`) ?? [];
      sent.set(`${namespace}/${name}`, waiting);
      waiting.push({ restarts, at: performance.now() });
      const annotations = {
        [AGENT_REPORT_ANNOTATION]: reportOf(name, 1, { mysqldRestarts: restarts }),
      };
      const change = { body: { metadata: { annotations } } };
      sending.push(client.of(pods).patch({ namespace, name: `${name}-1` }, change, LIMIT));
    }
    await Promise.all(sending);
    const late = setTimeout(
      () => all.reject(new Error(`${total - latencies.length} changes never reached a status`)),
      60_000,
    );
    await all.promise.finally(() => clearTimeout(late));
    stop.abort();
    await following;
    return latencies;
  }
}

const isReady = ({ status }: Cluster): boolean =>
  status?.conditions?.some(({ status, type }) => type === "Ready" && status === "True") === true;

function reportOf(cluster: string, ordinal: number, more: Partial<InstanceReport> = {}): string {
  return renderInstanceReport({
    observedAt: new Date().toISOString(),
    state: "Online",
    quorum: true,
    hasData: true,
    mysqldRestarts: 0,
    agentVersion: OPERATOR_VERSION,
    serverVersion: "9.7.4",
    viewId: "17000000000000000:3",
    role: ordinal === 0 ? "primary" : "secondary",
    members: MEMBERS.map((n) => ({
      host: `${cluster}-${n}.${cluster}`,
      serverUuid: `00000000-0000-0000-0000-00000000000${n}`,
      state: "ONLINE",
      role: n === 0 ? "PRIMARY" : "SECONDARY",
    })),
    ...more,
  });
}

/** A running Pod of this StatefulSet. */
export function podOf({ metadata, spec }: StatefulSet, ordinal: number): Pod {
  const { name: cluster, namespace } = metadata;
  const { template } = spec as NonNullable<StatefulSet["spec"]>;
  const name = `${cluster}-${ordinal}`;
  const at = new Date().toISOString().replace(/\.\d+Z$/, "Z");
  const container = {
    restartCount: 0,
    image: "x",
    imageID: "x",
    ready: true,
    started: true,
    state: { running: { startedAt: at } },
  };
  const containers = (list: readonly { name: string }[] = []) =>
    list.map(({ name }) => ({ ...container, name }));
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      namespace,
      uid: randomUUID(),
      labels: {
        ...template.metadata?.labels,
        [ROLE_LABEL]: ordinal === 0 ? "primary" : "secondary",
        "statefulset.kubernetes.io/pod-name": name,
      },
      annotations: {
        ...template.metadata?.annotations,
        [AGENT_REPORT_ANNOTATION]: reportOf(cluster, ordinal),
      },
      ownerReferences: [{
        apiVersion: "apps/v1",
        kind: "StatefulSet",
        name: cluster,
        uid: metadata.uid ?? "",
        controller: true,
        blockOwnerDeletion: true,
      }],
    },
    spec: { ...template.spec, nodeName: `node-${ordinal}` },
    status: {
      phase: "Running",
      conditions: [{ type: "Ready", status: "True", lastTransitionTime: at }],
      initContainerStatuses: containers(template.spec?.initContainers),
      containerStatuses: containers(template.spec?.containers),
    },
  } as Pod;
}
