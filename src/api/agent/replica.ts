// What the primary's agent reports about replication from `spec.replica.source`. The operator copies
// the report to `status.replica`, and uses its state as the reason of the condition Replicating.

import { z } from "zod";
import { shortHash } from "../../base/hash.ts";
import type { ReplicaSpec } from "../cluster/replica-fields.ts";
import { act, information, type Reasons, waitUpTo } from "../reason.ts";

/** The keys are condition reasons, so they are never renamed. */
export const REPLICA_STATES = {
  Following: information("the standby applies the source's transactions"),
  Connecting: waitUpTo(5, "replication from the source is starting"),
  Active: information("the Cluster takes writes and does not follow its source"),
  ReplicaLagging: waitUpTo(15, "the standby is over 30 s behind, in addition to delaySeconds"),
  SourceUnreachable: act("the source does not answer, or refuses the login"),
  SourceLogsPurged: act("the source has purged binary logs that the standby needs"),
  ReplicationStopped: act("the standby cannot receive or apply transactions"),
  ReplicaDiverged: act(
    "the standby's transactions differ from the source's, so it does not follow",
  ),
  SourceStillWritten: act("the Cluster is active, but its source takes writes too"),
} as const satisfies Reasons;

export type ReplicaState = keyof typeof REPLICA_STATES;

export const replicaReportSchema = z.object({
  role: z.enum(["Active", "Standby"]).describe("Whether applications can write."),
  enabled: z.boolean().describe("The spec.replica.enabled that the agent has seen."),
  source: z.string().describe("The source's host and port; empty without spec.replica."),
  state: z.enum(Object.keys(REPLICA_STATES) as [ReplicaState]).describe("State of replication."),
  message: z.string().describe("Details, with any remedy."),
  lagSeconds: z.int().describe("How far the standby is behind; absent if unknown.").optional(),
  errant: z.string().describe("The GTIDs in which a diverged standby differs from its source.")
    .optional(),
  needsCopy: z.boolean().describe("True if a transaction fails in a way that no retry cures.")
    .optional(),
  cutover: z.string().describe("Why a requested cut-over waits.").optional(),
}).describe("Replication from spec.replica.source.");

export type ReplicaReport = z.infer<typeof replicaReportSchema>;

const HEALTHY_STATES: readonly string[] = ["Following", "Connecting", "Active"];

/** True for the states that make the Cluster Degraded. */
export function isReplicaFailure(reason: string): boolean {
  return Object.hasOwn(REPLICA_STATES, reason) && !HEALTHY_STATES.includes(reason);
}

/** Hashes the fields of spec.replica that the report does not repeat. */
export function hashReplicaOptions(spec: ReplicaSpec | undefined): string {
  const { caBundle, credentialsSecret, verifyIdentity } = spec?.source ?? {};
  return shortHash(
    JSON.stringify([
      spec?.peer,
      spec?.delaySeconds,
      caBundle,
      credentialsSecret?.name,
      verifyIdentity,
    ]),
  );
}

/** The report's `source`. The operator compares it with the spec to detect an outdated report. */
export function formatSourceAddress(
  { host, port }: { readonly host: string; readonly port: number },
): string {
  return `${host}:${port}`;
}

/**
 * True if the spec says neither how to verify the source, nor that any server may get the password.
 */
export function lacksTrust({ caBundle, insecureSkipTLSVerify }: ReplicaSpec["source"]): boolean {
  return caBundle === undefined && !insecureSkipTLSVerify;
}

/** Stored data up to 0.6.0: the source in `status.unverifiedSource` needs no caBundle. */
export function withKnownSource<T extends Pick<ReplicaSpec, "source">>(
  replica: T,
  status: { readonly unverifiedSource?: string | undefined } | undefined,
): T {
  const { source } = replica;
  if (formatSourceAddress(source) !== status?.unverifiedSource) return replica;
  return { ...replica, source: { ...source, insecureSkipTLSVerify: true } };
}
