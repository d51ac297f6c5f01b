// How the operator and an agent coordinate an in-place resize of mysqld's memory.
//
// The agent sizes mysqld for the smallest memory that the Pod has or is about to have. Before the
// operator lowers the memory, it announces the new value in MEMORY_TARGET_ANNOTATION, and waits
// until the agent reports that mysqld has shrunk. After growth, the agent follows the kubelet.

import { z } from "zod";
import type { ContainerMemory } from "../../mysql/config/sizing.ts";
import type { Container, Pod } from "../kinds.ts";
import { MEMORY_TARGET_ANNOTATION } from "../labels.ts";
import { quantityValue } from "../quantity.ts";

export const sizingReportSchema = z.object({
  memory: z.number(), // the memory for which the agent sizes mysqld, in bytes
  // "Done": the values were read back from mysqld. "Resizing": they are still changing.
  // "NeedsRestart": the buffer pool cannot become small enough while mysqld runs.
  state: z.enum(["Done", "Resizing", "NeedsRestart"]),
  isPoolResizing: z.boolean().optional(), // true while InnoDB resizes the buffer pool
  values: z.record(z.string(), z.number()), // the sized variables, as mysqld reports them
});

export type SizingReport = z.infer<typeof sizingReportSchema>;

/** The memory of mysqld's container. If the given entries differ, the smallest values count. */
export function serverMemoryOf(
  containers: readonly Pick<Container, "name" | "resources">[],
): ContainerMemory {
  const least = (kind: "limits" | "requests"): number | undefined => {
    const amounts = containers.filter(({ name }) => name === "mysql")
      .flatMap(({ resources }) => quantityValue(resources?.[kind]?.["memory"] ?? 0) || []);
    return amounts.length === 0 ? undefined : Math.min(...amounts);
  };
  return { limit: least("limits"), request: least("requests") };
}

/** The memory that mysqld has now. During a resize, the Pod's spec and status differ. */
export function grantedServerMemory({ spec, status }: Pod): ContainerMemory {
  return serverMemoryOf([...spec.containers, ...status?.containerStatuses ?? []]);
}

/** The memory for which the agent sizes mysqld: the granted memory, or a lower announced target. */
export function memoryToSizeFor(pod: Pod): ContainerMemory {
  const granted = grantedServerMemory(pod);
  const target = Number(pod.metadata.annotations?.[MEMORY_TARGET_ANNOTATION]);
  if (!(target > 0 && target < memoryBytes(granted))) return granted;
  return granted.limit === undefined ? { request: target } : { ...granted, limit: target };
}

/** The limit, or else the request, or else 0. */
export function memoryBytes({ limit, request }: ContainerMemory): number {
  return limit ?? request ?? 0;
}
