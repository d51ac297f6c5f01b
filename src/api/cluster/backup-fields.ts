// The fields of Cluster.spec that use a backup storage: binary log archiving and initial data.

import { z } from "zod";
import { recoveryTargetSchema } from "../backup/recovery-target.ts";
import { storagePathSchema, storageProviderSchema } from "../backup/storage-provider.ts";
import { withValidationRules } from "../rule.ts";
import { localObjectReferenceSchema } from "./pod-fields.ts";
import { initFromSourceSchema } from "./replica-fields.ts";

export const binlogArchiveSchema = z.object({
  storageProvider: storageProviderSchema,
  encryptionKeySecret: localObjectReferenceSchema(
    'Secret whose entry "key" (at least 32 characters) encrypts the logs. Default: not encrypted.',
  ).optional(),
  intervalSeconds: z.int().min(1).max(3600).describe(
    "Seconds between uploads of binary logs. Writes since the last upload cannot be " +
      "restored. Default: 10.",
  ).default(10),
}).describe(
  "Archives binary logs for point-in-time recovery. Backups must use the same " +
    "storageProvider. A change causes a rolling restart. Default: none.",
);

export const initFromSchema = withValidationRules(
  z.object({
    backup: localObjectReferenceSchema(
      "The Backup to restore. The Cluster waits until this Backup is complete.",
    ).optional(),
    location: z.object({
      storageProvider: storageProviderSchema,
      path: storagePathSchema(
        "The Backup's status.outcome.location or, with until, the Cluster's folder, which precedes /backups.",
      ),
      encryptionKeySecret: localObjectReferenceSchema(
        'Secret whose entry "key" decrypts the backup. Default: not encrypted.',
      ).optional(),
    }).describe("Selects a backup by its storage path, so that no Backup object is needed.")
      .optional(),
    cluster: localObjectReferenceSchema(
      "With until: a Cluster in this namespace, from whose archive a backup is chosen.",
    ).optional(),
    until: recoveryTargetSchema.optional(),
    clone: localObjectReferenceSchema(
      "A running Cluster to copy, in this namespace and of the same MySQL series.",
    ).optional(),
    source: initFromSourceSchema.optional(),
  }),
  [{
    cel:
      "[has(self.backup), has(self.location), has(self.cluster), has(self.clone), has(self.source)]" +
      ".filter(x, x).size() == 1",
    check: ({ backup, location, cluster, clone, source }) =>
      [backup, location, cluster, clone, source].filter((one) => one !== undefined).length === 1,
    message: "exactly one data source is required",
    remedy: "set one of backup, location, cluster, clone and source",
  }],
).describe(
  "The data that a new Cluster starts from. The Cluster uses its own system passwords and " +
    "settings, not those in that data. This field can be changed until the data is " +
    "restored. It can be removed at any time. A Cluster recreated with the same initFrom " +
    "reuses its retained volumes. Default: no data.",
);
