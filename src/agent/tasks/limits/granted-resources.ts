// Reads the memory limit and request of mysqld's container, and the size of the member's
// PersistentVolumeClaim. The values are read from the Pod and the claim, because a LimitRange, a
// webhook or a resize can make them differ from the Cluster's spec. Reading mysqld's cgroup is not
// possible from the agent's container.

import { persistentVolumeClaims, type Pod, pods } from "../../../api/kinds.ts";
import { dataClaimName } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { describeError } from "../../../base/errors.ts";
import { PeriodicRunner } from "../../../base/rounds.ts";
import type { ContainerMemory } from "../../../mysql/config/cache-sizes.ts";
import type { ContextFields } from "../../context.ts";

type GrantedResourcesOptions = ContextFields<"client" | "identity" | "dataClaim" | "clock" | "log">;

export type MemoryAndVolumeLimits = {
  readonly memory: ContainerMemory;
  readonly volumeBytes: number;
};

const READ_INTERVAL_MS = 60_000;
const RETRY_DELAY_MS = 10_000;
/**
 * The size assumed for an emptyDir data volume. Without it, the size limit for binary logs would be
 * based on the node's entire disk.
 */
const ASSUMED_EMPTY_DIR_BYTES = 10 * 2 ** 30;
/**
 * The memory limit and volume size that the agent assumes until it has read the real values from
 * the API server. Both are cautious. With a memory limit of 0, mysqld gets the smallest caches.
 * With an infinite volume size, no binary logs are purged too early.
 */
const FALLBACK_RESOURCES: MemoryAndVolumeLimits = { memory: { limit: 0 }, volumeBytes: Infinity };

export class MemoryAndVolumeLimitsObserver {
  readonly #options: GrantedResourcesOptions;
  readonly #rounds: PeriodicRunner;
  #granted = FALLBACK_RESOURCES;

  constructor(options: GrantedResourcesOptions) {
    this.#options = options;
    this.#rounds = new PeriodicRunner(options.clock);
  }

  /** Returns the last known memory and volume size. Starts a background refresh if one is due. */
  poll(): MemoryAndVolumeLimits {
    this.#rounds.startIfDue(() => this.#read());
    return this.#granted;
  }

  async #read(): Promise<number> {
    const { client, identity: { namespace, podName: name }, log } = this.#options;
    try {
      // This signal is never aborted, because the API client applies its own timeout.
      const { signal } = new AbortController();
      const pod = await client.of(pods).get({ namespace, name }, signal);
      if (pod === undefined) return RETRY_DELAY_MS;
      this.#granted = {
        memory: mysqldMemoryResources(pod),
        volumeBytes: await this.#volumeBytes(signal),
      };
      return READ_INTERVAL_MS;
    } catch (error) {
      log.debug("cannot read mysqld's memory limit and the size of the PersistentVolumeClaim", {
        err: describeError(error),
      });
      return RETRY_DELAY_MS;
    }
  }

  async #volumeBytes(signal: AbortSignal): Promise<number> {
    const { client, dataClaim, identity: { namespace, podName } } = this.#options;
    if (dataClaim === null) return ASSUMED_EMPTY_DIR_BYTES;
    const name = dataClaimName(dataClaim, podName);
    const claim = await client.of(persistentVolumeClaims).get({ namespace, name }, signal);
    const size = claim?.status?.capacity?.["storage"] ??
      claim?.spec.resources?.requests?.["storage"];
    return bytesOf(size) ?? Infinity;
  }
}

/**
 * Returns the memory limit and request of mysqld's container. During an in-place resize the Pod's
 * spec and status differ, and the smaller value is used.
 */
export function mysqldMemoryResources({ spec, status }: Pod): ContainerMemory {
  const containers = [...spec.containers, ...status?.containerStatuses ?? []]
    .filter(({ name }) => name === "mysql");
  const least = (kind: "limits" | "requests"): number | undefined => {
    const amounts = containers.flatMap(({ resources }) =>
      bytesOf(resources?.[kind]?.["memory"]) ?? []
    );
    return amounts.length === 0 ? undefined : Math.min(...amounts);
  };
  return { limit: least("limits"), request: least("requests") };
}

/** Converts a Kubernetes quantity to bytes. Returns undefined for 0, which means no limit. */
function bytesOf(quantity: string | number | undefined): number | undefined {
  return quantityValue(quantity ?? 0) || undefined;
}
