// The Restore object: a dump is loaded once into a Cluster that runs, or a Cluster begins anew with a physical backup. The
// original operator's fields keep their names.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import {
  conditionsSchema,
  observedGenerationSchema,
  RESTORE_CONDITION_TYPES,
  time,
} from "../conditions.ts";
import { type Parsed, parseSpec } from "../parse-spec.ts";
import { localReference } from "../cluster/pod-fields.ts";
import { recoveryPointSchema } from "./recovery-point.ts";
import { immutable, withRules } from "../rule.ts";
import { untilSchema } from "./recovery-target.ts";

/** What becomes of the data that members have before a physical backup is restored. */
export const PREVIOUS_DATA = ["Keep", "Delete"] as const;
export type PreviousData = typeof PREVIOUS_DATA[number];

/** First line of the termination message of `backup restore` once it has made room. */
export const PREVIOUS_DATA_DELETED = "the previous data was deleted";

export const restoreSpecSchema = withRules(
  z.object({
    cluster: localReference("The Cluster that gets the data."),
    backup: localReference(
      "A Backup. What mysqldump has made is loaded while the Cluster runs. For a physical one all members stop, and begin anew with its data.",
    ),
    until: untilSchema.optional(),
    previousData: z.enum(PREVIOUS_DATA).describe(
      "For a physical backup: whether the members' volumes keep the data of before, beside the new. Delete: it is deleted once a server has run on the restored data. If the first member's volume has no room for both, it is deleted there earlier, after the backup, the settings and until have been checked. Default: Keep.",
    ).default("Keep"),
    scheduledMember: z.string().max(253).describe(
      "The original operator wrote here who restores. With it nothing is done.",
    ).optional(),
  }),
  [],
  [immutable("a restore is done only once", "put the old value back, or make another Restore")],
).describe("What is restored where. Databases of a dump take the place of those that are there.");

export const restoreStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(RESTORE_CONDITION_TYPES),
  timeStarted: time("When it began.").optional(),
  timeCompleted: time("When all was there.").optional(),
  restoredTo: recoveryPointSchema.optional(),
}).describe("What was observed. Never written by users.");

export type RestoreSpec = z.output<typeof restoreSpecSchema>;
export type RestoreStatus = z.infer<typeof restoreStatusSchema>;

export interface Restore extends KubeObject {
  spec?: z.input<typeof restoreSpecSchema>;
  status?: RestoreStatus;
}

export function parseRestoreSpec(spec: unknown): Parsed<RestoreSpec> {
  return parseSpec(restoreSpecSchema, spec, "mysqlrestore");
}
