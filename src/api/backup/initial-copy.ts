// The contract between the operator and the Job that copies a running server for `spec.initFrom`:
// what the Job is asked to copy, and what it reports in the Cluster's `status.initialCopy`.

import { z } from "zod";
import { initFromSourceSchema, replicaSchema } from "../cluster/replica-fields.ts";

const sourceRequestSchema = z.object({
  replica: replicaSchema.omit({ enabled: true }),
  from: initFromSourceSchema,
  /** The hash of a plan RecloneStandby. The copy is then made beside the volume's existing data. */
  beside: z.string().optional(),
});

export const copyRequestSchema = z.union([z.object({ cluster: z.string() }), sourceRequestSchema]);

/** The request for `initFrom.source`. */
export type SourceRequest = z.output<typeof sourceRequestSchema>;
export type CopyRequest = z.output<typeof copyRequestSchema>;

export const initialCopySchema = z.object({
  /** The Job's Pod that wrote this report. */
  podUid: z.string(),
  /** Absent until the check has passed. */
  method: z.enum(["Clone", "Dump"]).optional(),
  copiedBytes: z.int(),
  /** The source's estimate. */
  totalBytes: z.int(),
  /** What prevents the copy, each with its remedy. */
  obstacles: z.array(z.string()),
  /** Where the copy differs from its source, and what will matter at the cut-over. */
  warnings: z.array(z.string()),
  /** The columns whose values a dump has changed. Stored data up to 0.3.0: absent. */
  changedColumns: z.array(z.string()).optional(),
});

/** The field in the CRD. It leaves out the properties, so readers must parse the value. */
export const initialCopyFieldSchema = z.looseObject({}).describe(
  "The first copy's method, copiedBytes, totalBytes, obstacles and warnings.",
);

export type InitialCopyStatus = z.infer<typeof initialCopySchema>;
export type CopyMethod = NonNullable<InitialCopyStatus["method"]>;
