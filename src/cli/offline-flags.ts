// The settings of `backup list` and `backup extract`, which a user runs outside Kubernetes.
// Credentials and keys come from files, so only their paths are settings.

import { storagePath, storageProviderSchema } from "../api/backup/storage-provider.ts";
import { anyStringSchema, flagBoolean, type FlagValues, list, text, UsageError } from "./flags.ts";
import { commonFlagDefinitions } from "./process-flags.ts";

/** A path in the storage. Tolerates leading and trailing slashes and a final /manifest.json. */
const objectPath = anyStringSchema
  .transform((given) => given.replace(/^\/+|\/+$|\/manifest\.json$/g, ""))
  .refine(
    (given) => given === "" || storagePath("").safeParse(given).success,
    "a storage path of letters, digits and ._- separated by /",
  );

const storageFlagDefinitions = {
  bucket: {
    name: "bucket",
    type: "name",
    description: "The S3 bucket that holds the backups.",
    schema: text.optional(),
  },
  folder: {
    name: "folder",
    type: "path",
    description:
      "A local folder to read instead of a bucket. It must be the root of a backup volume, or " +
      "of a copy of a bucket.",
    schema: text.optional(),
  },
  prefix: {
    name: "prefix",
    type: "path",
    default: "",
    description: "Consider only objects under this path.",
    schema: objectPath,
  },
  endpoint: {
    name: "endpoint",
    type: "URL",
    description: "Address of the S3 service; HTTPS unless it starts with http://. Default: AWS.",
    schema: text.optional(),
  },
  region: {
    name: "region",
    type: "name",
    default: "us-east-1",
    env: "AWS_REGION",
    description: "Region of the bucket.",
    schema: text,
  },
  forcePathStyle: {
    name: "force-path-style",
    type: "true|false",
    default: "false",
    description: "Use path-style URLs, which MinIO and most S3-compatible services need.",
    schema: flagBoolean,
  },
  caFile: {
    name: "ca-file",
    type: "path",
    description: "PEM file of the CA that signed the endpoint's certificate.",
    schema: text.optional(),
  },
  credentials: {
    name: "credentials",
    type: "path",
    default: "~/.aws/credentials",
    env: "AWS_SHARED_CREDENTIALS_FILE",
    description:
      "An AWS shared credentials file, or a folder with the files accessKey and secretKey.",
    schema: text,
  },
  profile: {
    name: "profile",
    type: "name",
    default: "default",
    env: "AWS_PROFILE",
    description: "The profile in the credentials file.",
    schema: text,
  },
  keyFiles: {
    name: "key-file",
    type: "path,...",
    default: "",
    description: "File with the encryption key. Separate several files with commas.",
    schema: list,
  },
  json: {
    name: "json",
    type: "true|false",
    default: "false",
    description: "Print the result as JSON.",
    schema: flagBoolean,
  },
  logLevel: commonFlagDefinitions.logLevel,
  logFormat: { ...commonFlagDefinitions.logFormat, default: "text" },
} as const;

export const listFlagDefinitions = storageFlagDefinitions;

export const extractFlagDefinitions = {
  location: {
    name: "location",
    type: "path",
    description: "Location of the backup or dump to extract, as `backup list` shows it.",
    schema: objectPath.refine((given) => given !== "", "a location from `backup list`"),
  },
  output: {
    name: "output",
    type: "path",
    description: "A new or empty folder for the result.",
    schema: text,
  },
  until: {
    name: "until",
    type: "time|GTID|latest",
    default: "",
    description:
      "Also extract binary logs. Give a time to stop at, the GTID of the first transaction " +
      "to leave out, or `latest` for all archived logs.",
    schema: anyStringSchema,
  },
  ...storageFlagDefinitions,
} as const;

export type ListConfig = FlagValues<typeof listFlagDefinitions>;
export type ExtractConfig = FlagValues<typeof extractFlagDefinitions>;

const EXPECTED_S3_VALUES: Readonly<Record<string, string>> = {
  bucket: "only the bucket's name; a path in it goes to --prefix",
  endpoint: "an address such as https://s3.example.com:9000, without credentials",
  region: "a name such as eu-central-1",
};

/**
 * Checks the storage flags together, by the same rules as a Backup's spec.storageProvider.
 * @throws UsageError
 */
export function validateStorageFlags(
  { bucket, caFile, endpoint, folder, region }: ListConfig,
): void {
  if ((bucket === undefined) === (folder === undefined)) {
    throw new UsageError("Give either --bucket or --folder");
  }
  if (bucket === undefined) {
    if (endpoint === undefined && caFile === undefined) return;
    throw new UsageError("Flags --endpoint and --ca-file need --bucket instead of --folder");
  }
  const { error } = storageProviderSchema.safeParse({ s3: { bucket, endpoint, region } });
  const name = error === undefined ? undefined : String(error.issues[0]?.path[1]);
  // The message leaves out the value, because a URL may contain a password.
  if (name !== undefined) {
    throw new UsageError(`Flag --${name} is invalid: it takes ${EXPECTED_S3_VALUES[name]}`);
  }
}
