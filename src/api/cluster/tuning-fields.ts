// The fields `spec.volumeAutoExpansion` and `spec.logs`.

import { z } from "zod";
import { quantitySchema } from "../quantity.ts";

export const volumeAutoExpansionSchema = z.object({
  maxSize: quantitySchema.meta({ description: "The largest size to expand a data volume to." }),
}).describe(
  "Expands the data volumes before they fill up, without changing the spec. Default: off.",
);

export const logsSchema = z.object({
  slowQueries: z.object({
    thresholdSeconds: z.number().min(0).max(86_400).describe(
      "Statements that run longer are logged. Default: 1.",
    ).default(1),
  }).describe(
    "Writes slow statements, including their data, to the agent's log. Default: off.",
  ).optional(),
}).describe("Additional logs.");
