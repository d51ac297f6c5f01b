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
    proxy: z.string().max(256).regex(/^https?:\/\/[A-Za-z0-9.:[\]-]+\/?$/).describe(
      "URL of an HTTP proxy, without a login. Default: none.",
    ).optional(),
    identity: z.enum(["AWS", "Google"]).describe(
      "Without credentialsSecret: whose workload identity to use. Default: AWS.",
    ).optional(),
    serverSideEncryption: z.object({
      type: z.enum(["AES256", "aws:kms"]).describe("The encryption method."),
      keyId: z.string().max(2048).regex(/^[\w:/+=,.@-]+$/)
        .describe("KMS key for aws:kms. Default: the account's default key.").optional(),
    }).describe("Server-side encryption of each object. Default: the bucket's setting.").optional(),
  }),
  [keyIdOnlyForKms],
).describe("An S3 or S3-compatible bucket.");

const { caBundle, endpoint, prefix, proxy, serviceAccountName } = s3Schema.shape;

const azureSchema = z.object({
  account: z.string().max(24).regex(/^[a-z0-9]+$/).describe("Name of the storage account."),
  container: z.string().max(63).regex(/^[a-z0-9-]+$/).describe(
    "Name of the container, which must exist.",
  ),
  endpoint: endpoint.unwrap().describe("Default: https://ACCOUNT.blob.core.windows.net.")
    .optional(),
  credentialsSecret: localObjectReferenceSchema(
    'Secret with the key "accountKey". Default: workload identity.',
  ).optional(),
  serviceAccountName,
  prefix,
  caBundle,
  proxy,
}).describe("A container of Azure Blob Storage.");

const claimSchema = z.object({
  claimName: z.string().min(1).max(253).regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
    .describe("PersistentVolumeClaim in the same namespace, which must exist."),
  path: storagePathSchema("Directory on the volume. Default: its root.").optional(),
}).describe("A dedicated backup volume.");

type Provider = { s3?: unknown; azure?: unknown; persistentVolumeClaim?: unknown };

const exactlyOneStorage: ValidationRule<Provider> = {
  cel: "[has(self.s3), has(self.azure), has(self.persistentVolumeClaim)].filter(x, x).size() == 1",
  check: ({ azure, persistentVolumeClaim, s3 }) =>
    [s3, azure, persistentVolumeClaim].filter(Boolean).length === 1,
  message: "exactly one backup storage is required",
  remedy: "set one of s3, azure and persistentVolumeClaim",
};

export const storageProviderSchema = withValidationRules(
  z.object({
    s3: s3Schema.optional(),
    azure: azureSchema.optional(),
    persistentVolumeClaim: claimSchema.optional(),
  }),
  [exactlyOneStorage],
).describe("Where backups are stored.");

export type StorageProvider = z.output<typeof storageProviderSchema>;

/**
 * The prefix of all object keys in this backup storage, with a trailing slash. "" if it has none.
 */
export function storagePrefixOf({ azure, s3, persistentVolumeClaim }: StorageProvider): string {
  const prefix = (s3 ?? azure)?.prefix ?? persistentVolumeClaim?.path;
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

function folderOf({ azure, persistentVolumeClaim: claim, s3 }: GivenProvider): string {
  const root = azure
    ? `container ${azure.account}/${azure.container}`
    : s3 === undefined
    ? `volume claim ${claim?.claimName}`
    : `bucket ${s3.bucket}`;
  const prefix = (s3 ?? azure)?.prefix ?? claim?.path;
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

/** The fields that S3 and Azure share. Undefined for a volume. */
export const cloudStorageOf = (
  provider: StorageProvider | undefined,
): StorageProvider["azure" | "s3"] => provider?.s3 ?? provider?.azure;
