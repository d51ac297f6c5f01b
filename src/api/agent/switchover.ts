// The inputs to a planned switchover that agents read from the Cluster object.

import type { Cluster } from "../cluster/cluster.ts";
import { FORCE_SWITCHOVER_ANNOTATION, RESTART_NEXT_ANNOTATION } from "../labels.ts";

export type SwitchoverInputs = {
  readonly forcedTo?: string | undefined;
  readonly restartNext?: string | undefined;
  /**
   * True if a member reports SchemasDiffer. A new primary might then lack some databases or tables.
   */
  readonly schemasDiffer?: boolean;
};

export function hasDifferingSchemas(status: Cluster["status"]): boolean {
  return status?.warnings?.some(({ reason }) => reason === "SchemasDiffer") === true;
}

export function readSwitchoverInputs({ metadata, status }: Cluster): SwitchoverInputs {
  return {
    forcedTo: metadata.annotations?.[FORCE_SWITCHOVER_ANNOTATION],
    restartNext: metadata.annotations?.[RESTART_NEXT_ANNOTATION],
    schemasDiffer: hasDifferingSchemas(status),
  };
}
