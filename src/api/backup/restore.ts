// The Restore kind: loads a dump into a running Cluster, or replaces a Cluster's data with a
// physical backup. Fields of oracle/mysql-operator keep their names.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import {
  conditionsSchema,
  observedGenerationSchema,
  RESTORE_CONDITION_TYPES,
  timestamp,
} from "../conditions.ts";
import { type Parsed, parseSpec } from "../parse-spec.ts";
import { localReference } from "../cluster/pod-fields.ts";
import { recoveryPointSchema } from "./recovery-point.ts";
import { immutable, withRules } from "../rule.ts";
import { untilSchema } from "./recovery-target.ts";

/** What happens to the members' existing data when a physical backup is restored. */
export const PREVIOUS_DATA = ["Keep", "Delete"] as const;
export type PreviousData = typeof PREVIOUS_DATA[number];

/** First line of the termination message of `backup restore` if it deleted data to free space. */
export const PREVIOUS_DATA_DELETED = "the previous data was deleted";

export const restoreSpecSchema = withRules(
  z.object({
    cluster: localReference("The Cluster to restore into."),
    backup: localReference(
      "The Backup to restore. A dump is loaded while the Cluster runs. A physical backup " +
        "stops all members and replaces their data.",
    ),
    until: untilSchema.optional(),
    previousData: z.enum(PREVIOUS_DATA).describe(
      "For a physical backup: whether the members' volumes keep the previous data. Delete " +
        "removes it once a server has run on the restored data. If the first member's volume " +
        "cannot hold both, it is deleted there earlier, after the backup, settings and until " +
        "are checked. Default: Keep.",
    ).default("Keep"),
    scheduledMember: z.string().max(253).describe(
      "Written by oracle/mysql-operator. A Restore that has it is not run.",
    ).optional(),
  }),
  [],
  [immutable("a Restore's spec is immutable", "revert the change, or create another Restore")],
).describe("What to restore, and where. Databases in a dump replace those of the same name.");

export const restoreStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(RESTORE_CONDITION_TYPES),
  timeStarted: timestamp("When the restore started.").optional(),
  timeCompleted: timestamp("When the restore completed.").optional(),
  restoredTo: recoveryPointSchema.optional(),
}).describe("Observed state. Read-only.");

export type RestoreSpec = z.output<typeof restoreSpecSchema>;
export type RestoreStatus = z.infer<typeof restoreStatusSchema>;

export interface Restore extends KubeObject {
  spec?: z.input<typeof restoreSpecSchema>;
  status?: RestoreStatus;
}

export function parseRestoreSpec(spec: unknown): Parsed<RestoreSpec> {
  return parseSpec(restoreSpecSchema, spec, "mysqlrestore");
}
