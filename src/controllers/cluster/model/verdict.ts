// The result of classify.ts: whether the operator may change a Cluster's objects, and if not, why.

import type { ConditionReason } from "../../../api/conditions.ts";

export type ClusterClassification =
  | { readonly state: "free" }
  | {
    readonly state: "deleting" | "invalid" | "paused" | "blocked" | "waiting";
    readonly reason: ConditionReason;
    readonly message: string;
    /** For `blocked`: the objects with conflicting names, each in the form `Service db/main`. */
    readonly foreign?: readonly string[];
  };

/** The Event message for a name conflict, worded exactly as in oracle/mysql-operator. */
export function describeNameConflict(object: string): string {
  return `${object} already exists and is not managed by Cluster`;
}
