// The moment at which a restore ends, by the archive of binary logs.

import { z } from "zod";
import { localReference } from "./pod-fields.ts";
import { withRules } from "./rule.ts";

export const LATEST = "latest";

export const untilSchema = withRules(
  z.object({
    time: z.string().max(40).regex(
      /^[0-9]{4}(-[0-9]{2}){2}T[0-9]{2}(:[0-9]{2}){2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$/,
    )
      .describe("The last moment that is restored, such as 2026-01-02T03:04:05Z.").optional(),
    gtid: z.string().max(64).regex(
      /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}:[1-9][0-9]*$/,
    )
      .describe("The first transaction that is left out, as mysqlbinlog shows it.").optional(),
    latest: z.boolean().describe("Everything that was archived.").optional(),
    encryptionKeySecret: localReference(
      "Secret with the key of the archive, if that is not the key of the backup. Every entry is tried. Default for a Restore: that of the Cluster's spec.archive.",
    ).optional(),
  }),
  [{
    cel:
      "[has(self.time), has(self.gtid), has(self.latest) && self.latest].filter(x, x).size() == 1",
    check: ({ time, gtid, latest }) =>
      [time !== undefined, gtid !== undefined, latest === true].filter(Boolean).length === 1,
    message: "a restore ends at exactly one moment",
    remedy: "set one of time, gtid and latest: true",
  }],
).describe(
  "Goes on after the backup, by the archive of its Cluster (archive). Default: the moment of the backup.",
);

/** For the programs that restore: "" is the moment of the backup. */
export function renderUntil({ gtid, latest, time }: UntilSpec = {}): string {
  return time ?? gtid ?? (latest ? LATEST : "");
}

export type UntilSpec = z.output<typeof untilSchema>;
