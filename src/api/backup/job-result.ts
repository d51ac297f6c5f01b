// The termination message of a Restore's Job. Its first line is JSON for the operator's decisions,
// and the rest is text for the user.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";

const factsSchema = z.object({
  /** What has become of the Cluster's previous data. */
  data: z.enum(["untouched", "changed", "deleted"]),
  hasWarning: z.boolean().optional(),
});

export type JobFacts = z.infer<typeof factsSchema>;

export function renderJobResult(facts: JobFacts | undefined, text: string): string {
  if (facts === undefined) return text;
  // The notice is all that the user sees of a Job that is killed afterwards.
  const notice = facts.data === "deleted" ? ["the previous data was deleted"] : [];
  return [JSON.stringify(facts), ...notice, text].join("\n");
}

export function parseJobResult(
  message = "",
): Partial<JobFacts> & { readonly lines: readonly string[] } {
  const lines = message.split("\n").filter(Boolean);
  const facts = factsSchema.safeParse(parseJson(lines[0] ?? "")).data;
  return facts === undefined ? { lines } : { ...facts, lines: lines.slice(1) };
}
