// Reads Nodes, which are not watched. A namespaced operator may lack the permission, so a Node that
// it may not read is treated like one that does not exist.

import { type Node, nodes } from "../../../api/kinds.ts";
import type { Clock } from "../../../base/clock.ts";
import { isForbidden } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";

const ZONE_LABEL = "topology.kubernetes.io/zone";

/** The named Nodes that can be read, by name. */
export async function getNodes(
  client: KubeClient,
  names: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, Node>> {
  const found = await Promise.all([...new Set(names)].map(async (name) => {
    try {
      return await client.of(nodes).get({ name }, signal) ?? [];
    } catch (error) {
      if (isForbidden(error)) return [];
      throw error;
    }
  }));
  return new Map(found.flat().map((node) => [node.metadata.name, node]));
}

/** Remembers the zones of nodes, and that a node has none, so that few reconciles read a Node. */
export class NodeZoneCache {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #keepMs: number;
  readonly #seen = new Map<string, { readonly zone: string | undefined; readonly at: number }>();

  constructor(clock: Pick<Clock, "monotonic">, keepMs: number) {
    this.#clock = clock;
    this.#keepMs = keepMs;
  }

  /** The zones that are known, by node name. */
  async get(
    client: KubeClient,
    names: readonly string[],
    signal: AbortSignal,
  ): Promise<Map<string, string>> {
    const now = this.#clock.monotonic();
    for (const [name, { at }] of this.#seen) {
      if (now - at >= this.#keepMs) this.#seen.delete(name);
    }
    // Another reconcile may expire entries during the read, so this one works on a copy.
    const zones = new Map(names.map((name) => [name, this.#seen.get(name)?.zone]));
    const unknown = names.filter((name) => !this.#seen.has(name));
    const found = await getNodes(client, unknown, signal);
    for (const name of unknown) {
      const zone = found.get(name)?.metadata.labels?.[ZONE_LABEL];
      this.#seen.set(name, { zone, at: now });
      zones.set(name, zone);
    }
    return new Map([...zones].flatMap(([name, zone]) => zone ? [[name, zone]] : []));
  }
}
