// Gives a rendered Job its final resources, and sizes its work to them. Pure.
//
// By default, a Job's containers have a limit wherever the members' mysqld has one, and never a
// higher one. So a quota on limits, or a LimitRange's maximum, treats them like a member.

import { TRANSFERS_VARIABLE } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Container, Job } from "../../api/kinds.ts";
import { quantityValue } from "../../api/quantity.ts";
import type { Resources } from "../member-template.ts";
import { SERVER_SIZES_VARIABLE } from "./job-pod.ts";

type Amounts = NonNullable<Resources["limits"]>;

const MIB = 2 ** 20;
const SERVER_CONTAINERS = ["mysql", "initialize", "validate"];
const MAX_PROGRAM_LIMITS = { cpu: "2", memory: "2Gi" };
/** What the temporary mysqld needs besides its buffer pool and its applier's queues. */
const SERVER_BASE_MIB = 512;
const MIB_PER_TRANSFER = 64;

export function withJobResources(job: Job, cluster: Cluster | undefined): Job {
  const { jobResources, resources } = cluster?.spec ?? {};
  const memberLimits = (resources?.server?.limits ?? {}) as Amounts;
  const copy = structuredClone(job);
  const { containers = [], initContainers = [] } = copy.spec.template.spec ?? {};
  for (const container of [...initContainers, ...containers]) {
    const isServer = SERVER_CONTAINERS.includes(container.name);
    const limits = isServer ? memberLimits : capped(memberLimits, MAX_PROGRAM_LIMITS);
    const requests = capped(container.resources?.requests ?? {}, limits);
    container.resources =
      jobResources?.[isServer ? "server" : "program"] as Resources | undefined ??
        { requests, ...(Object.keys(limits).length > 0 && { limits }) };
    container.env = [
      ...isServer ? [serverSizesOf(container)] : transfersOf(container),
      ...container.env ?? [],
    ];
  }
  return copy;
}

function capped(amounts: Amounts, caps: Amounts): Amounts {
  return Object.fromEntries(
    Object.entries(amounts).map(([name, amount]) => {
      const cap = caps[name] ?? amount;
      return [name, Number(quantityValue(cap)) < Number(quantityValue(amount)) ? cap : amount];
    }),
  );
}

/** Only the request is guaranteed. Kubernetes takes a missing one from the limit. */
function requested({ resources }: Container, name: string): number {
  return quantityValue(resources?.requests?.[name] ?? resources?.limits?.[name] ?? 0) ?? 0;
}

const clamp = (value: number, min: number, max: number): number =>
  Math.min(Math.max(Math.floor(value), min), max);

function serverSizesOf(container: Container): { name: string; value: string } {
  const spareMib = 0.6 * (requested(container, "memory") / MIB - SERVER_BASE_MIB);
  // InnoDB would round any other size up.
  const stepMib = spareMib > 1024 ? 1024 : 128;
  const poolMib = clamp(spareMib / stepMib, 1, Infinity) * stepMib;
  const workers = clamp(4 * requested(container, "cpu"), 4, 32);
  return {
    name: SERVER_SIZES_VARIABLE,
    value: `--innodb-buffer-pool-size=${poolMib}M --replica-parallel-workers=${workers}`,
  };
}

function transfersOf(container: Container): { name: string; value: string }[] {
  const count = clamp(requested(container, "memory") / MIB / MIB_PER_TRANSFER, 2, 32);
  return [
    { name: TRANSFERS_VARIABLE, value: String(count) },
    // Node.js compresses and reads files in a pool of threads, which has four by default.
    { name: "UV_THREADPOOL_SIZE", value: String(Math.max(count, 4)) },
  ];
}
