// Reads the resources that Kubernetes has granted to this member: the memory of mysqld's container
// and the size of the volume claim. They come from the Pod and the claim, because a LimitRange, a
// webhook or a resize can make them differ from the Cluster's spec, and the agent's container
// cannot see mysqld's cgroup.

import { persistentVolumeClaims, type Pod, pods } from "../../../api/kinds.ts";
import { dataClaimName } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import type { Memory } from "../../../mysql/config/cache-sizes.ts";
import type { Uses } from "../../context.ts";

type GrantedResourcesOptions = Uses<"client" | "identity" | "dataClaim" | "clock" | "log">;

export type GrantedResources = { readonly memory: Memory; readonly volumeBytes: number };

const READ_INTERVAL_MS = 60_000;
const RETRY_DELAY_MS = 10_000;
/**
 * The size assumed for an emptyDir, so that log retention is not based on the node's whole disk.
 */
const ASSUMED_EMPTY_DIR_BYTES = 10 * 2 ** 30;
/**
 * The resources assumed until the API server answers. These values select the smallest cache sizes,
 * and prevent binary logs from being purged because of a guessed claim size.
 */
const FALLBACK_RESOURCES: GrantedResources = { memory: { limit: 0 }, volumeBytes: Infinity };

export class GrantedResourcesObserver {
  readonly #options: GrantedResourcesOptions;
  readonly #rounds: Rounds;
  #granted = FALLBACK_RESOURCES;

  constructor(options: GrantedResourcesOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  /** Returns the latest result, and starts the next read if one is due. */
  poll(): GrantedResources {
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
      this.#granted = { memory: memoryOf(pod), volumeBytes: await this.#volumeBytes(signal) };
      return READ_INTERVAL_MS;
    } catch (error) {
      log.debug("cannot read the memory limit and the claim size", { err: describeError(error) });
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
export function memoryOf({ spec, status }: Pod): Memory {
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
