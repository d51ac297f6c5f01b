// Computes the read Services' endpoints, because this level has no kubelet and no endpoint controller.

import { pods, services } from "../../src/api/kinds.ts";
import { HEAL_MS } from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";

export function readServices(world: World, namespace: string) {
  /** Does the kubelet's part. */
  async function setReady({ pod: name }: Instance, isReady: boolean): Promise<void> {
    const state = { running: { startedAt: "2026-01-01T00:00:00Z" } };
    const container = { restartCount: 0, image: "x", imageID: "x", ready: isReady, state };
    const status = {
      phase: "Running",
      initContainerStatuses: [{ ...container, name: "agent" }],
      containerStatuses: [{ ...container, name: "mysql" }],
      conditions: [{ type: "Ready", status: isReady ? "True" : "False" }],
    };
    await world.client.of(pods).patch(
      { namespace, name },
      { body: { status }, subresource: "status" },
      LIMIT,
    );
  }

  const selectorOf = async (name: string) =>
    (await world.client.of(services).get({ namespace, name }, LIMIT))?.spec.selector ?? {};

  /** The ordinals of the ready Pods that the Service selects. */
  async function endpointsOf(name: string): Promise<string> {
    const labelSelector = Object.entries(await selectorOf(name)).map((pair) => pair.join("="))
      .join();
    const { items } = await world.client.of(pods).list({ namespace, labelSelector }, LIMIT);
    return items.filter(({ status }) =>
      status?.conditions?.some((one) => one.type === "Ready" && one.status === "True")
    )
      .map(({ metadata }) => metadata.name.at(-1)).sort().join();
  }

  const untilEndpoints = (readable: string, replicas: string, timeoutMs = HEAL_MS) =>
    waitFor(
      `main-readable has [${readable}], and main-replicas [${replicas}]`,
      timeoutMs,
      async () => {
        const found = [await endpointsOf("main-readable"), await endpointsOf("main-replicas")];
        return found[0] === readable && found[1] === replicas || JSON.stringify(found);
      },
    );

  return { endpointsOf, selectorOf, setReady, untilEndpoints };
}
