// The termination message of the Job behind `kubectl mysql changes`.

import { z } from "zod";

export const searchSummarySchema = z.object({
  /** True if `undo --apply` can revert some listed change. */
  canApply: z.boolean(),
  /** True if it cannot revert some. */
  needsCopy: z.boolean(),
  /** True if the archive does not reach back to the start of the period. */
  beginsLater: z.boolean(),
  /** Set if the search has reached the end of the archive. A long set is left out. */
  archiveEnd: z.object({ until: z.string().optional(), gtids: z.string().optional() }).optional(),
});

export type SearchSummary = z.infer<typeof searchSummarySchema>;
