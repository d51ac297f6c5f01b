// Reads the annotations and status of a Cluster that an agent needs for a planned switchover.

import type { Cluster } from "../cluster/cluster.ts";
import { listKnownDifferences } from "../cluster/known-differences.ts";
import { SOURCE_SERVER, verificationOf } from "../cluster/verification.ts";
import {
  FORCE_SWITCHOVER_ANNOTATION,
  NEXT_POD_TO_RESTART_ANNOTATION,
  REJOIN_ANNOTATION,
} from "../labels.ts";
import { trustEvidenceOf } from "./fitness.ts";
import { listLaggingPods } from "./lag.ts";

export type SwitchoverInputs = {
  readonly forcedTo?: string | undefined;
  readonly restartNext?: string | undefined;
  readonly rejoin?: string | undefined;
  /** True if the members' schemas differ, so that a new primary might lack databases or tables. */
  readonly schemasDiffer?: boolean;
  /** The Pods that lag beyond the limit. */
  readonly lagging?: readonly string[];
  /** What holds a cut-over or a site switchover. */
  readonly knownDifferences?: readonly string[];
  /** The start of the last `verify`, if that found a standby equal to its source. */
  readonly sourceEqualAt?: string | undefined;
  /** When the copy or backup that the data comes from started. */
  readonly copiedAt?: string | undefined;
};

export function hasDifferingSchemas(status: Cluster["status"]): boolean {
  return trustEvidenceOf(status).schemaOutliers !== undefined;
}

export function isRejoinRequested(
  inputs: SwitchoverInputs | undefined,
  pod: string,
  viewId: string,
): boolean {
  return inputs?.rejoin === `${pod} ${viewId}`;
}

export function readSwitchoverInputs({ metadata, status }: Cluster): SwitchoverInputs {
  return {
    forcedTo: metadata.annotations?.[FORCE_SWITCHOVER_ANNOTATION],
    restartNext: metadata.annotations?.[NEXT_POD_TO_RESTART_ANNOTATION],
    rejoin: metadata.annotations?.[REJOIN_ANNOTATION],
    schemasDiffer: hasDifferingSchemas(status),
    lagging: listLaggingPods(status?.warnings),
    knownDifferences: listKnownDifferences(status),
    sourceEqualAt: findSourceEqualAt(status),
    copiedAt: status?.restoredTo?.time,
  };
}

function findSourceEqualAt(status: Cluster["status"]): string | undefined {
  const { report, startedAt, state } = verificationOf(status) ?? {};
  return state === "Equal" && report?.equal.includes(SOURCE_SERVER) ? startedAt : undefined;
}
