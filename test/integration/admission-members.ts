// Plays the kubelets and agents of the Cluster `main`, and records what they are made to restart.

import { clusters } from "../../src/api/group.ts";
import { type Container, type Pod, podDisruptionBudgets, pods } from "../../src/api/kinds.ts";
import { UPGRADE_SWITCHOVER_ANNOTATION } from "../../src/api/labels.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";

const NAMES = ["main-0", "main-1", "main-2"];

type Running = { readonly uid: string; readonly agent: string; readonly server: string };

export function containerIn({ spec }: Pod, name: string): Container | undefined {
  return [...spec.initContainers ?? [], ...spec.containers].find((one) => one.name === name);
}

/**
 * Keeps a Pod terminating until `releasePod`. A Pod without a node would vanish at once. If the
 * disruption controller does not see it terminating, it counts the successor as disrupted for two
 * minutes.
 */
export function holdPod(world: World, metadata: Pod["metadata"]): Promise<void> {
  return setFinalizers(world, metadata, ["test.example/kubelet"]);
}

/** Lets a terminating Pod go, if the disruption controller has seen it. */
export async function releasePod(world: World, { metadata }: Pod): Promise<void> {
  const [budget] = await world.list(podDisruptionBudgets, metadata.namespace ?? "");
  if (budget?.status?.disruptedPods?.[metadata.name] !== undefined) return;
  await setFinalizers(world, metadata, []);
}

async function setFinalizers(
  world: World,
  metadata: Pod["metadata"],
  finalizers: readonly string[],
): Promise<void> {
  const body = { metadata: { uid: metadata.uid, finalizers } };
  await world.client.of(pods).patch(metadata, { body }, LIMIT);
}

export class Members {
  /** Such as `main-2 mysqld` or `main-2 agent`, in their order. */
  readonly restarts: string[] = [];
  readonly #world: World;
  readonly #namespace: string;
  readonly #running = new Map<string, Running>();
  readonly #count: number;
  #primary = "main-0";

  constructor(world: World, namespace: string, count = 3) {
    this.#count = count;
    this.#world = world;
    this.#namespace = namespace;
  }

  /** Plays until the fact holds for all Pods and the Cluster is Ready and Applied. */
  async until(fact: string, holds: (pod: Pod) => boolean): Promise<Pod[]> {
    let found: Pod[] = [];
    await waitFor(`${this.#namespace}: ${fact}`, 120_000, async () => {
      found = await this.#step();
      const { metadata, status } = await this.#world.cluster(this.#namespace);
      const open = (status?.conditions ?? [])
        .filter(({ type, status }) => ["Ready", "Applied"].includes(type) && status !== "True");
      const isDone = found.length === this.#count && found.every(holds) && open.length === 0 &&
        status?.observedGeneration === metadata.generation &&
        metadata.annotations?.[UPGRADE_SWITCHOVER_ANNOTATION] === undefined;
      return isDone || `${this.restarts}; ${open.map(({ message }) => message).join("; ")}`;
    });
    return found;
  }

  async #step(): Promise<Pod[]> {
    const [world, namespace] = [this.#world, this.#namespace];
    const all = await world.list(pods, namespace);
    const cluster = await world.client.of(clusters).get({ namespace, name: "main" }, LIMIT);
    const before = this.#primary;
    this.#primary = cluster?.metadata.annotations?.[UPGRADE_SWITCHOVER_ANNOTATION] ?? before;
    for (const pod of all) {
      if (pod.metadata.deletionTimestamp !== undefined) await releasePod(world, pod);
      else if (NAMES.includes(pod.metadata.name)) await this.#run(pod, before !== this.#primary);
      else await this.#setStatus(pod, { phase: "Succeeded" });
    }
    return all.filter(({ metadata }) => NAMES.includes(metadata.name));
  }

  async #run(pod: Pod, isSwitchover: boolean): Promise<void> {
    const { name, uid = "" } = pod.metadata;
    const [agent = "", server = ""] = ["agent", "mysql"].map((one) => containerIn(pod, one)?.image);
    const known = this.#running.get(name);
    const restarted = known?.uid !== uid || known.server !== server
      ? "mysqld"
      : known.agent !== agent && "agent";
    if (!restarted && !isSwitchover) return;
    await holdPod(this.#world, pod.metadata);
    await this.#world.pretendOnline(this.#namespace, name, {
      role: name === this.#primary ? "primary" : "secondary",
      serverVersion: /:(\d+\.\d+\.\d+)/.exec(server)?.[1] ?? "",
    });
    const status = (container: string, image: string) => [{
      name: container,
      image,
      imageID: image,
      containerID: `test://${uid}/${image}`,
      ready: true,
      started: true,
      restartCount: 0,
      resources: {},
      state: { running: {} },
    }];
    await this.#setStatus(pod, {
      initContainerStatuses: status("agent", agent),
      containerStatuses: status("mysql", server),
    });
    if (restarted && known !== undefined) this.restarts.push(`${name} ${restarted}`);
    this.#running.set(name, { uid, agent, server });
  }

  async #setStatus({ metadata }: Pod, status: object): Promise<void> {
    const options = { body: { status }, subresource: "status" };
    await this.#world.client.of(pods).patch(metadata, options, LIMIT);
  }
}
