// The `storageProvider` field: where backups are stored. The `s3` fields that also exist in
// oracle/mysql-operator have the same names here.

import { z } from "zod";
import { localObjectReferenceSchema } from "../cluster/pod-fields.ts";
import { type ValidationRule, withValidationRules } from "../rule.ts";

/** Paths that are valid both as S3 keys and as file paths. */
const PATH_PATTERN = "^[A-Za-z0-9_-][A-Za-z0-9._-]*(/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$";

export const storagePathSchema = (description: string) =>
  z.string().max(512).regex(new RegExp(PATH_PATTERN), {
    error: "must be a relative path of letters, digits and ._- separated by /",
  }).describe(description);

type S3 = {
  serverSideEncryption?: { type: string; keyId?: string | undefined } | undefined;
};

const keyIdOnlyForKms: ValidationRule<S3> = {
  cel: "!has(self.serverSideEncryption) || !has(self.serverSideEncryption.keyId) || " +
    "self.serverSideEncryption.type == 'aws:kms'",
  check: ({ serverSideEncryption: sse }) => sse?.keyId === undefined || sse.type === "aws:kms",
  at: "serverSideEncryption",
  message: "keyId applies only to aws:kms",
  remedy: "set the encryption type to aws:kms, or remove keyId",
};

const s3Schema = withValidationRules(
  z.object({
    bucket: z.string().min(1).max(255).regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/)
      .describe("Name of the bucket, which must exist."),
    region: z.string().min(1).max(64).regex(/^[a-z0-9-]+$/)
      .describe("Region of the bucket. Default: us-east-1.")
      .default("us-east-1"),
    endpoint: z.string().min(1).max(1024).regex(/^(https?:\/\/)?[A-Za-z0-9.:[\]-]+(\/[\w./-]*)?$/)
      .describe("Address of the S3 service; HTTPS unless it starts with http://. Default: AWS.")
      .optional(),
    forcePathStyle: z.boolean().describe(
      "Use path-style URLs, which most S3-compatible services need. Default: false.",
    ).default(false),
    credentialsSecret: localObjectReferenceSchema(
      'Secret with the keys "accessKey", "secretKey" and optionally "sessionToken". ' +
        "Default: the ServiceAccount's cloud IAM role.",
    ).optional(),
    serviceAccountName: z.string().max(253).regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/).describe(
      "ServiceAccount whose cloud IAM role accesses the bucket. Default: the agents' " +
        "ServiceAccount.",
    ).optional(),
    prefix: storagePathSchema("Prefix of all object keys. Default: none.")
      .optional(),
    caBundle: z.string().max(65_536).describe(
      "CA certificates for the endpoint, as PEM or base64-encoded PEM. Default: the public CAs.",
    ).optional(),
    serverSideEncryption: z.object({
      type: z.enum(["AES256", "aws:kms"]).describe("The encryption method."),
      keyId: z.string().max(2048).regex(/^[\w:/+=,.@-]+$/)
        .describe("KMS key for aws:kms. Default: the account's default key.").optional(),
    }).describe("Server-side encryption of each object. Default: the bucket's setting.").optional(),
  }),
  [keyIdOnlyForKms],
).describe("An S3 or S3-compatible bucket.");

const claimSchema = z.object({
  claimName: z.string().min(1).max(253).regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
    .describe("PersistentVolumeClaim in the same namespace, which must exist."),
  path: storagePathSchema("Directory on the volume. Default: its root.").optional(),
}).describe("A dedicated backup volume.");

type Provider = { s3?: unknown; persistentVolumeClaim?: unknown };

const exactlyOneStorage: ValidationRule<Provider> = {
  cel: "has(self.s3) != has(self.persistentVolumeClaim)",
  check: (value) => (value.s3 === undefined) !== (value.persistentVolumeClaim === undefined),
  message: "exactly one backup storage is required",
  remedy: "set either s3 or persistentVolumeClaim",
};

export const storageProviderSchema = withValidationRules(
  z.object({ s3: s3Schema.optional(), persistentVolumeClaim: claimSchema.optional() }),
  [exactlyOneStorage],
).describe("Where backups are stored.");

export type StorageProvider = z.output<typeof storageProviderSchema>;

/**
 * The prefix of all object keys in this backup storage, with a trailing slash. "" if it has none.
 */
export function storagePrefixOf({ s3, persistentVolumeClaim }: StorageProvider): string {
  const prefix = s3?.prefix ?? persistentVolumeClaim?.path;
  return prefix === undefined ? "" : `${prefix}/`;
}

type GivenProvider = z.input<typeof storageProviderSchema>;

/**
 * True if both providers name the same storage location. Credentials, region, addressing style and
 * the spelling of the endpoint are ignored.
 */
export function isSameStorage(a: GivenProvider, b: GivenProvider): boolean {
  return describeStorage(a) === describeStorage(b);
}

/**
 * Like isSameStorage(), but ignores the S3 endpoints, because one service may have two addresses.
 */
export function mayBeSameStorage(a: GivenProvider, b: GivenProvider): boolean {
  return folderOf(a) === folderOf(b);
}

export function describeStorage(provider: GivenProvider): string {
  const service = serviceOf(provider.s3?.endpoint);
  return service === undefined ? folderOf(provider) : `${folderOf(provider)} at ${service}`;
}

function folderOf({ persistentVolumeClaim: claim, s3 }: GivenProvider): string {
  const root = s3 === undefined ? `volume claim ${claim?.claimName}` : `bucket ${s3.bucket}`;
  const prefix = s3?.prefix ?? claim?.path;
  return prefix === undefined ? root : `${root}/${prefix}`;
}

/**
 * Normalises an S3 endpoint for comparison. Returns undefined for all AWS endpoints, because bucket
 * names are unique across AWS.
 */
function serviceOf(endpoint: string | undefined): string | undefined {
  if (endpoint === undefined) return undefined;
  const url = URL.parse(/^https?:/.test(endpoint) ? endpoint : `https://${endpoint}`);
  if (url === null) return endpoint;
  const service = url.host + url.pathname.replace(/\/+$/, "");
  return service.endsWith(".amazonaws.com") ? undefined : service;
}
