// What a Cluster object tells its agents about a switchover that can wait.

import type { Cluster } from "./cluster.ts";

/** Set by the user beside `set-primary`, to the same Pod: the switchover waits for nothing. */
export const FORCE_SWITCHOVER_ANNOTATION = "mysql.oracle.com/force-switchover";
/** Set by the operator to the primary that a rolling restart evicts next; its report answers. */
export const RESTART_NEXT_ANNOTATION = "mysql.oracle.com/restart-next";

export type SwitchoverRequests = {
  readonly forcedTo?: string | undefined;
  readonly restartNext?: string | undefined;
  /** A member reports SchemasDiffer: another primary might lack the applications' data. */
  readonly schemasDiffer?: boolean;
};

export function switchoverRequests({ metadata, status }: Cluster): SwitchoverRequests {
  return {
    forcedTo: metadata.annotations?.[FORCE_SWITCHOVER_ANNOTATION],
    restartNext: metadata.annotations?.[RESTART_NEXT_ANNOTATION],
    schemasDiffer: status?.conditions?.some(({ reason }) => reason === "SchemasDiffer") === true,
  };
}
