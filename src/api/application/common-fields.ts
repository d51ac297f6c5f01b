// The fields, conditions and reasons that Databases and Users share.

import { z } from "zod";
import { conditionsSchema, observedGenerationSchema, timestampSchema } from "../conditions.ts";
import { act, information, type Reasons, waitUpTo } from "../reason.ts";
import { immutabilityRule, type TransitionRule } from "../rule.ts";

export const DELETION_POLICIES = ["Retain", "Delete"] as const;

export const APPLICATION_CONDITION_REASONS = {
  Applied: information("the primary has the database or account as specified"),
  Pending: waitUpTo(5, "the primary's agent has not applied the latest change yet"),
  ClusterNotReady: waitUpTo(15, "the Cluster is missing, paused or without a writable primary"),
  InvalidSpec: act("the spec is invalid, or exceeds the Cluster's limits"),
  NameConflict: act("another object or account has the name"),
  ReferenceMissing: act("a Secret or ConfigMap is missing or unusable"),
  StatementFailed: act("MySQL refused a statement, which is retried"),
  InitSqlFailed: act("the init SQL failed or was interrupted"),
  DatabaseDropped: act("the database has disappeared, and that is not acknowledged yet"),
  NeedsAttention: act("for Warning: the spec is applied, but may not do what you expect"),
  Deleting: waitUpTo(5, "the database or account is being dropped"),
  ReconcileFailed: waitUpTo(5, "an API server request failed and is retried"),
} as const satisfies Reasons;

export type ApplicationReason = keyof typeof APPLICATION_CONDITION_REASONS;

export const applicationStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema({ Ready: true, Reconciling: true, Stalled: true, Warning: true }),
  lastDriftRepair: timestampSchema("When the agent last undid a change made with SQL.").optional(),
});

/** Forbids adding, changing and removing a field of the spec. */
export function immutableFieldRule(field: string, kind: string): TransitionRule {
  const [now, before] = [`self.${field}`, `oldSelf.${field}`];
  return {
    ...immutabilityRule(
      `spec.${field} is immutable`,
      `check spec.deletionPolicy, then delete the ${kind} and create it again`,
    ),
    cel: `has(${now}) ? has(${before}) && ${now} == ${before} : !has(${before})`,
  };
}
