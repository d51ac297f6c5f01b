// Where backups are kept, as a Backup and a Cluster that starts from one name it. The fields under `s3` that the original
// operator had keep their names.

import { z } from "zod";
import { localReference } from "../cluster/pod-fields.ts";
import { type Rule, withRules } from "../rule.ts";

/** What every place takes as a part of a key. */
const PATH_PATTERN = "^[A-Za-z0-9_-][A-Za-z0-9._-]*(/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$";

export const storagePath = (description: string) =>
  z.string().max(512).regex(new RegExp(PATH_PATTERN), {
    error: "must be names of letters, digits and ._- with / between them",
  }).describe(description);

type S3 = {
  serverSideEncryption?: { type: string; keyId?: string | undefined } | undefined;
};

const keyIdOnlyForKms: Rule<S3> = {
  cel: "!has(self.serverSideEncryption) || !has(self.serverSideEncryption.keyId) || " +
    "self.serverSideEncryption.type == 'aws:kms'",
  check: ({ serverSideEncryption: one }) => one?.keyId === undefined || one.type === "aws:kms",
  at: "serverSideEncryption",
  message: "only aws:kms has keys",
  remedy: "set type: aws:kms, or remove keyId",
};

const s3Schema = withRules(
  z.object({
    bucket: z.string().min(1).max(255).regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/)
      .describe("Name of the bucket, which must exist."),
    region: z.string().min(1).max(64).regex(/^[a-z0-9-]+$/)
      .describe("Region of the bucket; look-alikes of S3 mostly take any. Default: us-east-1.")
      .default("us-east-1"),
    endpoint: z.string().min(1).max(1024).regex(/^(https?:\/\/)?[A-Za-z0-9.:[\]-]+(\/[\w./-]*)?$/)
      .describe("Address of the service; https unless it says http://. Default: that of AWS.")
      .optional(),
    forcePathStyle: z.boolean().describe(
      "Whether the bucket's name is in the path instead of the host's name, as most look-alikes want it. Default: false.",
    ).default(false),
    credentialsSecret: localReference(
      "Secret with accessKey and secretKey, and sessionToken if the keys have one. Default: the role that the cloud gives to the ServiceAccount.",
    ).optional(),
    serviceAccountName: z.string().max(253).regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/).describe(
      "ServiceAccount of the Pods that use the storage, if a role belongs to it. Default: that of the Cluster's agents.",
    ).optional(),
    prefix: storagePath("Goes before the path of everything that is stored. Default: none.")
      .optional(),
    caBundle: z.string().max(65_536).describe(
      "Authority that signed the endpoint's certificate, as PEM or base64 of it. Default: the usual ones.",
    ).optional(),
    serverSideEncryption: z.object({
      type: z.enum(["AES256", "aws:kms"]).describe("How the service encrypts what it keeps."),
      keyId: z.string().max(2048).regex(/^[\w:/+=,.@-]+$/)
        .describe("Key of aws:kms. Default: the account's own.").optional(),
    }).describe("Asked of the service for each object. Default: as the bucket does it.").optional(),
  }),
  [keyIdOnlyForKms],
).describe("A bucket of S3, or of a service that speaks it.");

const claimSchema = z.object({
  claimName: z.string().min(1).max(253).regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
    .describe("PersistentVolumeClaim in the same namespace, which must exist."),
  path: storagePath("Folder on it. Default: its root.").optional(),
}).describe("A volume of its own.");

type Provider = { s3?: unknown; persistentVolumeClaim?: unknown };

const oneOfThem: Rule<Provider> = {
  cel: "has(self.s3) != has(self.persistentVolumeClaim)",
  check: (value) => (value.s3 === undefined) !== (value.persistentVolumeClaim === undefined),
  message: "backups are kept in exactly one place",
  remedy: "set either s3 or persistentVolumeClaim",
};

export const storageProviderSchema = withRules(
  z.object({ s3: s3Schema.optional(), persistentVolumeClaim: claimSchema.optional() }),
  [oneOfThem],
).describe("Where backups are kept.");

export type StorageProvider = z.output<typeof storageProviderSchema>;

/** What everything that is stored there begins with. */
export function prefixOf({ s3, persistentVolumeClaim }: StorageProvider): string {
  const prefix = s3?.prefix ?? persistentVolumeClaim?.path;
  return prefix === undefined ? "" : `${prefix}/`;
}
