// The Database kind: a MySQL database (schema) in a Cluster.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { localObjectReferenceSchema } from "../cluster/pod-fields.ts";
import { timestampSchema } from "../conditions.ts";
import { withValidationRules } from "../rule.ts";
import { applicationStatusSchema, DELETION_POLICIES, immutableFieldRule } from "./common-fields.ts";
import { databaseNameSchema } from "./privileges.ts";

const characterSetName = z.string().max(64).regex(/^[A-Za-z0-9_]+$/);

export const databaseSpecSchema = withValidationRules(
  z.object({
    cluster: localObjectReferenceSchema("The Cluster. Immutable."),
    name: databaseNameSchema.describe("Name in MySQL. Immutable. Default: metadata.name.")
      .optional(),
    characterSet: characterSetName.describe("For new tables. Default: the server's.").optional(),
    collation: characterSetName.describe("Default for new tables.").optional(),
    adopt: z.boolean().describe("Allows altering and dropping a database that already had content.")
      .optional(),
    deletionPolicy: z.enum(DELETION_POLICIES)
      .describe("Delete drops the database and its data when this object is deleted.")
      .default("Retain"),
  }),
  [],
  ["cluster", "name"].map((field) => immutableFieldRule(field, "Database")),
).describe("The database to create, or to manage if it exists.");

export const databaseStatusSchema = applicationStatusSchema.extend({
  origin: z.enum(["Unknown", "Created", "Existing", "Dropped"]).describe(
    "Database: Created also if it was found empty, and Existing if it had content.",
  ).optional(),
  droppedAt: timestampSchema("Database: when it was found missing.").optional(),
}).describe("Observed state. Read-only.");

export type DatabaseStatus = z.infer<typeof databaseStatusSchema>;

export type DatabaseSpec = z.output<typeof databaseSpecSchema>;

export interface Database extends KubeObject {
  spec?: z.input<typeof databaseSpecSchema>;
  status?: DatabaseStatus;
}
