// The settings of the `backup` commands that a user runs outside Kubernetes.
// Credentials and keys come from files, so only their paths are settings.

import {
  cloudStorageOf,
  storagePathSchema,
  storageProviderSchema,
} from "../../api/backup/storage-provider.ts";
import { parseJson } from "../../base/json.ts";
import {
  anyStringSchema,
  booleanFlagSchema,
  commaSeparatedListSchema,
  type FlagValues,
  nonEmptyStringSchema,
  UsageError,
} from "../flags.ts";
import { commonFlagDefinitions } from "../process-flags.ts";

/** A path in the storage. Tolerates leading and trailing slashes and a final /manifest.json. */
const objectPath = anyStringSchema
  .transform((given) => given.replace(/^\/+|\/+$|\/manifest\.json$/g, ""))
  .refine(
    (given) => given === "" || storagePathSchema("").safeParse(given).success,
    "a storage path of letters, digits and ._- separated by /",
  );

const storageFlagDefinitions = {
  bucket: {
    name: "bucket",
    type: "name",
    description: "The S3 bucket that holds the backups.",
    schema: nonEmptyStringSchema.optional(),
  },
  storage: {
    name: "storage",
    type: "JSON",
    description:
      "Instead of --bucket: a Backup's storageProvider for S3 or Azure. With a credentialsSecret, " +
      "--credentials is a folder with that Secret's files. Otherwise the workload identity is used.",
    schema: nonEmptyStringSchema.transform((text) =>
      storageProviderSchema.safeParse(parseJson(text)).data
    ).refine(cloudStorageOf, "a storageProvider with s3 or azure, in JSON format").optional(),
  },
  folder: {
    name: "folder",
    type: "path",
    description: "A local folder to read instead of a bucket: the root of a backup volume, or a " +
      "downloaded copy of a bucket.",
    schema: nonEmptyStringSchema.optional(),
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
    schema: nonEmptyStringSchema.optional(),
  },
  region: {
    name: "region",
    type: "name",
    default: "us-east-1",
    env: "AWS_REGION",
    description: "Region of the bucket.",
    schema: nonEmptyStringSchema,
  },
  forcePathStyle: {
    name: "force-path-style",
    type: "true|false",
    default: "false",
    description: "Use path-style URLs, which MinIO and most S3-compatible services need.",
    schema: booleanFlagSchema,
  },
  caFile: {
    name: "ca-file",
    type: "path",
    description: "PEM file of the CA that signed the endpoint's certificate.",
    schema: nonEmptyStringSchema.optional(),
  },
  credentials: {
    name: "credentials",
    type: "path",
    default: "~/.aws/credentials",
    env: "AWS_SHARED_CREDENTIALS_FILE",
    description:
      "An AWS shared credentials file, or a folder with the files accessKey and secretKey.",
    schema: nonEmptyStringSchema,
  },
  profile: {
    name: "profile",
    type: "name",
    default: "default",
    env: "AWS_PROFILE",
    description: "Name of the profile to use from the AWS credentials file.",
    schema: nonEmptyStringSchema,
  },
  keyFiles: {
    name: "key-file",
    type: "path,...",
    default: "",
    description: "File with the encryption key. Separate several files with commas.",
    schema: commaSeparatedListSchema,
  },
  json: {
    name: "json",
    type: "true|false",
    default: "false",
    description: "Print the result as JSON.",
    schema: booleanFlagSchema,
  },
  logLevel: commonFlagDefinitions.logLevel,
  logFormat: { ...commonFlagDefinitions.logFormat, default: "text" },
} as const;

export const backupListFlagDefinitions = storageFlagDefinitions;

export const backupExtractFlagDefinitions = {
  location: {
    name: "location",
    type: "path",
    description: "Location of the backup or dump to extract, as `backup list` shows it.",
    schema: objectPath.refine(
      (given) => given !== "",
      "a backup location as printed by `backup list`",
    ),
  },
  output: {
    name: "output",
    type: "path",
    description: "A new or empty folder for the extracted files.",
    schema: nonEmptyStringSchema,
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

export const searchFlagDefinitions = {
  since: {
    name: "since",
    type: "time|age",
    default: "24h",
    description: "Search the archive from this time on, or this far back, such as 30m, 2h or 7d.",
    schema: anyStringSchema,
  },
  match: {
    name: "match",
    type: "text",
    default: "",
    description: "Find only changes whose tables or statement contain this text.",
    schema: anyStringSchema,
  },
  runs: {
    name: "runs",
    type: "true|false",
    default: "false",
    description: "Has no effect, because a run of similar transactions is always one entry.",
    schema: booleanFlagSchema,
  },
  all: {
    name: "all",
    type: "true|false",
    default: "false",
    description: "Also list small changes and inserts.",
    schema: booleanFlagSchema,
  },
  each: {
    name: "each",
    type: "true|false",
    default: "false",
    description: "Like --all, but list each transaction of a run on its own line.",
    schema: booleanFlagSchema,
  },
  json: { ...storageFlagDefinitions.json, description: "Print the search's result as JSON." },
} as const;

export const backupChangesFlagDefinitions = {
  location: {
    ...backupExtractFlagDefinitions.location,
    description: "The Cluster's folder, or the location of any of its backups.",
  },
  ...searchFlagDefinitions,
  until: {
    name: "until",
    type: "time|age",
    default: "",
    description: "Search the archive up to this time.",
    schema: anyStringSchema,
  },
  ...storageFlagDefinitions,
} as const;

export type BackupChangesConfig = FlagValues<typeof backupChangesFlagDefinitions>;
export type BackupListConfig = FlagValues<typeof backupListFlagDefinitions>;
export type BackupExtractConfig = FlagValues<typeof backupExtractFlagDefinitions>;

const EXPECTED_S3_VALUES: Readonly<Record<string, string>> = {
  bucket: "a bucket name without a path; pass the path with --prefix",
  endpoint: "an address such as https://s3.example.com:9000, without credentials",
  region: "a name such as eu-central-1",
};

/**
 * Checks the storage flags together, by the same rules as a Backup's spec.storageProvider.
 * @throws UsageError
 */
export function validateStorageFlags(
  { bucket, caFile, endpoint, folder, region, storage }: BackupListConfig,
): void {
  if (storage !== undefined) {
    if ((bucket ?? folder ?? endpoint ?? caFile) === undefined) return;
    throw new UsageError("Flag --storage replaces --bucket, --folder, --endpoint and --ca-file");
  }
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
