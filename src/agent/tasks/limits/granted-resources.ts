// What Kubernetes has granted to this member: the memory of mysqld's container and the size of the
// claim. They are read from the Pod and the claim, because a LimitRange, a webhook or a resize can
// make them differ from the Cluster's spec, and the agent's container cannot see mysqld's cgroup.

import { persistentVolumeClaims, type Pod, pods } from "../../../api/kinds.ts";
import { dataClaimName } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { describeError } from "../../../base/errors.ts";
import { Rounds } from "../../../base/rounds.ts";
import type { Memory } from "../../../mysql/config/cache-sizes.ts";
import type { Uses } from "../../context.ts";

type AllowanceOptions = Uses<"client" | "identity" | "dataClaim" | "clock" | "log">;

export type Allowance = { readonly memory: Memory; readonly volumeBytes: number };

const EVERY_MS = 60_000;
const RETRY_MS = 10_000;
/** An emptyDir has no size of its own, and must not take a share of the node's whole disk. */
const WITHOUT_CLAIM_BYTES = 10 * 2 ** 30;
/** Until the API server has answered: the smallest caches, and no purge for a size that is a guess. */
const UNKNOWN: Allowance = { memory: { limit: 0 }, volumeBytes: Infinity };

export class AllowanceObserver {
  readonly #options: AllowanceOptions;
  readonly #rounds: Rounds;
  #allowance = UNKNOWN;

  constructor(options: AllowanceOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  /** The last result. Starts the next read if one is due. */
  look(): Allowance {
    this.#rounds.begin(() => this.#read());
    return this.#allowance;
  }

  async #read(): Promise<number> {
    const { client, identity: { namespace, podName: name }, log } = this.#options;
    try {
      // The client has a timeout of its own.
      const { signal } = new AbortController();
      const pod = await client.of(pods).get({ namespace, name }, signal);
      if (pod === undefined) return RETRY_MS;
      this.#allowance = { memory: memoryOf(pod), volumeBytes: await this.#volumeBytes(signal) };
      return EVERY_MS;
    } catch (error) {
      log.debug("memory limit and claim size not read", { err: describeError(error) });
      return RETRY_MS;
    }
  }

  async #volumeBytes(signal: AbortSignal): Promise<number> {
    const { client, dataClaim, identity: { namespace, podName } } = this.#options;
    if (dataClaim === null) return WITHOUT_CLAIM_BYTES;
    const name = dataClaimName(dataClaim, podName);
    const claim = await client.of(persistentVolumeClaims).get({ namespace, name }, signal);
    const size = claim?.status?.capacity?.["storage"] ??
      claim?.spec.resources?.requests?.["storage"];
    return bytesOf(size) ?? Infinity;
  }
}

/** Pure. During a resize the spec and the status differ, and the smaller amount is the safe one. */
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

/** Kubernetes takes a limit of 0 for none. */
function bytesOf(quantity: string | number | undefined): number | undefined {
  return quantityValue(quantity ?? 0) || undefined;
}
